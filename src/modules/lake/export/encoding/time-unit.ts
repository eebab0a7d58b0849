/** Iceberg's time transforms: whole units since 1970, rounded down for earlier times too. */
import type { PartitionSpec } from '../encoder.ts';

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
/** Timestamps are clamped so that hours since 1970 fit a 32-bit integer. The limit is the year 246953. */
const TIME_MS_MAX = (2 ** 31 - 1) * HOUR_MS;

export function boundedTableTime(timestampMs: number): number {
  return Math.min(Math.max(timestampMs, -TIME_MS_MAX), TIME_MS_MAX);
}

export function timeUnitOf(spec: PartitionSpec, timestampMs: number): number {
  switch (spec) {
    case 'none':
      return 0;
    case 'hour':
      return Math.floor(timestampMs / HOUR_MS);
    case 'day':
      return Math.floor(timestampMs / DAY_MS);
    case 'month': {
      const date = new Date(timestampMs);
      return (date.getUTCFullYear() - 1970) * 12 + date.getUTCMonth();
    }
    case 'year':
      return new Date(timestampMs).getUTCFullYear() - 1970;
  }
}
