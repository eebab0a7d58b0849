import type { RetryOptions } from 'kafkajs';
import type { Load, RetrySettings } from './internals.ts';

export function retrySettings(options: RetryOptions | undefined, load: Load): RetrySettings {
  return { ...load(process.env.NODE_ENV === 'test' ? 'retry/defaults.test' : 'retry/defaults'), ...options };
}

/** Roughly the sum of all backoffs. */
export function durationOf({ retries, initialRetryTime, multiplier, maxRetryTime }: RetrySettings): number {
  const backoffs = multiplier === 1 ? retries : (multiplier ** retries - 1) / (multiplier - 1);
  return Math.min(backoffs * initialRetryTime, retries * maxRetryTime);
}
