/** When a schedule ticks. */
import type { Timing } from '../../../broker/partition/jobs/schedule.ts';
import { cronTickAfter } from './cron-tick.ts';

/** How far two versions of a time zone's rules can be apart. */
const ZONE_DRIFT_MS = 2 * 3_600_000;

/**
 * The first tick after `nowMs`. An interval keeps the rhythm of `lastMs`, so that late ticks do not add up. Throws if
 * this broker cannot evaluate the cron expression.
 */
export function tickAfter({ everyMs, cron, timeZone }: Timing, nowMs: number, lastMs = nowMs): number {
  if (everyMs > 0) return lastMs + everyMs * (Math.floor((nowMs - lastMs) / everyMs) + 1);
  return cronTickAfter(cron, timeZone, nowMs);
}

/**
 * The tick of a cron expression that follows the due one. A leader with other rules for the zone may have planned that
 * one. It then stands for the nearest tick by this broker's rules, which must not run too.
 */
export function tickAfterDue(timing: Timing, nowMs: number, dueMs: number): number {
  const ownMs = tickAfter(timing, dueMs - 1);
  const driftMs = ownMs - dueMs;
  const isShifted = driftMs > 0 && driftMs <= ZONE_DRIFT_MS && tickAfter(timing, dueMs - driftMs - 1) === ownMs;
  return tickAfter(timing, isShifted ? Math.max(nowMs, ownMs) : nowMs);
}
