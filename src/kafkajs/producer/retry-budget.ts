/**
 * The bug: kafkajs sleeps through its whole backoff although another leader is ready. Here the application's `retry`
 * settings still say when a call gives up, but further attempts during a backoff are free.
 */
import type { KafkajsError, Load, RetrySettings } from '../internals.ts';
import { nowMs, setTimeout } from './real-time.ts';

/** A gateway hides a change of leader from plain kafkajs, even with `retries: 0`. */
const FAILOVER_MS = 3000;
const PAUSE_MS = { first: 5, max: 300 };
const BROKEN_LOGIN = /: (Closed connection|Connection (error|timeout)|Not connected|Request .* timed out)/;

export interface Failure {
  readonly error: KafkajsError;
  /** A leader or coordinator is being replaced, as far as the client can tell. */
  readonly isFailover: boolean;
  /** No broker responds. */
  readonly isOutage?: boolean;
}

export interface RetryPolicy extends RetrySettings {
  /** In an outage, kafkajs also uses the retries of its client, which last this long. */
  readonly outageMs: number;
  /** No retry follows this time. A disconnect sets it. */
  endMs: number;
}

export class RetryBudget {
  /** When the current backoff ends. */
  dueMs = 0;
  readonly #settings: RetryPolicy;
  readonly #load: Load;
  #firstFailureMs: number | undefined;
  #hasMetOutage = false;
  #retryCount = 0;
  #retryTime: number;

  constructor(settings: RetryPolicy, load: Load) {
    this.#settings = settings;
    this.#load = load;
    this.#retryTime = this.#jittered(settings.initialRetryTime);
  }

  /** Returns the error for the application if this failure is the last. */
  spend({ error, isFailover, isOutage = false }: Failure): Error | undefined {
    if (!isRetriable(error)) return error;
    const { retries, multiplier, maxRetryTime, outageMs, endMs } = this.#settings;
    const [atMs, retryCount, retryTime] = [nowMs(), this.#retryCount, this.#retryTime];
    this.#firstFailureMs ??= atMs;
    this.#hasMetOutage ||= isOutage;
    const failingMs = atMs - this.#firstFailureMs;
    const isFree = atMs < this.dueMs || (isFailover && failingMs < FAILOVER_MS);
    const hasRetry = isFree || retryCount < retries || (this.#hasMetOutage && failingMs < outageMs);
    if (!hasRetry || atMs > endMs)
      return new (this.#load('errors').KafkaJSNumberOfRetriesExceeded)(error, { retryCount, retryTime });
    if (isFree || retryCount >= retries) return undefined;
    this.dueMs = atMs + retryTime;
    this.#retryCount++;
    this.#retryTime = Math.min(this.#jittered(retryTime) * multiplier, maxRetryTime);
    return undefined;
  }

  #jittered(ms: number): number {
    return Math.ceil(ms * (1 + this.#settings.factor * (2 * Math.random() - 1))) || 0;
  }
}

/** kafkajs reports a connection that breaks during the login as a failed login, and keeps only the cause's text. */
export function isRetriable({ retriable, name, message }: KafkajsError): boolean {
  return retriable === true || (name === 'KafkaJSSASLAuthenticationError' && BROKEN_LOGIN.test(message));
}

/** For requests to coordinators, which are safe to repeat. */
export async function withRetries<T>(budget: RetryBudget, attempt: (isRetry: boolean) => Promise<T>): Promise<T> {
  for (let pauseMs = PAUSE_MS.first; ; pauseMs = Math.min(2 * pauseMs, PAUSE_MS.max)) {
    try {
      return await attempt(pauseMs > PAUSE_MS.first);
    } catch (error) {
      const final = budget.spend({ error: error as Error, isFailover: true });
      if (final !== undefined) throw final;
    }
    await new Promise((resolve) => setTimeout(resolve, pauseMs));
  }
}
