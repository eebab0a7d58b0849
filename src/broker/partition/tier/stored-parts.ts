/** The log of a partition in parts, wherever they are: each byte once, although replicas keep what is in the bucket, too. */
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
}

/** A replica's state as it is now. */
export interface TieredReplica {
  readonly log: SegmentedLog;
  readonly tier: TierState;
}

/** Oldest first: extents, then {@link untieredParts}. */
export function storedParts(replica: TieredReplica, backedUp: readonly TieredExtent[] = []): readonly StoredPart[] {
  // Records without a time are as old as their upload, at least.
  const tiered = replica.tier.extents.map((extent) =>
    partOf(extent, extent.maxTimestampMs >= 0 ? extent.maxTimestampMs : extent.addedMs),
  );
  return [...tiered, ...untieredParts(replica, backedUp)];
}

/** Those that are not in the bucket: segments, the first one perhaps only in part. `backedUp`: what a restored partition has in its backup; as far as it is nowhere else it comes before. */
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

/** About as many bytes of a segment lie at or behind `offset`. */
export function bytesFrom(
  { baseOffset, nextOffset, sizeBytes }: Pick<LogSegment, 'baseOffset' | 'nextOffset' | 'sizeBytes'>,
  offset: number,
): number {
  if (offset <= baseOffset) return sizeBytes;
  return offset >= nextOffset ? 0 : Math.round((sizeBytes * (nextOffset - offset)) / (nextOffset - baseOffset));
}
