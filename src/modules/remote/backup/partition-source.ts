/** A replica on this broker as its backup needs it. */
import type { PartitionId } from './backup-keys.ts';
import type { CapturedLog, CompactedLog, TieredObjects } from './questions.ts';

export interface PartitionCapture extends CapturedLog {
  /** A function where encoding takes long, so that it is not done while commits of transactions wait. */
  readonly state: Uint8Array | (() => Promise<Uint8Array>);
  /** Undefined: there are none. */
  readonly tiered?: TieredRecords | undefined;
  /** Undefined: compaction goes on regardless. */
  readonly hold?: RecordsHold | undefined;
}

/** Keeps compaction from removing records that belong to a captured state. */
export interface RecordsHold {
  isKept(): boolean;
  release(): void;
}

/** Records that the partition itself has in the store, without holes up to its log start. The backup needs no copies of them. */
export interface TieredRecords {
  /** Behind the last one. */
  readonly end: number;
  /** What follows the object of this key; everything if it is none of them. */
  after(key: string): TieredObjects;
}

/** Whole record batches back to back; none if compaction left nothing. */
export interface BatchRun {
  readonly base: number;
  readonly next: number;
  readonly bytes: Uint8Array;
}

export interface PartitionSource extends PartitionId {
  readonly logStartOffset: number;
  /** Of the last thing that was applied. */
  readonly index: number;
  /** Undefined: nothing was ever compacted. */
  readonly compacted: CompactedLog | undefined;
  /** Everything that was acknowledged before the call; undefined if this broker does not lead the partition, or can not be sure. `same`: it is still at `knownIndex`. */
  capture(knownIndex: number, knownTerm?: number): Promise<PartitionCapture | 'same' | undefined>;
  /** A part of the committed batches from the one that holds `from` up to `to`, where one ends. Undefined: they were deleted. */
  read(from: number, to: number): Promise<BatchRun | undefined>;
  /** The offset that has about so many bytes between it and `to`, or the log start. */
  offsetBefore(to: number, sizeBytes: number): number;
  /** About as many bytes are stored between two offsets. */
  sizeBetween(from: number, to: number): number;
}
