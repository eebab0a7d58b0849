/** Lists a partition's local and remote ranges. Records that are in both places count once. */
import type { LogSegment } from '../log/log-segment.ts';
import type { SegmentedLog } from '../log/segmented-log.ts';
import type { TierState } from './tier-state.ts';
import { agedFromMs, type TierEntry } from './tiered-extent.ts';

export interface StoredPart
  extends Pick<
    LogSegment,
    'baseOffset' | 'nextOffset' | 'sizeBytes' | 'maxTimestampMs' | 'createdTimeMs' | 'isSealed'
  > {
  readonly isTiered: boolean;
  /** It stands for many extents, whose own times and sizes are unknown. */
  readonly isList?: true | undefined;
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
export function storedParts(replica: TieredReplica, backedUp: readonly TierEntry[] = []): readonly StoredPart[] {
  const tiered = replica.tier.extents.map((entry) => ({
    ...partOf(entry, agedFromMs(entry)),
    addedMs: entry.isList ? -1 : entry.addedMs,
  }));
  return [...tiered, ...untieredParts(replica, backedUp)];
}

/** The ranges after the tiered ones: first those that exist only in the backup (`backedUp`), then local segments. */
export function untieredParts(
  { log, tier }: TieredReplica,
  backedUp: readonly TierEntry[] = [],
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

function partOf({ base, next, sizeBytes, isList }: TierEntry, maxTimestampMs: number): StoredPart {
  return {
    baseOffset: base,
    nextOffset: next,
    sizeBytes,
    maxTimestampMs,
    createdTimeMs: -1,
    isSealed: true,
    isTiered: true,
    isList,
  };
}

const LIST_PIECES = 32;

/** Splits the list at `offset`, if there is one, as if it had been written evenly. Never delete by this estimate. */
export function withEvenPieces(parts: readonly StoredPart[], offset: number): readonly StoredPart[] {
  const at = parts.findIndex(({ nextOffset }) => nextOffset > offset);
  const [previous, list] = [parts[at - 1], parts[at]];
  if (previous === undefined || !list?.isList) return parts;
  const between = (from: number, to: number, piece: number): number =>
    Math.ceil(from + ((to - from) * piece) / LIST_PIECES);
  const pieces = Array.from({ length: LIST_PIECES }, (_, piece) => ({
    ...list,
    baseOffset: between(list.baseOffset, list.nextOffset, piece),
    nextOffset: between(list.baseOffset, list.nextOffset, piece + 1),
    sizeBytes: list.sizeBytes / LIST_PIECES,
    maxTimestampMs: between(previous.maxTimestampMs, list.maxTimestampMs, piece + 1),
  }));
  return parts.toSpliced(at, 1, ...pieces);
}

/** Estimates a segment's bytes at or after `offset`. */
export function bytesFrom(
  { baseOffset, nextOffset, sizeBytes }: Pick<LogSegment, 'baseOffset' | 'nextOffset' | 'sizeBytes'>,
  offset: number,
): number {
  if (offset <= baseOffset) return sizeBytes;
  return offset >= nextOffset ? 0 : Math.round((sizeBytes * (nextOffset - offset)) / (nextOffset - baseOffset));
}
