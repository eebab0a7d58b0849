/** The retries of a call to an object store. */
import type { IncomingHttpHeaders } from 'node:http';
import { backoffMs } from '../../std/backoff.ts';
import type { ObjectStoreError } from '../../std/object-store.ts';
import { nodeRandom } from '../node-random.ts';
import type { Deadline } from './deadline.ts';

const RETRY_MS_MAX = 10_000;
const RETRY_AFTER_MS_MAX = 30_000;

export interface RetryLimits {
  readonly attemptsMax: number;
  /** The mean backoff before the first retry. It doubles each time. */
  readonly retryMs: number;
}

export interface FailedAttempt {
  /** What the call throws if this attempt is its last. */
  readonly error: ObjectStoreError;
  readonly isTransient: boolean;
  /** Those of the response. */
  readonly headers: IncomingHttpHeaders;
  /** Tries to remove the cause, such as expired credentials. If that succeeds, the next attempt follows at once. */
  mend(): Promise<boolean>;
}

export type Outcome<T> = { readonly value: T } | FailedAttempt;

/** Attempts are numbered from 1. */
export async function withRetries<T>(
  { attemptsMax, retryMs }: RetryLimits,
  deadline: Deadline,
  attempt: (number: number) => Promise<Outcome<T>>,
): Promise<T> {
  for (let number = 1; ; number++) {
    const outcome = await attempt(number);
    if ('value' in outcome) return outcome.value;
    if (number >= attemptsMax || deadline.isOver) throw outcome.error;
    if (await outcome.mend()) continue;
    if (!outcome.isTransient) throw outcome.error;
    const meanMs = backoffMs(retryMs, number - 1, RETRY_MS_MAX);
    await deadline.pause(Math.max(meanMs * (0.5 + nodeRandom.next()), retryAfterMs(outcome.headers)));
    if (deadline.isOver) throw outcome.error;
  }
}

function retryAfterMs({ 'retry-after': after = '', date = '' }: IncomingHttpHeaders): number {
  const askedMs = /^\d+$/.test(after) ? Number(after) * 1000 : Date.parse(after) - Date.parse(date);
  return Math.min(askedMs || 0, RETRY_AFTER_MS_MAX);
}
