/** Waits for conditions, which are re-evaluated on each {@link ConditionWaiters.check}. */
import type { Timers } from '../../../std/environment.ts';

interface Waiter {
  readonly condition: () => boolean;
  readonly settle: (met: boolean) => void;
}

export class ConditionWaiters {
  readonly #timers: Timers;
  readonly #waiters = new Set<Waiter>();

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  /** Resolves to true once `condition` holds, or false on timeout. Conditions must be cheap and must not throw. */
  until(condition: () => boolean, timeoutMs: number): Promise<boolean> {
    if (condition()) return Promise.resolve(true);
    if (timeoutMs <= 0) return Promise.resolve(false);
    return new Promise((resolve) => {
      const waiter: Waiter = {
        condition,
        settle: (met) => {
          this.#waiters.delete(waiter);
          timer.cancel();
          resolve(met);
        },
      };
      const timer = this.#timers.after(timeoutMs, () => waiter.settle(false));
      this.#waiters.add(waiter);
    });
  }

  check(): void {
    for (const waiter of [...this.#waiters]) if (waiter.condition()) waiter.settle(true);
  }

  /** Resolves all waits with false. */
  close(): void {
    for (const waiter of [...this.#waiters]) waiter.settle(false);
  }
}
