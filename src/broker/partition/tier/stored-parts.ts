/** Lists a partition's local and remote ranges. Records that are in both places count once. */
import type { LogSegment } from '../log/log-segment.ts';
import type { SegmentedLog } from '../log/segmented-log.ts';
import type { TierState } from './tier-state.ts';
import type { TieredExtent } from './tiered-extent.ts';

export interface StoredPart
  extends Pick<
    LogSegment,
    'baseOffset' | 'nextOffset' | 'sizeBytes' | 'maxTimestampMs' | 'createdTimeMs' | 'isSealed'
  > {
  readonly isTiered: boolean;
  /** When a tiered extent was uploaded. */
  readonly addedMs?: number;
  /** The last offset of the batch with the largest timestamp. Only local segments know it. */
  readonly maxTimestampOffset?: number;
}

export interface TieredReplica {
  readonly log: SegmentedLog;
  readonly tier: TierState;
}

/** Oldest first: extents, then {@link untieredParts}. */
export function storedParts(replica: TieredReplica, backedUp: readonly TieredExtent[] = []): readonly StoredPart[] {
  // Records without timestamps age from their upload.
  const tiered = replica.tier.extents.map((extent) => ({
    ...partOf(extent, extent.maxTimestampMs >= 0 ? extent.maxTimestampMs : extent.addedMs),
    addedMs: extent.addedMs,
  }));
  return [...tiered, ...untieredParts(replica, backedUp)];
}

/** The ranges after the tiered ones: first those that exist only in the backup (`backedUp`), then local segments. */
export function untieredParts(
  { log, tier }: TieredReplica,
  backedUp: readonly TieredExtent[] = [],
): readonly StoredPart[] {
  const tieredEnd = tier.endOffset ?? 0;
  const missing = backedUp.filter(({ base, next }) => next > tieredEnd && base < log.localStartOffset);
  const end = missing.at(-1)?.next ?? tieredEnd;
  const local = log.segments
    .filter(({ nextOffset }) => nextOffset > end)
    .map((segment) => ({
      baseOffset: Math.max(segment.baseOffset, end),
      nextOffset: segment.nextOffset,
      sizeBytes: bytesFrom(segment, end),
      maxTimestampMs: segment.maxTimestampMs,
      maxTimestampOffset: segment.maxTimestampOffset,
      createdTimeMs: segment.createdTimeMs,
      isSealed: segment.isSealed,
      isTiered: false,
    }));
  const inBackup = missing
    .map((extent) => partOf(extent, extent.maxTimestampMs))
    .map((part) => ({
      ...part,
      baseOffset: Math.max(part.baseOffset, tieredEnd),
      sizeBytes: bytesFrom(part, tieredEnd),
    }));
  return [...inBackup, ...local];
}

function partOf({ base, next, sizeBytes }: TieredExtent, maxTimestampMs: number): StoredPart {
  return {
    baseOffset: base,
    nextOffset: next,
    sizeBytes,
    maxTimestampMs,
    createdTimeMs: -1,
    isSealed: true,
    isTiered: true,
  };
}

/** Estimates a segment's bytes at or after `offset`. */
export function bytesFrom(
  { baseOffset, nextOffset, sizeBytes }: Pick<LogSegment, 'baseOffset' | 'nextOffset' | 'sizeBytes'>,
  offset: number,
): number {
  if (offset <= baseOffset) return sizeBytes;
  return offset >= nextOffset ? 0 : Math.round((sizeBytes * (nextOffset - offset)) / (nextOffset - baseOffset));
}
