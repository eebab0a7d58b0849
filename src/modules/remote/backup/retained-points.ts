/**
 * Decides which points of a backup go. Times are those of the store, compared with each other: a point is as old as the newest one
 * is younger, so neither a wrong clock nor a backup that stands still removes anything.
 */

export interface RetentionRules {
  /** backup.keep.deleted.ms */
  readonly retentionMs: number;
  /** Of the newest points all stay: so many, and those of so long. */
  readonly recentPoints: number;
  readonly recentMs: number;
  /** Of older ones each of so many. */
  readonly step: number;
}

/** On a busy cluster with the default interval, every 128th point is about one an hour. */
export const POINTS_KEPT: Omit<RetentionRules, 'retentionMs'> = {
  recentPoints: 256,
  recentMs: 4 * 3_600_000,
  step: 128,
};

export interface ListedPoint {
  readonly number: number;
  readonly modifiedMs: number;
}

/** `points` ascending, without the empty one at the beginning. `held`: somebody reads these. */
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
