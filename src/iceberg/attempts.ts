/** Retries until a deadline, with exponential backoff and jitter. */
import { backoffMs, withJitter } from '../std/backoff.ts';
import type { Environment } from '../std/environment.ts';
import { sleep } from '../std/sleep.ts';
import { TableError } from './table-error.ts';

const PAUSE_MIN_MS = 50;
const PAUSE_MAX_MS = 5_000;

export class Attempts {
  readonly #environment: Pick<Environment, 'clock' | 'timers' | 'random'>;
  readonly #endMs: number;
  readonly #timeoutMs: number;
  #count = 0;
  #lastFailure: string | undefined;

  constructor(environment: Pick<Environment, 'clock' | 'timers' | 'random'>, timeoutMs: number) {
    this.#environment = environment;
    this.#endMs = environment.clock.monotonicMs() + timeoutMs;
    this.#timeoutMs = timeoutMs;
  }

  readonly noteFailure = (reason: string): void => {
    this.#lastFailure = reason;
  };

  timeoutOf(what: string): TableError {
    const reason = this.#lastFailure === undefined ? '' : `. ${this.#lastFailure}`;
    return new TableError('unavailable', `${what} timed out after ${this.#timeoutMs} ms${reason}`);
  }

  /** Waits for the next attempt. Returns false if there is no time for one. */
  async next(): Promise<boolean> {
    const { clock, timers, random } = this.#environment;
    const pauseMs = withJitter(backoffMs(PAUSE_MIN_MS, this.#count++, PAUSE_MAX_MS), random);
    if (clock.monotonicMs() + pauseMs >= this.#endMs) return false;
    await sleep(timers, pauseMs);
    return true;
  }
}

/** Yields to the event loop. */
export function yieldToEventLoop({ timers }: Pick<Environment, 'timers'>): Promise<void> {
  return new Promise((resolve) => timers.soon(resolve));
}
