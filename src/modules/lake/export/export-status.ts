import { Histogram } from '../../../std/histogram.ts';

export const ERROR_TYPES = [
  'unavailable',
  'denied',
  'refused',
  'gone',
  'rolledBack',
  'unsupported',
  'foreign',
  'internal',
] as const;
export type ErrorType = (typeof ERROR_TYPES)[number];

/** From a commit to a folder to one that a catalog keeps waiting. */
const DURATION_BOUNDS_SECONDS = [0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60, 120, 300];

export interface ExportCounters {
  /** Has all types from the beginning on: the first error of one is a change, and not something new. */
  readonly errors: Map<ErrorType, number>;
  cyclesSucceeded: number;
  cyclesFailed: number;
  /** What cycles took, failed ones included. */
  readonly cycleSeconds: Histogram;
  /** What attempts to commit to the table took, failed ones included. */
  readonly commitSeconds: Histogram;
  commits: number;
  rows: number;
  bytes: number;
  rejects: number;
  lostRecords: number;
  /** Records in the table more than once: what each verification found, added up. */
  duplicates: number;
  /** Offsets missing in the table, in the same way. */
  missing: number;
}

export function newCounters(): ExportCounters {
  return {
    errors: new Map(ERROR_TYPES.map((type) => [type, 0])),
    cyclesSucceeded: 0,
    cyclesFailed: 0,
    cycleSeconds: new Histogram(DURATION_BOUNDS_SECONDS),
    commitSeconds: new Histogram(DURATION_BOUNDS_SECONDS),
    commits: 0,
    rows: 0,
    bytes: 0,
    rejects: 0,
    lostRecords: 0,
    duplicates: 0,
    missing: 0,
  };
}
