/**
 * The contract between a replicated state machine (metadata, partition, group coordinator) and the Raft driver.
 *
 * `apply` is a pure function of (state, entry): it uses no clock, configuration, file size or current term. It gets
 * entries in log order, once they are committed and flushed locally. It must accept any payload that a leader of a
 * supported version can propose. If it throws, the broker stops.
 */
import type { LogIndex, Term } from '../std/brands.ts';
import type { KeptPlace } from '../std/kept-place.ts';

export interface AppliedEntry {
  readonly index: LogIndex;
  readonly term: Term;
  readonly payload: Uint8Array;
  /** The payload in the pieces that were proposed here, which saves joining them. Undefined for a single piece. */
  readonly pieces?: readonly Uint8Array[] | undefined;
  /** Where this broker's WAL keeps the payload, if it does. It differs between replicas, so no result may depend on it. */
  keptPlace?(): KeptPlace | undefined;
}

/** State up to `index`, durable: files named in `payload` are fsynced before this is returned. */
export interface StateCheckpoint {
  readonly index: LogIndex;
  readonly term: Term;
  readonly payload: Uint8Array;
}

export interface StateMachine {
  /** Followers serve clients too, so they get each commit immediately instead of with the next entries. */
  readonly isReadOnFollowers?: boolean;
  /** Gets only commands; see {@link advance} for other entries. A local proposer receives the result. */
  apply(entry: AppliedEntry): unknown;
  /** The applied index moved past a no-op or a configuration. */
  advance(index: LogIndex, term: Term): void;
  /**
   * Loads a checkpoint, or the empty state if undefined, and discards any later data on disk. Called once, before any
   * apply. After a {@link StateDamageError} it is called again with undefined, and a leader then sends the state.
   */
  restore(checkpoint: StateCheckpoint | undefined): Promise<void>;
  /** Makes the state durable at an index ≥ the current applied one. Apply continues meanwhile. Calls never overlap. */
  checkpoint(): Promise<StateCheckpoint>;
  /**
   * The checkpoint or installed catch-up at `index` is flushed in the WAL. No crash can undo it, so files that it does
   * not name may be deleted. Called in order for every checkpoint, even for several at one index.
   */
  checkpointDurable?(index: LogIndex): void;
  /** The driver checkpoints when this exceeds a limit, when the WAL needs room, and at shutdown. */
  bytesSinceCheckpoint(): number;
  /** The state's size on disk, if it grows with client writes. */
  storedBytes?(): number;
  /** Clients' writes are rejected with fewer in-sync replicas, or all voters if there are fewer of them. */
  readonly inSyncMin?: number;
  /** True once an empty follower must get a catch-up, although the log still begins with its first entry. */
  readonly forbidsReplay?: boolean;
  /** Called on every change of role, leader, term or readiness, after the change is visible in {@link RaftGroup}. */
  leadershipChanged?(): void;

  /** Describes the state that a follower already has, such as its log end, for a catch-up. Opaque to the driver. */
  catchUpPosition(): Uint8Array;
  /** Leader side: pins the state and streams the part that `position` lacks. Undefined if the follower is ahead. */
  openCatchUp(position: Uint8Array): Promise<CatchUpSource | undefined>;
  /**
   * Follower side: makes the stream durable. No apply or checkpoint runs from {@link catchUpPosition} until this
   * settles. A later WAL frame activates the result, and until then a restart restores the previous checkpoint. If it
   * rejects (a failed stream or a {@link CatchUpDataError}), the previous state stays in use. The state machine may keep
   * what it has received, and name it in its next position.
   */
  installCatchUp(source: CatchUpStream): Promise<StateCheckpoint>;

  /** Releases files; state stays on disk. */
  close(): Promise<void>;
  /** Removes everything of this replica from the disk; only after its committed deletion. */
  destroy(): Promise<void>;
}

/** The leader's side of a catch-up (snapshot transfer): the state at `index`. */
export interface CatchUpSource {
  readonly index: LogIndex;
  readonly term: Term;
  /** About how much is still to be sent. */
  readonly leftBytes?: number;
  /** The next piece (≤ 1 MiB); undefined at the end. `canWait`: all voters are in sync, so throttling is safe. */
  next(canWait?: boolean): Promise<Uint8Array | undefined>;
  close(): Promise<void>;
}

/** The follower's side: the pieces in order. If the link or the leader fails, it rejects. */
export interface CatchUpStream {
  readonly index: LogIndex;
  readonly term: Term;
  pieces(): AsyncIterable<Uint8Array>;
  /** Makes a checkpoint of the previous state durable, for a restart before the stream ends. */
  readonly keepOld?: (checkpoint: StateCheckpoint) => Promise<void>;
}
