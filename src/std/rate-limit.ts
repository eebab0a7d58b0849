/** Limits the average rate, and allows a burst after a pause. */
export class RateLimit {
  readonly #intervalMs: number;
  readonly #burstMs: number;
  /** When everything taken so far is paid off. */
  #paidMs = Number.NEGATIVE_INFINITY;

  constructor(perSecond: number, burst: number) {
    this.#intervalMs = 1000 / perSecond;
    this.#burstMs = (burst - 1) * this.#intervalMs;
  }

  /** The time until the next `take` is allowed. */
  waitMs(nowMs: number): number {
    return Math.max(0, this.#paidMs - this.#burstMs - nowMs);
  }

  take(nowMs: number): void {
    this.#paidMs = Math.max(this.#paidMs, nowMs) + this.#intervalMs;
  }
}
