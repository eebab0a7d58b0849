/** The interface to a replica for the code that uploads and deletes tiered objects. */
import type { DroppedExtent, HeldEntry, Relisting, TieredExtent, TieredPartition } from './tiered-extent.ts';

export interface UntieredRecords {
  readonly from: number;
  readonly to: number;
  /** An estimate. */
  readonly sizeBytes: number;
  readonly segments: number;
}

/** Resolves to the offset up to which these consecutive extents exist in the bucket. */
export type ConfirmExtents = (partition: TierablePartition, extents: readonly TieredExtent[]) => Promise<number>;

export interface TierablePartition extends TieredPartition {
  readonly topic: string;
  /** The current term if this broker is the ready leader and the feature level allows tiering. */
  readonly ledTerm: number | undefined;
  /** Tiering is on, or the state references objects. */
  readonly isTiered: boolean;
  /** Also true after tiering was turned off, since interrupted uploads may have left unreferenced objects. */
  readonly mayHaveObjects: boolean;
  /**
   * The records due for upload, if any. The active segment is included once `objectBytes` are waiting. `from` is at or
   * inside the next extent's first batch.
   */
  untiered(objectBytes?: number): UntieredRecords | undefined;
  /** Local bytes that are past local retention but not uploaded yet. */
  readonly heldBytes: number;
  readonly localStartOffset: number;
  readonly logStartOffset: number;
  /** Extents below this offset may go into lists. It is 0 if the feature level does not allow lists. */
  readonly listableOffset: number;
  readonly extents: readonly HeldEntry[];
  readonly dropped: readonly DroppedExtent[];
  /** See `readBatchRun`. */
  readBatches(from: number, to: number): Promise<{ base: number; next: number; bytes: Uint8Array } | undefined>;
  /** True once the extent is committed. False if it never will be, so delete the object. Rejects if unknown. */
  addExtent(extent: TieredExtent): Promise<boolean>;
  /** Has the same results as {@link addExtent}. `term` is the one in which the new list was uploaded. */
  relist(change: Relisting, term: number): Promise<boolean>;
  /** Call after deleting the extents' objects. */
  forgetDropped(extents: readonly DroppedExtent[]): Promise<void>;
}
