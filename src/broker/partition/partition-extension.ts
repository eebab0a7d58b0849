/**
 * Hook for a state machine that lives on a partition's log, as the group coordinator does on `__consumer_offsets`: its own commands and state, in the same entries, checkpoints and catch-ups as the
 * partition's, so that there is no second durability path.
 *
 * How it works: `Partition.proposeExtension(pieces, done)` proposes one command in the extension's own codec (version and kind inside). On every replica, in log order,
 * {@link PartitionExtension.apply} gets its bytes, changes the extension's state, and may give back record batches that go to the log's end and a new log start behind what they replace. Its `result`
 * reaches `done` on the proposing broker. The state up to the checkpoint's index is in the checkpoint; replay starts behind it, so nothing is ever read back from the log.
 *
 * Apply must be pure: no clock, settings, current term or randomness, only the command and the state. Batches are a function of the command, too: best made by the proposer and carried in
 * the command as they are. Do not keep views of `command` after apply returned.
 */
import type { LogIndex, Term } from '../../std/brands.ts';
import type { CommittedTransactions, TransactionIdentity } from './transaction.ts';

export interface ExtensionContext {
  readonly index: LogIndex;
  /** Of the entry: the leader epoch that its batches are stamped with. */
  readonly term: Term;
  /** Offset that the first emitted record will have. */
  readonly nextOffset: number;
  readonly logStartOffset: number;
  /** Cluster time when the leader proposed, -1 if the cluster had none. */
  readonly timeMs: number;
  /** What the command belongs to: it counts when that is committed. Undefined: it counts at once. */
  readonly transaction?: TransactionIdentity;
}

export interface ExtensionEffects {
  /** For the proposer; nothing durable. */
  readonly result: unknown;
  /** Whole record batches (format 2, valid; base offset and epoch are stamped here), appended in order. */
  readonly batches?: readonly Uint8Array[];
  /** Moves the log start, after the batches were appended; ignored below the present one. */
  readonly moveLogStartTo?: number;
  /** The command changed nothing, so it does not open a transaction here. */
  readonly isRefused?: true;
}

export interface PartitionExtension {
  /** Must not throw for any command that a leader of a supported version can have proposed: a throw stops the broker. */
  apply(command: Uint8Array, context: ExtensionContext): ExtensionEffects;
  /** A transaction with commands here ended. */
  endTransaction?(producerId: number, isCommitted: boolean, context: ExtensionContext): ExtensionEffects;
  /** The whole state, called synchronously at a checkpoint or catch-up; equal states should have equal bytes. Large ones become a file. */
  encodeState(): Uint8Array;
  /** Like {@link encodeState}, but only the cheap part is done now. The pieces are encoded as they are read, once, and are those of the present state. */
  freezeState?(): Iterable<Uint8Array>;
  /** Replaces the state; empty bytes: the initial one. The bytes must not be kept. */
  restoreState(bytes: Uint8Array): void;
  /**
   * What becomes of a state that {@link encodeState} gave in another cluster, whose backup is restored here. A pure function, so that all replicas begin with the same. Empty bytes: the initial state.
   * The log comes back empty at its old end. `committers`: the producers whose open transactions count.
   */
  restoredState(captured: Uint8Array, logs: RestoredLogs, committers: ReadonlySet<number>): Uint8Array;
}

/** What the state of one partition may say of others. The same for all that are restored together. */
export interface RestoredLogs {
  /** Of the restore. */
  readonly timeMs: number;
  /** The cluster has others of the same ids, which never wrote to this partition. */
  readonly forgetsProducers: boolean;
  /** Of the transactions that are open in some partitions; the others are aborted. */
  readonly committed: CommittedTransactions;
  /** Exclusive; undefined if there is no such partition. */
  endOf(topicId: string, partition: number): number | undefined;
}
