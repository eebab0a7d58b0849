import { Histogram } from '../../../std/histogram.ts';

/** Counted since the broker started, while it was the backup leader. */
export interface BackupCounters {
  evenPoints: number;
  unevenPoints: number;
  failures: number;
  removedObjects: number;
  refusedRemovals: number;
  readonly roundSeconds: Histogram;
}

const BOUNDS_SECONDS = [0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60, 120, 300];

export function newCounters(): BackupCounters {
  return {
    evenPoints: 0,
    unevenPoints: 0,
    failures: 0,
    removedObjects: 0,
    refusedRemovals: 0,
    roundSeconds: new Histogram(BOUNDS_SECONDS),
  };
}
