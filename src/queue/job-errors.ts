/**
 * What a handler's error means for its job. Nothing here uses `instanceof`, because the error may come from another
 * copy of this package, or from outside jest's sandbox.
 */
import { limitedReason } from '../kafka-protocol/dead-letter-headers.ts';
import type { Failure } from '../kafka-protocol/messages/share-fetch.ts';
import type { RetryOptions } from './queue.d.cts';

/** These also mark a subclass that has its own name. */
const REJECT = Symbol.for('flotilla.queue.reject');
const RETRY = Symbol.for('flotilla.queue.retry');
const DELAY_MS_MAX = 2 ** 31 - 1;
/** A time in the past would otherwise repeat a job that keeps its attempts as fast as the worker can. */
const OVERDUE_DELAY_MS = 1000;

export class RejectJobError extends Error {
  override name = 'RejectJobError';

  get [REJECT](): true {
    return true;
  }
}

export class RetryJobError extends Error {
  override name = 'RetryJobError';
  readonly #options: RetryOptions;

  constructor(message: string, options: RetryOptions) {
    super(message, options);
    this.#options = { ...options };
  }

  get [RETRY](): RetryOptions {
    return this.#options;
  }
}

/** Reading a thrown value runs its getters, which may throw in turn. */
export function judge(thrown: unknown, nowMs: number): { error: Error; failure: Failure; isRejected: boolean } {
  try {
    const error = toError(thrown);
    const failure = failureOf(error, nowMs);
    if (failure.delayMs <= DELAY_MS_MAX) return { error, failure, isRejected: isRejection(error) };
    // The job must not run before its time.
    const reason = limitedReason(`A retry can wait for 24 days at most: ${failure.reason}`);
    return { error, failure: { reason, delayMs: -1, isAttempt: true }, isRejected: true };
  } catch {
    const reason = 'The handler threw a value that cannot be read';
    const error = new Error(reason, { cause: thrown });
    return { error, failure: { reason, delayMs: -1, isAttempt: true }, isRejected: false };
  }
}

function toError(thrown: unknown): Error {
  const { message, stack } = Object(thrown);
  if (typeof message === 'string' && typeof stack === 'string') return thrown as Error;
  return new Error(typeof message === 'string' ? message : textOf(thrown), { cause: thrown });
}

function isRejection(error: Error): boolean {
  return error.name === 'RejectJobError' || REJECT in error;
}

/** A time that is not a number, as from a missing Retry-After header, makes it an ordinary failure. */
function failureOf(error: Error, nowMs: number): Failure {
  const reason = limitedReason(reasonOf(error));
  const { retryAt, delayMs, countsAsAttempt }: RetryOptions = (error as RetryJobError)[RETRY] ?? {};
  const chosenMs = Number(delayMs ?? Number(retryAt ?? Number.NaN) - nowMs);
  if (Number.isNaN(chosenMs)) return { reason, delayMs: -1, isAttempt: true };
  const isAttempt = countsAsAttempt !== false;
  if (chosenMs <= 0) return { reason, delayMs: isAttempt ? 0 : OVERDUE_DELAY_MS, isAttempt };
  return { reason, delayMs: Math.ceil(chosenMs), isAttempt };
}

/** Node's own errors often say little by themselves: "fetch failed" has a cause, and an AggregateError only a code. */
function reasonOf(error: Error): string {
  const describe = ({ message, code }: Error & { code?: unknown }): string => message || textOf(code ?? '');
  const isPlain = ['Error', 'RejectJobError', 'RetryJobError'].includes(error.name);
  const own = describe(error);
  const inner: unknown = error.cause ?? (error as AggregateError).errors?.[0];
  const cause = inner === undefined ? '' : describe(toError(inner));
  return [isPlain && own ? '' : error.name, own, own.includes(cause) ? '' : cause].filter(Boolean).join(': ');
}

function textOf(value: unknown): string {
  try {
    return String(value);
  } catch {
    return 'An object that is not an error';
  }
}
