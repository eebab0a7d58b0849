/**
 * How long a refused login waits for its answer: clients try again at once, and each attempt costs the broker more than
 * them. Every failure of the same address and name doubles the time. Nobody is ever locked out: that would be a weapon.
 */
import type { Clock, Timers } from '../../../std/environment.ts';
import { sleep } from '../../../std/sleep.ts';
import { shortened } from '../shortened.ts';

const DELAY_MAX_MS = 5_000;
const FORGET_AFTER_MS = 60_000;
/** Answers that wait; above that they leave at once. */
const WAITING_MAX = 1_000;
const REMEMBERED_MAX = 10_000;

interface Failures {
  readonly count: number;
  readonly lastMs: number;
}

export interface RefusalDelaysOptions {
  readonly clock: Clock;
  readonly timers: Timers;
  /** connection.failed.authentication.delay.ms */
  readonly firstMs: number;
}

export class RefusalDelays {
  readonly #options: RefusalDelaysOptions;
  /** By address and name, the latest last. */
  readonly #failures = new Map<string, Failures>();
  #waiting = 0;

  constructor(options: RefusalDelaysOptions) {
    this.#options = options;
  }

  /** Resolves when the client may be told. */
  async hold(host: string, user: string | undefined): Promise<void> {
    const { timers, firstMs } = this.#options;
    const count = this.#remember(`${host} ${shortened(user ?? '')}`);
    if (firstMs === 0 || this.#waiting >= WAITING_MAX) return;
    const delayMs = Math.min(firstMs * 2 ** (count - 1), Math.max(firstMs, DELAY_MAX_MS));
    this.#waiting++;
    await sleep(timers, delayMs);
    this.#waiting--;
  }

  /** Gives how often it failed lately, this time included. */
  #remember(key: string): number {
    const nowMs = this.#options.clock.monotonicMs();
    const before = this.#failures.get(key);
    const count = before !== undefined && nowMs - before.lastMs < FORGET_AFTER_MS ? before.count + 1 : 1;
    this.#failures.delete(key);
    this.#failures.set(key, { count, lastMs: nowMs });
    for (const [oldest, { lastMs }] of this.#failures) {
      if (this.#failures.size <= REMEMBERED_MAX && nowMs - lastMs < FORGET_AFTER_MS) break;
      this.#failures.delete(oldest);
    }
    return count;
  }
}
