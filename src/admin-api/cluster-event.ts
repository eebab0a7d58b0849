/** What a broker tells of elections and catch-ups, on its HTTP port and to the console. */

/** Both are null for the Raft group of the cluster's metadata. */
export interface NamedGroup {
  readonly topic: string | null;
  readonly partition: number | null;
}

export type ClusterChange = { readonly broker: number } & (
  | ({
      readonly kind: 'elected';
      readonly previous: number;
      readonly term: number;
      /** From when the observing broker missed the old leader until the new one was ready. */
      readonly leaderlessMs: number;
    } & NamedGroup)
  | ({ readonly kind: 'fellBehind' } & NamedGroup)
  | ({ readonly kind: 'caughtUp'; readonly behindMs: number } & NamedGroup)
  | { readonly kind: 'brokerGone' }
  | { readonly kind: 'brokerBack'; readonly goneMs: number }
);

/** Numbers begin at 1 with each start of the observing broker, and times are by its clock. */
export type ClusterEvent = { readonly number: number; readonly timeMs: number } & ClusterChange;

export interface EventLogState {
  /** Counts the starts of the broker. */
  readonly session: number;
  /** From when until when it has every event. */
  readonly sinceMs: number;
  readonly nowMs: number;
  /** The number of the newest event. */
  readonly last: number;
}

export interface CatchUp extends NamedGroup {
  readonly broker: number;
  readonly entriesBehind: number;
  /** Where the follower gets files instead of entries: how much of them it was sent so far. */
  readonly copiedBytes: number | undefined;
  /** How much of them is left. */
  readonly uncopiedBytes?: number | undefined;
}

/** Raft at this moment, as one broker sees it. */
export interface RaftReport {
  readonly log: EventLogState;
  readonly metadata: { readonly leader: number; readonly term: number } | undefined;
  readonly peers: readonly { readonly broker: number; readonly heardAgoMs: number }[];
  /** In the groups that it leads. */
  readonly catchUps: readonly CatchUp[];
}
