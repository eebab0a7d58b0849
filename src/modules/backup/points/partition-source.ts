/** The backup's view of a local replica. */
import type { PartitionId } from '../../bucket/backup-keys.ts';
import type { CompactedLog } from '../../bucket/row-compaction.ts';
import type { TieredRecords } from '../../bucket/tiered-extents.ts';
import type { CapturedLog } from './backup-requests.ts';

export interface PartitionCapture extends CapturedLog {
  /** A function if encoding is slow, so that it can run after transaction commits have resumed. */
  readonly state: Uint8Array | (() => Promise<Uint8Array>);
  readonly tiered?: TieredRecords | undefined;
  readonly hold?: RecordsHold | undefined;
}

/** Keeps compaction from removing records that belong to a captured state. */
export interface RecordsHold {
  isKept(): boolean;
  release(): void;
}

/** Consecutive whole record batches. Empty if compaction removed them all. */
export interface BatchRun {
  readonly base: number;
  readonly next: number;
  readonly bytes: Uint8Array;
}

export interface PartitionSource extends PartitionId {
  readonly logStartOffset: number;
  /** The applied Raft index. */
  readonly index: number;
  /** Undefined if the log was never compacted. */
  readonly compacted: CompactedLog | undefined;
  /** How far this replica's files have followed `compacted`. */
  readonly filesCompacted: CompactedLog;
  /** The encoded progress of its share groups. Empty if it has none. */
  readonly shares?: Uint8Array;
  /**
   * Covers everything acknowledged before the call. Returns `same` if the partition is still at `knownIndex`, and
   * undefined if this broker cannot confirm its leadership. The state gets `shares` instead of the current ones.
   */
  capture(knownIndex: number, knownTerm?: number, shares?: Uint8Array): Promise<PartitionCapture | 'same' | undefined>;
  /**
   * Reads some committed batches, from the one containing `from` to at most the batch boundary `to`. Undefined if they
   * were deleted.
   */
  read(from: number, to: number): Promise<BatchRun | undefined>;
  /** The end of a run of this partition, from its first batch that has `offset` or a later one. */
  restOf(run: BatchRun, offset: number): BatchRun;
  /** The offset about `sizeBytes` before `to`, but not below the log start. */
  offsetBefore(to: number, sizeBytes: number): number;
  /** An estimate, in bytes. */
  sizeBetween(from: number, to: number): number;
}
