import type { Clock } from '../../std/environment.ts';

/** Connections that the kernel accepted during a pause reach the process within this time after it. */
const ACCEPT_MS = 500;
/** Requests that the kernel received during a pause are read within this time after it. */
const READ_MS = 5_000;

/**
 * Notices that this process stood still. Its clients may have sent their requests through another gateway meanwhile,
 * followed by newer ones, so the copies that are still here must not be written.
 */
export class PauseWatch {
  readonly #clock: Clock;
  readonly #pauseMs: number;
  #checkedMs = Number.POSITIVE_INFINITY;
  #resumedMs = Number.NEGATIVE_INFINITY;

  /** {@link check} must be called more often than every `pauseMs`. */
  constructor(clock: Clock, pauseMs: number) {
    this.#clock = clock;
    this.#pauseMs = pauseMs;
  }

  check(): void {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - this.#checkedMs > this.#pauseMs) this.#resumedMs = nowMs;
    this.#checkedMs = nowMs;
  }

  /** Whether a request may have been sent before the end of a pause. */
  mayPredatePause(connectionOpenedMs: number, requestArrivedMs: number): boolean {
    this.check();
    return connectionOpenedMs < this.#resumedMs + ACCEPT_MS && requestArrivedMs < this.#resumedMs + READ_MS;
  }
}
