/**
 * The Raft driver's interface to the WAL (wal.ts): one log with group commit for all replicas of a broker.
 *
 * An **append** puts a frame into the WAL's buffer, and a **flush** makes it durable. Nothing may be acknowledged
 * before its flush. All mutating calls are synchronous appends and reach the disk in call order, so one flush makes a
 * vote, entries and a checkpoint durable together.
 */
import type { LogIndex, Lsn, ReplicaId, Term } from '../std/brands.ts';
import type { Histogram } from '../std/histogram.ts';
import type { KeptPlace } from '../std/kept-place.ts';

/** The WAL does not interpret entries, except that recovery lists the configurations. */
export const ENTRY_KIND = {
  /** Appended by every new leader: commits everything before it (Raft paper, section 5.4.2). No payload. */
  noop: 0,
  /** A membership of the group (raft/driver/membership-codec.ts). */
  configuration: 1,
  /** A command of the group's state machine. */
  command: 2,
} as const;
export type EntryKind = (typeof ENTRY_KIND)[keyof typeof ENTRY_KIND];

/** One Raft entry. `payload` must never change once the entry was proposed: WAL, peers and apply share it. */
export interface Entry {
  readonly index: LogIndex;
  readonly term: Term;
  readonly kind: EntryKind;
  /** Concatenation of these is the payload; the leader may have it in pieces, a reader gets one piece. */
  readonly payload: readonly Uint8Array[];
  /** The leader's CRC-32C over (group id, index, term, kind, payload). Verified on receipt and after a disk read. */
  readonly checksum: number;
  /** CRC-32C of the payload alone, which saves reading it again for its frame. Unset on entries read from disk. */
  readonly payloadChecksum?: number;
}

export interface HardState {
  readonly currentTerm: Term;
  /** The replica voted for in `currentTerm`, 0 if none. */
  readonly votedFor: ReplicaId | 0;
}

/** A starting point for replay: `payload` describes the state with all entries up to `index` applied. */
export interface Checkpoint {
  readonly index: LogIndex;
  readonly term: Term;
  /** Opaque to the WAL (raft/driver/replica-codec.ts). Kept small: large state goes into files that it names. */
  readonly payload: Uint8Array;
}

/** A run of entries of one term: from `firstIndex` until the next run. */
export interface TermRun {
  readonly firstIndex: LogIndex;
  readonly term: Term;
}

export interface RecoveredReplica {
  readonly replicaId: ReplicaId;
  /** As given to {@link ReplicaStorage.createReplica}. */
  readonly descriptor: Uint8Array;
  readonly hardState: HardState;
  readonly checkpoint: Checkpoint | undefined;
  /** The checkpoint's index (or 0) if no entry follows it. */
  readonly lastIndex: LogIndex;
  /** Terms of the entries from checkpoint.index + 1 to lastIndex. */
  readonly termRuns: readonly TermRun[];
  /** Indexes above the checkpoint that hold configuration entries, ascending. */
  readonly configurationIndexes: readonly LogIndex[];
  /**
   * Entries up to here are known to be committed, and can be applied without a leader. It exceeds `lastIndex` if
   * corruption lost committed entries, on which this store may have acted.
   */
  readonly commitHint: LogIndex;
  /** Set if entries, a vote, a term or a configuration may be lost. The replica must not vote, campaign or count. */
  readonly damage: ReplicaDamage | undefined;
}

export interface ReplicaDamage {
  /** `entries`: lost from `fromIndex` on. `identity`: votes, terms, configuration or existence are in doubt too. */
  readonly kind: 'entries' | 'identity';
  readonly fromIndex: LogIndex;
  readonly reason: string;
}

export interface WalStats {
  /** Totals over all flushes (fsync rounds). */
  flushes: number;
  flushedBytes: number;
  flushedFrames: number;
  flushMsTotal: number;
  /** The same, as distributions. */
  readonly flushDurationMs: Histogram;
  readonly flushSizeBytes: Histogram;
  segments: number;
  segmentsReused: number;
  bytesInUse: number;
  /** The current segment's excess over the usual size. It is released only after more appends fill it. */
  oversizeBytes: number;
  bytesLimit: number;
  /** Entries that no checkpoint covers, with their share of frames. */
  liveBytes: number;
  /** Bytes appended again so that a segment could be reused. */
  movedBytes: number;
  /** Segments that could not be created for lack of space. The WAL continues with those it has. */
  segmentCreationFailures: number;
}

/** Any rejection or `onFailure` call is final: the broker stops. */
export interface ReplicaStorage {
  /** The replicas that recovery found. The driver reads this once, at startup. */
  readonly recovered: readonly RecoveredReplica[];
  /** Set if even the set of replicas is in doubt. None may vote, and the broker must rejoin with a new store. */
  readonly storeDamage: string | undefined;

