/**
 * Delays the response to a failed authentication, because clients retry at once and each attempt costs the broker more
 * than them. The delay doubles per failure of an address and user. There is no lockout, as attackers could abuse it.
 */
import type { Clock, Timers } from '../../../std/environment.ts';
import { sleep } from '../../../std/sleep.ts';
import { shortened } from '../shortened.ts';

const DELAY_MAX_MS = 5_000;
const FORGET_AFTER_MS = 60_000;
/** Above this many delayed responses, further ones are sent at once. */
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
  /** By address and user, oldest first. */
  readonly #failures = new Map<string, Failures>();
  #waiting = 0;

  constructor(options: RefusalDelaysOptions) {
    this.#options = options;
  }

  /** Resolves when the response may be sent. */
  async hold(host: string, user: string | undefined): Promise<void> {
    const { timers, firstMs } = this.#options;
    const count = this.#remember(`${host} ${shortened(user ?? '')}`);
    if (firstMs === 0 || this.#waiting >= WAITING_MAX) return;
    const delayMs = Math.min(firstMs * 2 ** (count - 1), Math.max(firstMs, DELAY_MAX_MS));
    this.#waiting++;
    await sleep(timers, delayMs);
    this.#waiting--;
  }

  /** Returns the number of recent failures, including this one. */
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
