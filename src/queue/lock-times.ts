/** When the worker renews a lock, and when it gives the lock up. It always does so before the broker passes the job on. */
import { TICK_MS } from './leader-link.ts';

export const RENEWAL_MS_MAX = 5000;
const RENEWAL_SHARE = 1 / 6;
/** The broker's clock may run faster than the worker's. */
const DRIFT = { share: 0.02, maxMs: 1000 };

/** What a leader has granted in one response. */
export interface Grant {
  /** When the request was sent. The leader has started the lock no earlier, however late its response was. */
  readonly sentMs: number;
  readonly durationMs: number;
  readonly mayRenew: boolean;
}

/** The times are on the monotonic clock. */
export interface LockTimes {
  readonly durationMs: number;
  readonly renewAtMs: number;
  /** After this time, the job starts only once its lock has been renewed. */
  readonly startByMs: number;
  readonly expiresMs: number;
}

export function renewalIntervalMs(durationMs: number): number {
  return Math.min(RENEWAL_SHARE * durationMs, RENEWAL_MS_MAX);
}

export function deliveredTimes({ sentMs, durationMs, mayRenew }: Grant): LockTimes {
  // The worker checks its locks once in each tick.
  const expiresMs = sentMs + durationMs - TICK_MS - Math.min(DRIFT.share * durationMs, DRIFT.maxMs);
  const renewAtMs = mayRenew ? sentMs + renewalIntervalMs(durationMs) : Number.POSITIVE_INFINITY;
  return { durationMs, renewAtMs, startByMs: Math.min(renewAtMs, expiresMs), expiresMs };
}

/** A lock never gets a longer duration than at its delivery, because the next leader may know only that one. */
export function renewedTimes(before: LockTimes, grant: Grant): LockTimes {
  const times = deliveredTimes({ ...grant, durationMs: Math.min(before.durationMs, grant.durationMs) });
  // If every response takes longer than the interval, the next renewal is always due, and the job must still start.
  return { ...times, startByMs: times.expiresMs - renewalIntervalMs(times.durationMs) };
}
