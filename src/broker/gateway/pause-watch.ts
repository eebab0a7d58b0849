import type { Clock } from '../../std/environment.ts';

/** Connections that the kernel accepted during a pause reach the process within this time after it. */
const ACCEPT_MS = 500;
/** Requests that the kernel received during a pause are read within this time after it. */
const READ_MS = 5_000;

/**
 * Detects that this process was paused or isolated. Its clients may meanwhile have retried through another gateway and
 * sent newer requests, so the copies still queued here or in transit must not be written.
 */
export class PauseWatch {
  readonly #clock: Clock;
  readonly #pauseMs: number;
  readonly #isCutOff: () => boolean;
  #wasCutOff = false;
  #rejoinedMs = Number.NEGATIVE_INFINITY;
  #checkedMs = Number.POSITIVE_INFINITY;
  #resumedMs = Number.NEGATIVE_INFINITY;

  /** {@link review} must be called more often than every `pauseMs`. */
  constructor(clock: Clock, pauseMs: number, isCutOff: () => boolean) {
    this.#clock = clock;
    this.#pauseMs = pauseMs;
    this.#isCutOff = isCutOff;
  }

  review(): void {
    this.#check();
    this.#wasCutOff = this.#isCutOff();
  }

  #check(): void {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - this.#checkedMs > this.#pauseMs) this.#resumedMs = nowMs;
    this.#checkedMs = nowMs;
    if (!this.#wasCutOff || this.#isCutOff()) return;
    this.#wasCutOff = false;
    this.#rejoinedMs = nowMs;
  }

  /** Whether a request may have been sent before the end of a pause. */
  mayPredatePause(connectionOpenedMs: number, requestArrivedMs: number): boolean {
    this.#check();
    // TCP may retransmit minutes after the network heals, so no request on such a connection is safe.
    if (connectionOpenedMs < this.#rejoinedMs) return true;
    return connectionOpenedMs < this.#resumedMs + ACCEPT_MS && requestArrivedMs < this.#resumedMs + READ_MS;
  }
}
