/** Requests waiting for a transaction to settle. Each resumes once: then, on timeout, or on a leadership change. */
import type { Timers } from '../../std/environment.ts';

interface Waiter {
  /** If undefined, it waits only for a leadership change. */
  readonly number: number | undefined;
  readonly resume: () => void;
}

export class SettlementWaiters {
  readonly #timers: Timers;
  readonly #waiters = new Set<Waiter>();

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  wait(number: number | undefined, delayMaxMs: number, next: () => void): void {
    const waiter: Waiter = {
      number,
      resume: () => {
        if (!this.#waiters.delete(waiter)) return;
        timer.cancel();
        next();
      },
    };
    this.#waiters.add(waiter);
    const timer = this.#timers.after(Math.max(0, delayMaxMs), waiter.resume);
  }

  release(number: number): void {
    for (const waiter of [...this.#waiters]) if (waiter.number === number) waiter.resume();
  }

  releaseAll(): void {
    for (const waiter of [...this.#waiters]) waiter.resume();
  }
}
