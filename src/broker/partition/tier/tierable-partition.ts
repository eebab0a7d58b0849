/** A replica on this broker as those see it who move its records into the bucket, and remove them there. */
import type { DroppedExtent, TieredExtent, TieredPartition } from './tiered-extent.ts';

export interface UntieredRecords {
  readonly from: number;
  readonly to: number;
  /** About as many bytes in so many segments. */
  readonly sizeBytes: number;
  readonly segments: number;
}

/** Resolves with the offset up to which the bucket has these consecutive extents now. */
export type ConfirmExtents = (partition: TierablePartition, extents: readonly TieredExtent[]) => Promise<number>;

export interface TierablePartition extends TieredPartition {
  readonly topic: string;
  /** In which this broker leads the partition and knows everything that was committed before; undefined elsewhere. */
  readonly ledTerm: number | undefined;
  /** Tiering is on, or the state names objects in the bucket. */
  readonly isTiered: boolean;
  /** The same, or tiering was turned off: interrupted uploads may have left objects that the state does not name. */
  readonly mayHaveObjects: boolean;
  /**
   * Records that belong into the bucket and are not there yet; undefined if there are none. Those that are still written to belong there once there are `objectBytes` of them. `from` is where the next extent
   * begins, or inside of its first batch.
   */
  untiered(objectBytes?: number): UntieredRecords | undefined;
  /** Bytes on this broker that local retention would let go if they were in the bucket. */
  readonly heldBytes: number;
  /** From here on this broker has the records on its disk. */
  readonly localStartOffset: number;
  readonly extents: readonly TieredExtent[];
  readonly dropped: readonly DroppedExtent[];
  /** A part of the batches from the one that holds `from` up to `to`, where one ends. Undefined: they were deleted. */
  readBatches(from: number, to: number): Promise<{ base: number; next: number; bytes: Uint8Array } | undefined>;
  /** Resolves with true when the partition counts on the extent. False: it does not and never will, so the object may go. Rejects if that is not known. */
  addExtent(extent: TieredExtent): Promise<boolean>;
  /** The objects of these are gone. */
  forgetDropped(extents: readonly DroppedExtent[]): Promise<void>;
}