  /** Registers a replica. `descriptor` is opaque (group id, initial configuration). */
  createReplica(replicaId: ReplicaId, descriptor: Uint8Array): Lsn;
  /** Discards a replica and all its frames, only on a committed deletion marker. */
  removeReplica(replicaId: ReplicaId): Lsn;
  setHardState(replicaId: ReplicaId, hardState: HardState): Lsn;
  /** Entries must start at lastIndex + 1 and be contiguous. `commitHint` is the replica's commit index known now. */
  appendEntries(replicaId: ReplicaId, entries: readonly Entry[], commitHint: LogIndex): Lsn;
  /** Records a commit hint for the next restart, without appending entries. */
  noteCommitted(replicaId: ReplicaId, index: LogIndex): Lsn;
  /** Discards entries ≥ `fromIndex`, which must be after the checkpoint. Any replacements must follow immediately. */
  truncate(replicaId: ReplicaId, fromIndex: LogIndex): Lsn;
  /**
   * Makes `checkpoint` current and releases the entries up to its index, which must be in the log. With `resetLog` (an
   * installed snapshot), all entries are discarded instead and the log continues after the checkpoint.
   */
  setCheckpoint(replicaId: ReplicaId, checkpoint: Checkpoint, options?: { resetLog?: boolean }): Lsn;

  /** Clears the damage mark after a repair from peers. Until then, every recovery reports it again. */
  repaired(replicaId: ReplicaId): Lsn;

  /**
   * Discards the log and checkpoint of a replica with a lost state, and marks damage from index 1, atomically in one
   * frame. The term and vote stay binding. Call only when a leader can supply everything again.
   */
  lose(replicaId: ReplicaId, reason: string): Lsn;

  /** Term of an entry from firstIndex to lastIndex, and of the checkpoint's; undefined outside. */
  termAt(replicaId: ReplicaId, index: LogIndex): Term | undefined;
  /** The first readable index: checkpoint index + 1, or lower while older entries are held or not yet overwritten. */
  firstIndex(replicaId: ReplicaId): LogIndex;
  lastIndex(replicaId: ReplicaId): LogIndex;
  /**
   * Entries `from` to `to` inclusive: at least one, and up to `maxBytes` of payload. Cached entries are returned
   * synchronously. Others are read from disk, and a bad frame checksum rejects with a {@link DamageError}.
   */
  readEntries(
    replicaId: ReplicaId,
    from: LogIndex,
    to: LogIndex,
    maxBytes: number,
  ): readonly Entry[] | Promise<readonly Entry[]>;
  /** Where the payload of a flushed entry lies, if that is in a kept segment and can be read there by itself. */
  keptPlace(replicaId: ReplicaId, index: LogIndex): KeptPlace | undefined;
  /** Drops the entries up to `index` from the cache. They stay in the log. */
  evictEntries(replicaId: ReplicaId, index: LogIndex): void;

  /** Keeps entries ≥ `fromIndex` readable despite checkpoints, for a catch-up. One hold per (replica, holder). */
  hold(replicaId: ReplicaId, holder: string, fromIndex: LogIndex): void;
  release(replicaId: ReplicaId, holder: string): void;

  /** Frees the recovered entries, which were kept in memory so that replay needs no disk reads. */
  endReplay(): void;

  /** Highest LSN appended / made durable. */
  readonly appendedLsn: Lsn;
  readonly flushedLsn: Lsn;
  /** Flushes everything appended, now or as soon as the running flush ends (group commit). */
  flush(): void;
  /** Flushes even if nothing was appended, which measures an idle disk. */
  flushEmpty(): void;
  /** How long the oldest flush request has waited, 0 if there is none. Heartbeats report it as disk health. */
  oldestFlushWaitMs(): number;

  /** Called after each flush, from a fresh stack, with the new flushedLsn. Set once by the driver. */
  onFlushed: (flushedLsn: Lsn) => void;
  /** A write or fsync failed, so anything after flushedLsn may be lost. The broker stops. */
  onFailure: (error: Error) => void;
  /** The oldest segment is needed soon. The driver checkpoints these replicas, which pin it, largest first. */
  onPressure: (replicas: readonly ReplicaId[]) => void;
  /**
   * An entry that must be moved is corrupt. Its segment stays until a checkpoint covers the entry and no hold needs it,
   * and is never reused. The driver arranges that, or stops the broker if the entry is not applied yet.
   */
  onDamage: (replicaId: ReplicaId, index: LogIndex, error: DamageError) => void;
  /** The bytes that a checkpoint of this replica would release. */
  pinnedBytes(replicaId: ReplicaId): number;

  readonly stats: WalStats;
  /** True while a segment is being released. */
  readonly isReclaiming: boolean;
  close(): Promise<void>;
}

/** Stored bytes that fail their checksum although they were flushed. Never truncated silently; repaired from peers. */
export class DamageError extends Error {
  override name = 'DamageError';
}
