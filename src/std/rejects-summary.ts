/** What waits in the table of a topic's rejects. */
export interface RejectsSummary {
  /** The most frequent first. */
  readonly reasons: readonly RejectReason[];
  /** False: there are more rejects than were counted. */
  readonly isComplete: boolean;
}

export interface RejectReason {
  /** As given for the oldest record, which `partition` and `offset` name. */
  readonly reason: string;
  readonly partition: number;
  readonly offset: number;
  readonly records: number;
  /** Timestamps of the records. */
  readonly firstMs: number;
  readonly lastMs: number;
}
