/**
 * The Raft core's inputs (events), outputs (effects) and messages between replicas.
 *
 * The core is one replica's synchronous, deterministic state machine: `step(event) → effects`. It has no timers,
 * promises or I/O. It keeps only the terms of its log: effects name ranges, and the driver fetches the entries.
 *
 * Peers are {@link ReplicaId}s, not brokers. An id names one placement on one store (data directory) and is never
 * reused, so a wiped broker cannot act as its former replicas.
 */
import type { BrokerId, LogIndex, ReplicaId, Term } from '../../std/brands.ts';
import type { Entry, EntryKind, HardState, TermRun } from '../../wal/replica-storage.ts';

export interface Member {
  readonly replicaId: ReplicaId;
  readonly brokerId: BrokerId;
  /** The replica's data directory, in hex. Messages from or to another store of that broker are dropped. */
  readonly storeId: string;
}

/** Joint (Raft thesis, section 4.3) while `votersOutgoing` is not empty: a quorum then needs a majority of each. */
export interface Membership {
  readonly voters: readonly Member[];
  readonly votersOutgoing: readonly Member[];
  /** Receive entries, but neither vote nor count. A demoted voter still votes until the joint configuration ends. */
  readonly learners: readonly Member[];
}

/** A membership and the index of the entry (or checkpoint, or 0 for the initial one) that holds it. */
export interface Configuration {
  readonly index: LogIndex;
  readonly membership: Membership;
}

/** The core assigns the index and term. */
export interface ProposedEntry {
  readonly kind: EntryKind;
  readonly payload: readonly Uint8Array[];
  /** CRC-32C of the payload, if its proposer knows it. */
  readonly payloadChecksum?: number | undefined;
}

export interface Appointment {
  /** Above the terms of all replicas in the membership. */
  readonly term: Term;
  readonly membership: Membership;
  /** The first entries of the term. */
  readonly commands: readonly Uint8Array[];
}

// ---------------------------------------------------------------- options

export interface RaftCoreOptions {
  readonly replicaId: ReplicaId;
  /** The term and vote that were last flushed to the WAL. The core reads them once, when it starts. */
  readonly hardState: HardState;
  /** The log starts after this index. Index and term are 0 without a checkpoint. */
  readonly checkpointIndex: LogIndex;
  readonly checkpointTerm: Term;
  /** The last flushed entry, or `checkpointIndex` if the log is empty. */
  readonly lastIndex: LogIndex;
  /** Terms of the entries checkpointIndex + 1 … lastIndex. */
  readonly termRuns: readonly TermRun[];
  /** The checkpoint's (or initial) configuration, then those in the log, ascending. The last one is in force. */
  readonly configurations: readonly Configuration[];
  /** Known committed: the checkpoint's index or a higher commit hint, at most lastIndex. */
  readonly commitIndex: LogIndex;
  /** Applied so far; at least checkpointIndex. */
  readonly appliedIndex: LogIndex;
  /** See the event of that name. */
  readonly quarantined?: boolean;
  readonly nowMs: number;
  /** Uniform in [0, 1), from the broker's seeded generator. */
  readonly random: () => number;
  /** Makes the entry with its checksum. Pure. The payload is shared, never copied. */
  readonly sealEntry: (index: LogIndex, term: Term, content: ProposedEntry) => Entry;
  /** See driver/membership-codec.ts. `decode` throws on invalid bytes, which stops the broker. */
  readonly membershipCodec: {
    readonly encode: (membership: Membership) => Uint8Array;
    readonly decode: (payload: readonly Uint8Array[]) => Membership;
  };
  /** A replica without leader starts a pre-vote after 1 … 2 times this. */
  readonly electionTimeoutMs: number;
  readonly limits?: Partial<ReplicationLimits>;
}

export interface ReplicationLimits {
  /** appendRange messages that may wait for an acknowledgement, per peer. The driver limits bytes. */
  readonly appendsInFlightMax: number;
  /** Entries in one appendRange. The driver splits a range that has too many bytes for one message. */
  readonly appendEntriesMax: number;
  /** Entries in a probe. They are wasted if its prevIndex is rejected. */
  readonly probeEntriesMax: number;
  /** A peer that leaves messages unanswered for this long is polled. */
  readonly appendRetryMs: number;
  /** Pause after a rejection for lack of memory lasts 1 … 2 times this. */
  readonly overloadPauseMs: number;
  /** The pause before a failed catch-up (snapshot transfer) is retried. */
  readonly snapshotRetryMs: number;
}

// ---------------------------------------------------------------- messages

interface MessageBase {
  readonly from: ReplicaId;
  readonly to: ReplicaId;
  /** The sender's current term. A pre-vote request and its grant carry the term of the planned campaign. */
  readonly term: Term;
}

