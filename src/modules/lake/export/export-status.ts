import type { ExportCommit } from '../../../admin-api/lake.ts';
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

/** Ranges from a commit to a local folder to one on a slow catalog. */
const DURATION_BOUNDS_SECONDS = [0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60, 120, 300];

export interface ExportCounters {
  /** Starts with all types at 0, so that the first error shows as an increase. */
  readonly errors: Map<ErrorType, number>;
  cyclesSucceeded: number;
  cyclesFailed: number;
  /** Includes failed cycles. */
  readonly cycleSeconds: Histogram;
  /** Includes failed commits. */
  readonly commitSeconds: Histogram;
  commits: number;
  lastCommits: readonly ExportCommit[];
  rows: number;
  bytes: number;
  rejects: number;
  lostRecords: number;
  /** Duplicate records, summed over verifications. */
  duplicates: number;
  /** Missing offsets, summed over verifications. */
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
    lastCommits: [],
    rows: 0,
    bytes: 0,
    rejects: 0,
    lostRecords: 0,
    duplicates: 0,
    missing: 0,
  };
}
