/**
 * A leaky bucket: usage drains at the rate of the limit, and `burstMs` worth of it may be outstanding.
 *
 * A previously idle client is throttled exactly as long as by Kafka's windowed rate. But no usage is dropped at the end
 * of a window, so the long-term rate never exceeds the limit.
 */
export class Usage {
  #open = 0;
  #paidUntilMs: number;
  #limit = 1;

  constructor(nowMs: number) {
    this.#paidUntilMs = nowMs;
  }

  /** When usage was last recorded. */
  get usedMs(): number {
    return this.#paidUntilMs;
  }

  /** When the outstanding usage will have drained completely. */
  get drainedMs(): number {
    return this.#paidUntilMs + (this.#open * 1000) / this.#limit;
  }

  /** `limit` is per second. */
  record(amount: number, limit: number, nowMs: number): void {
    this.#open = Math.max(0, this.#open - (limit * (nowMs - this.#paidUntilMs)) / 1000) + amount;
    this.#limit = limit;
    this.#paidUntilMs = nowMs;
  }

  /** Time until the outstanding usage has drained to the burst size. */
  waitMs(limit: number, burstMs: number, nowMs: number): number {
    return Math.max(0, (this.#open * 1000) / limit - (nowMs - this.#paidUntilMs) - burstMs);
  }

  /** Caps the outstanding usage. */
  forgive(mostOpen: number): void {
    if (this.#open > mostOpen) this.#open = mostOpen;
  }
}
