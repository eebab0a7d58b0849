/**
 * A state machine hosted on a partition, such as the group coordinator on `__consumer_offsets`. It shares the
 * partition's entries, checkpoints and snapshot transfers, so there is no second durability path.
 *
 * `Partition.proposeExtension(pieces, done)` proposes a command in the extension's own versioned format. Every replica
 * passes it to {@link PartitionExtension.apply} in log order, and the proposer's `done` receives the result. A restart
 * restores the checkpoint and replays later entries. It never reads the partition's records.
 *
 * Apply must be a pure function of command and state: no clock, settings, current term or randomness. That includes
 * emitted batches, which the proposer should build and put in the command. Do not keep views of `command`.
 */
import type { LogIndex, Term } from '../../std/brands.ts';
import type { CommittedTransactions, TransactionIdentity } from './transaction.ts';

export interface ExtensionContext {
  readonly index: LogIndex;
  /** The entry's term, which becomes the leader epoch of its batches. */
  readonly term: Term;
  /** Offset that the first emitted record will have. */
  readonly nextOffset: number;
  readonly logStartOffset: number;
  /** Cluster time when the leader proposed, -1 if the cluster had none. */
  readonly timeMs: number;
  /** If set, the command takes effect only when this transaction commits. */
  readonly transaction?: TransactionIdentity;
}

export interface ExtensionEffects {
  /** Passed to the proposer. Not stored. */
  readonly result: unknown;
  /** Whole record batches (format 2, valid; base offset and epoch are stamped here), appended in order. */
  readonly batches?: readonly Uint8Array[];
  /** Applied after the batches. Ignored if below the current log start. */
  readonly moveLogStartTo?: number;
  /** The command changed nothing, so it does not open a transaction here. */
  readonly isRefused?: true;
}

export interface PartitionExtension {
  /** A throw stops the broker, so this must accept every command that a supported version can propose. */
  apply(command: Uint8Array, context: ExtensionContext): ExtensionEffects;
  /** Called when a transaction with commands in this partition ends. */
  endTransaction?(producerId: number, isCommitted: boolean, context: ExtensionContext): ExtensionEffects;
  /** Called synchronously for a checkpoint or snapshot transfer. Equal states should give equal bytes. */
  encodeState(): Uint8Array;
  /** A lazy {@link encodeState}: captures the state now, and encodes the pieces during their single iteration. */
  freezeState?(): Iterable<Uint8Array>;
  /** Empty bytes mean the initial state. Do not keep a view of `bytes`. */
  restoreState(bytes: Uint8Array): void;
  /**
   * Converts a backed-up {@link encodeState} for a restore. Must be pure, so that all replicas start alike. Empty bytes
   * mean the initial state. The log restarts empty at its old end. The open transactions of `committers` are committed.
   */
  restoredState(captured: Uint8Array, logs: RestoredLogs, committers: ReadonlySet<number>): Uint8Array;
}

/** Context shared by all partitions of one restore. */
export interface RestoredLogs {
  /** When the restore began. */
  readonly timeMs: number;
  /** Drop producer state, because the target cluster uses the same ids for other producers. */
  readonly forgetsProducers: boolean;
  /** The partitions store where their restored records end, which needs feature level 18. */
  readonly storesEnd?: boolean;
  /** The open transactions to commit. All others are aborted. */
  readonly committed: CommittedTransactions;
  /** Exclusive; undefined if there is no such partition. */
  endOf(topicId: string, partition: number): number | undefined;
}