export type RaftMessage =
  | (MessageBase & {
      readonly kind: 'preVote' | 'requestVote';
      readonly lastIndex: LogIndex;
      readonly lastTerm: Term;
      /** Leadership transfer: overrides leader stickiness. */
      readonly transfer: boolean;
    })
  | (MessageBase & { readonly kind: 'preVoteResponse' | 'requestVoteResponse'; readonly granted: boolean })
  | (MessageBase & {
      readonly kind: 'appendEntries';
      readonly prevIndex: LogIndex;
      readonly prevTerm: Term;
      /** Entries from prevIndex + 1. May be empty in a probe or a commit index update. */
      readonly entries: readonly Entry[];
      readonly commitIndex: LogIndex;
      /** Requests a response even without entries. Otherwise an accepted empty message gets none. */
      readonly probe: boolean;
    })
  | (MessageBase & {
      readonly kind: 'appendEntriesResponse';
      /** Accepted: everything up to matchIndex is flushed here and equals the leader's log. */
      readonly accepted: boolean;
      readonly matchIndex: LogIndex;
      /** On rejection: the mismatched prevIndex. The hint is the largest local index with a term ≤ prevTerm. */
      readonly rejectedIndex: LogIndex;
      readonly hintIndex: LogIndex;
      readonly hintTerm: Term;
      /** The receiver is over its budget, and the logs were not compared. The leader pauses, then probes. */
      readonly overloaded: boolean;
    })
  | (MessageBase & { readonly kind: 'timeoutNow' });

export type AppendEntries = Extract<RaftMessage, { kind: 'appendEntries' }>;
export type AppendEntriesResponse = Extract<RaftMessage, { kind: 'appendEntriesResponse' }>;
export type VoteRequest = Extract<RaftMessage, { kind: 'preVote' | 'requestVote' }>;
export type VoteResponse = Extract<RaftMessage, { kind: 'preVoteResponse' | 'requestVoteResponse' }>;

/**
 * An AppendEntries whose entries the driver fetches from the WAL or cache. The driver drops it if the term or role
 * changes meanwhile, and may split it into consecutive messages, each with its own prevTerm. Ranges to one peer must be
 * sent in order. An unreadable range must be reported with `peerReset`, or the peer waits for `appendRetryMs`.
 */
export interface AppendRange extends MessageBase {
  readonly kind: 'appendRange';
  readonly prevIndex: LogIndex;
  readonly prevTerm: Term;
  /** Send entries prevIndex + 1 … lastIndex (none if equal to prevIndex). */
  readonly lastIndex: LogIndex;
  readonly commitIndex: LogIndex;
  readonly probe: boolean;
}

/** Everything but AppendRange is ready to go as it is. */
export type OutboundMessage = Exclude<RaftMessage, AppendEntries> | AppendRange;

// ---------------------------------------------------------------- events

