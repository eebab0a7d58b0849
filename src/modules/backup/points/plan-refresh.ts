/**
 * Makes the backup of a compacted partition follow its log. A *refresh* replaces the row's extents with what compaction
 * has left of them. Its progress is in the recovery point, so it survives a change of the backup leader.
 *
 * It goes from the oldest extent to a fixed offset, and reads only logs that are compacted that far. So a tombstone never
 * leaves the backup before the values that it deletes.
 */

import { type Extent, type PointRow, sizeOfRecords } from '../../bucket/point.ts';
import { NEVER_COMPACTED, type RowCompaction } from '../../bucket/row-compaction.ts';
import { hasTiered } from '../../bucket/tiered-extents.ts';
import type { CapturedLog } from './backup-requests.ts';
import type { ExtentRules } from './extent-rules.ts';

export interface RefreshRules extends Pick<ExtentRules, 'singleBytes'> {
  /** A refresh starts at the latest this long after a compaction. */
  readonly staleMs: number;
}

/** A refresh starts once the backup is this many times as large as the log. So it at most doubles the uploads. */
const GROWTH_MAX = 2;
/** Smaller savings are not worth an object. */
const SAVING_SHARE_MIN = 1 / 16;

/** `previous` is undefined if the row starts over, or is from a lower feature level. */
export function capturedCompaction(
  previous: RowCompaction | undefined,
  { compacted, logBytes = 0, isCompacting: isRunning = false }: CapturedLog,
  nowMs: number,
): RowCompaction {
  if (compacted === undefined) return NEVER_COMPACTED;
  const { to, removeTo } = compacted;
  const isSame = previous?.to === to && previous.removeTo === removeTo;
  const staleSinceMs = previous?.staleSinceMs ?? (isSame ? undefined : nowMs);
  return { to, removeTo, logBytes, isRunning, staleSinceMs, refresh: previous?.refresh };
}

/** Whether the row needs another capture although its partition has not changed. */
export function isUnmeasured({ compaction, extents }: PointRow): boolean {
  return compaction === undefined || (compaction.isRunning && extents.length > 0);
}

/** Starts a refresh that is due, and ends one that has nothing left to do. */
export function withRefresh(row: PointRow, nowMs: number, rules: RefreshRules): PointRow {
  const { compaction, extents, logStartOffset } = row;
  if (compaction === undefined) return row;
  const { to, removeTo, logBytes, staleSinceMs, refresh } = compaction;
  const isPossible = (end: number): boolean =>
    extents.length > 0 && extents[0]!.base <= logStartOffset && logStartOffset < end && !extents.some(hasTiered);
  if (refresh !== undefined) {
    if (refresh.from < refresh.to && isPossible(refresh.to)) return row;
    return withRefresh({ ...row, compaction: { ...compaction, refresh: undefined } }, nowMs, rules);
  }
  if (staleSinceMs === undefined || !isPossible(to)) return row;
  const isLarge = sizeOfRecords(row) > GROWTH_MAX * logBytes + SAVING_SHARE_MIN * rules.singleBytes;
  // The clock may have been far ahead.
  if (!isLarge && Math.abs(nowMs - staleSinceMs) < rules.staleMs) return row;
  return { ...row, compaction: { ...compaction, staleSinceMs: undefined, refresh: { from: 0, to, removeTo } } };
}

/** The extents to replace next: about `sizeBytes` of them from `from` on. Empty while a list is in the way. */
export function nextToRefresh(extents: readonly Extent[], from: number, to: number, sizeBytes: number): Extent[] {
  const some: Extent[] = [];
  let leftBytes = sizeBytes;
  if (extents.some(({ list }) => list)) return some;
  for (const extent of extents.filter(({ base, next }) => next > from && base < to)) {
    leftBytes -= extent.sizeBytes;
    if (leftBytes < 0 && some.length > 0) break;
    some.push(extent);
  }
  return some;
}
