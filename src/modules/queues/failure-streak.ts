/**
 * A member's failures since its last success. A broken worker fails fastest, and would get most of the retries. So it
 * leaves them to members that do better, for a time that doubles with each failure.
 */
import type { Acknowledgement } from './acknowledgements.ts';

const WAIT_MS = { first: 500, max: 30_000 };
/** In an outage all members fail, and none does better. */
const MUCH_LONGER = 4;

export class FailureStreak {
  /** When the member last got a retry, on the monotonic clock. */
  retriedMs = Number.NEGATIVE_INFINITY;
  #length = 0;

  get isFailing(): boolean {
    return this.#length > 0;
  }

  /** A rejection blames the job, and says nothing about the member. */
  note(acknowledgements: readonly Acknowledgement[]): void {
    if (acknowledgements.some(({ value }) => value === 'accept')) this.#length = 0;
    for (const { from, to, value, failure } of acknowledgements)
      if (value === 'release' && failure.isAttempt) this.#length += to - from;
  }

  isWorseThan(other: FailureStreak): boolean {
    return this.#length > MUCH_LONGER * other.#length;
  }

  /** When it gets retries after all, if some have been due since `dueMs`. */
  turnMs(dueMs: number): number {
    return Math.max(dueMs, this.retriedMs) + Math.min(WAIT_MS.first * 2 ** (this.#length - 1), WAIT_MS.max);
  }
}