export type RaftEvent =
  /** Driver time passed the deadline of the last effects. Early or late is harmless. */
  | { readonly kind: 'time'; readonly nowMs: number }
  /** A message of a peer, its entries verified (checksum). Duplicates and reordering are harmless. */
  | { readonly kind: 'message'; readonly nowMs: number; readonly message: RaftMessage }
  /** The driver dropped an appendEntries because of its budget. The core responds with `overloaded`. */
  | { readonly kind: 'appendRefused'; readonly nowMs: number; readonly from: ReplicaId; readonly term: Term }
  | { readonly kind: 'propose'; readonly nowMs: number; readonly entries: readonly ProposedEntry[] }
  /**
   * All writes up to and including `write` are flushed; numbers may be skipped. Unlike (index, term), a write number
   * stays unambiguous when an entry is replaced and then replaced again.
   */
  | { readonly kind: 'persisted'; readonly nowMs: number; readonly write: number }
  | { readonly kind: 'applied'; readonly index: LogIndex }
  /**
   * A live peer announced `leader` for `term`. The follower is then held: it has no election deadline and grants no
   * votes until `leaderLost`. A stale announcement is answered with our term.
   */
  | { readonly kind: 'leaderAnnounced'; readonly nowMs: number; readonly leader: ReplicaId; readonly term: Term }
  /** The leader's broker is dead, silent or dropped the group. Ends stickiness, and campaigns after `delayMs`. */
  | { readonly kind: 'leaderLost'; readonly nowMs: number; readonly delayMs: number }
  /** CheckQuorum, sent when the set of live followers shrinks. The leader steps down without a quorum. */
  | { readonly kind: 'quorumCheck'; readonly nowMs: number; readonly active: ReadonlySet<ReplicaId> }
  /** The link was re-established. Messages in flight are lost, so the leader probes. */
  | { readonly kind: 'peerReset'; readonly nowMs: number; readonly replica: ReplicaId }
  /** The replica takes entries again, on the same link. The leader polls it. */
  | { readonly kind: 'peerReturned'; readonly nowMs: number; readonly replica: ReplicaId }
  /** ReadIndex (thesis, section 6.4), leader only. Confirmation round `round` must start after this event. */
  | { readonly kind: 'read'; readonly nowMs: number; readonly requestId: number; readonly round: number }
  /** A replica confirmed this leader in `round` or later. Ignored unless `term` is current. */
  | {
      readonly kind: 'readConfirmed';
      readonly nowMs: number;
      readonly replica: ReplicaId;
      readonly term: Term;
      readonly round: number;
    }
  | { readonly kind: 'transferLeadership'; readonly nowMs: number; readonly target: ReplicaId }
  /** Starts or repeats a pre-vote now. Ignored by a leader, a candidate and a follower with an announced leader. */
  | { readonly kind: 'campaign'; readonly nowMs: number }
  /**
   * Lead without an election, because a majority is lost for good. Raft's guarantees end here: the caller has made sure
   * that no replica outside the new membership ever takes part again.
   */
  | { readonly kind: 'appoint'; readonly nowMs: number; readonly appointment: Appointment }
  /** Step down without choosing a successor (stalled disk). */
  | { readonly kind: 'resign'; readonly nowMs: number }
  /**
   * Leader only: proposes a change of at most one voter and any learners, or a joint configuration, which the core
   * leaves by itself. Needs a committed entry of this term and no pending change. `proposed` then has its index.
   */
  | { readonly kind: 'changeMembership'; readonly nowMs: number; readonly membership: Membership }
  /** The catch-up of a replica ended at checkpoint `index`, or failed (index undefined). */
  | {
      readonly kind: 'snapshotSent';
      readonly nowMs: number;
      readonly replica: ReplicaId;
      readonly index: LogIndex | undefined;
    }
  /** A flushed checkpoint from the leader replaced the log. Never sent if the log has a matching entry at `index`. */
  | {
      readonly kind: 'snapshotInstalled';
      readonly nowMs: number;
      readonly index: LogIndex;
      readonly term: Term;
      readonly membership: Membership;
    }
  /** Entries below firstIndex can no longer be read from the WAL. */
  | { readonly kind: 'compacted'; readonly firstIndex: LogIndex }
  /**
   * Quarantines a replica that lost entries to corruption, or releases it. A quarantined replica accepts entries, but
   * does not vote, pre-vote, campaign or lead. That is not enough if a term or vote may be lost: such a replica must
   * not acknowledge either, and rejoins as a learner under a new id.
   */
  | { readonly kind: 'quarantined'; readonly nowMs: number; readonly quarantined: boolean };

// ---------------------------------------------------------------- effects

export interface Effects {
  /** Write first, in this order, one flush for all of it; then report `persisted` with `write`. */
  readonly hardState: HardState | undefined;
  readonly truncateFrom: LogIndex | undefined;
  readonly append: readonly Entry[];
  /** Number of this step's writes, ascending; 0 if there is nothing to write. */
  readonly write: number;
  /**
   * May all be sent immediately. Vote requests, votes, acknowledgements and rejections that need a flush appear only in
   * the `persisted` step, and are dropped if the term has changed by then.
   */
  readonly send: readonly OutboundMessage[];
  /** Entries up to here are committed; monotone. For the commit hint of the WAL. */
  readonly commitIndex: LogIndex;
  /** Apply up to here: committed, and flushed by this replica itself; monotone. */
  readonly applyIndex: LogIndex;
  /** role, leader, term or isReady changed in this step. */
  readonly leadershipChanged: boolean;
  /** A configuration takes effect when it is appended. */
  readonly membershipChanged: boolean;
  /** Replicas whose next entry was compacted away: start a catch-up, answer with `snapshotSent`. */
  readonly needSnapshot: readonly ReplicaId[];
  /** Serve each read once its `index` is applied. An undefined index means that leadership was lost. */
  readonly reads: readonly ConfirmedRead[];
  /** The consecutive entries of an accepted proposal; undefined if it was rejected. */
  readonly proposed: { readonly firstIndex: LogIndex; readonly term: Term; readonly count: number } | undefined;
  /** Why the event was refused, for the log and the caller. */
  readonly refusal: string | undefined;
  /** When the next `time` event is due, in driver time; Infinity when idle. */
  readonly deadlineMs: number;
}

export interface ConfirmedRead {
  readonly requestId: number;
  readonly index: LogIndex | undefined;
}

export type Role = 'follower' | 'preCandidate' | 'candidate' | 'leader';

/** A leader's view of one replica, for metrics, the ISR and the promotion of learners. */
export interface ReplicaProgress {
  readonly replicaId: ReplicaId;
  readonly voter: boolean;
  readonly state: 'probe' | 'replicate' | 'snapshot';
  readonly matchIndex: LogIndex;
  readonly nextIndex: LogIndex;
  readonly appendsInFlight: number;
  /** When it last had the leader's whole log: the last step's `nowMs` if it still has, -Infinity if not this term. */
  readonly caughtUpMs: number;
}
