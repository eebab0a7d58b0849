/**
 * Makes the backup of a compacted partition follow its log. A *refresh* replaces the row's extents with what compaction
 * has left of them. Its progress is in the recovery point, so it survives a change of the backup leader.
 *
 * It goes from the oldest extent to a fixed offset, and reads only logs that are compacted that far. So a tombstone never
 * leaves the backup before the values that it deletes.
 *
 *     bytes = flags int8 (-1: unknown, 0: never compacted, 1: running) | to, removeTo, log size (flag 8)
 *             | stale since (flag 2) | from, to, removeTo of the refresh (flag 4), all int64
 */
import type { ByteReader } from '../../../kafka-protocol/byte-reader.ts';
import type { ByteWriter } from '../../../kafka-protocol/byte-writer.ts';
import type { CapturedLog, CompactedLog } from './backup-requests.ts';
import type { ExtentRules } from './extent-rules.ts';
import type { Extent, PointRow } from './point.ts';
import { hasTiered } from './tiered-extents.ts';

/** `to` and `removeTo` are those of the row's state, and 0 if it was never compacted. */
export interface RowCompaction extends CompactedLog {
  /** The size of the whole log. */
  readonly logBytes: number;
  /** Its leader had not finished this compaction, so the log will shrink. */
  readonly isRunning: boolean;
  /** The time of the first compaction since the last refresh began. */
  readonly staleSinceMs?: number | undefined;
  /** The extents that end at or below `from` are replaced. */
  readonly refresh?: (CompactedLog & { readonly from: number }) | undefined;
}

export interface RefreshRules extends Pick<ExtentRules, 'singleBytes'> {
  /** A refresh starts at the latest this long after a compaction. */
  readonly staleMs: number;
}

const NEVER_COMPACTED: RowCompaction = { to: 0, removeTo: 0, logBytes: 0, isRunning: false };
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
  const backupBytes = extents.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
  const isLarge = backupBytes > GROWTH_MAX * logBytes + SAVING_SHARE_MIN * rules.singleBytes;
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

const HAS = { running: 1, staleSince: 2, refresh: 4, compaction: 8 } as const;
const UNKNOWN = -1;

export function writeRowCompaction(writer: ByteWriter, compaction: RowCompaction | undefined): void {
  if (compaction === undefined || compaction.to === 0) {
    writer.int8(compaction === undefined ? UNKNOWN : 0);
    return;
  }
  const { to, removeTo, logBytes, isRunning, staleSinceMs, refresh } = compaction;
  const flag = (isSet: boolean, bit: number): number => (isSet ? bit : 0);
  writer.int8(
    HAS.compaction |
      flag(isRunning, HAS.running) |
      flag(staleSinceMs !== undefined, HAS.staleSince) |
      flag(refresh !== undefined, HAS.refresh),
  );
  for (const value of [to, removeTo, logBytes, staleSinceMs, refresh?.from, refresh?.to, refresh?.removeTo])
    if (value !== undefined) writer.int64(value);
}

export function readRowCompaction(reader: ByteReader): RowCompaction | undefined {
  const flags = reader.int8();
  if (flags === UNKNOWN) return undefined;
  if (flags === 0) return NEVER_COMPACTED;
  const readOffsets = (): CompactedLog => ({ to: reader.int64(), removeTo: reader.int64() });
  return {
    ...readOffsets(),
    logBytes: reader.int64(),
    isRunning: (flags & HAS.running) !== 0,
    staleSinceMs: flags & HAS.staleSince ? reader.int64() : undefined,
    refresh: flags & HAS.refresh ? { from: reader.int64(), ...readOffsets() } : undefined,
  };
}
