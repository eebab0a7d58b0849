import type { Context } from '../context.ts';
import { Wakeup } from '../wakeup.ts';

/** How long a page waits for a response before it uses the previous one or, the first time, none. */
const PATIENCE_MS = 700;
const FIRST_PATIENCE_MS = 3000;

/** Caches the response to a repeated request. At most one is in flight, and it never blocks a page for long. */
export class LatestAnswer<Answer> {
  answer: Answer | undefined;
  /** Set if the latest attempt failed. */
  error: Error | undefined;
  #asking: Promise<void> | undefined;
  #askedAtMs = Number.NEGATIVE_INFINITY;
  #isLate = false;

  get isCurrent(): boolean {
    return this.answer !== undefined && this.error === undefined && !this.#isLate;
  }

  /** Sends the request unless it was sent within `ageMs`, for example for another open page. */
  async renew(context: Context, ageMs: number, ask: () => Promise<Answer>): Promise<void> {
    const nowMs = context.client.clock.monotonicMs();
    if (this.#asking === undefined && nowMs - this.#askedAtMs >= ageMs) {
      this.#askedAtMs = nowMs;
      this.#asking = this.#take(ask());
    }
    if (this.#asking === undefined || this.#isLate) return;
    const wakeup = new Wakeup();
    void this.#asking.then(wakeup.ring);
    await wakeup.wait((this.answer ?? this.error) === undefined ? FIRST_PATIENCE_MS : PATIENCE_MS, context);
    this.#isLate = this.#asking !== undefined && !context.signal.aborted;
  }

  async #take(asked: Promise<Answer>): Promise<void> {
    try {
      this.answer = await asked;
      this.error = undefined;
    } catch (error) {
      this.error = error as Error;
    }
    this.#asking = undefined;
    this.#isLate = false;
  }
}
