/**
 * Decides which recovery points expire. Ages are relative to the newest point, by the object store's timestamps, so
 * neither a wrong clock nor a stalled backup expires anything.
 */

export interface RetentionRules {
  /** backup.keep.deleted.ms */
  readonly retentionMs: number;
  /** Points among the newest `recentPoints`, or younger than `recentMs`, are not thinned out. */
  readonly recentPoints: number;
  readonly recentMs: number;
  /** Older points are kept only if their number is a multiple of this. */
  readonly step: number;
}

/** On a busy cluster with the default interval, every 128th point is about one an hour. */
export const POINTS_KEPT: Omit<RetentionRules, 'retentionMs'> = {
  recentPoints: 256,
  recentMs: 4 * 3_600_000,
  step: 128,
};

/** How long the newest point may keep what its logs no longer have: once in its extents, and once more in their packs. */
export function staleMsOf({ retentionMs }: RetentionRules): number {
  return retentionMs / 2;
}

export interface ListedPoint {
  readonly number: number;
  readonly modifiedMs: number;
}

/** `points` must be in ascending order, without the empty point 0. */
export function pointsToRemove(
  points: readonly ListedPoint[],
  held: ReadonlySet<number>,
  { retentionMs, recentPoints, recentMs, step }: RetentionRules,
): Set<number> {
  const newest = points.at(-1);
  const isOver = ({ number, modifiedMs }: ListedPoint): boolean => {
    const ageMs = newest!.modifiedMs - modifiedMs;
    const isRecent = newest!.number - number < recentPoints || ageMs < recentMs;
    return ageMs > retentionMs || !(isRecent || number % step === 0);
  };
  return new Set(
    points.filter((point) => point !== newest && !held.has(point.number) && isOver(point)).map(({ number }) => number),
  );
}
