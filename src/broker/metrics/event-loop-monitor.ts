/** Measures timer delay, which shows when the broker's event loop is overloaded. */

import type { Clock, TimerHandle, Timers } from '../../std/environment.ts';
import { Histogram } from '../../std/histogram.ts';
import { onSharedTimer, TICK_MS } from '../../std/shared-timer.ts';

export class EventLoopMonitor {
  readonly delayMs = new Histogram();
  readonly #clock: Clock;
  readonly #timers: Timers;
  #timer: TimerHandle | undefined;

  constructor(clock: Clock, timers: Timers) {
    this.#clock = clock;
    this.#timers = timers;
  }

  start(): void {
    const dueMs = this.#clock.monotonicMs() + TICK_MS;
    this.#timer = onSharedTimer(this.#timers, TICK_MS, () => {
      this.delayMs.observe(Math.max(0, this.#clock.monotonicMs() - dueMs));
      this.start();
    });
  }

  stop(): void {
    this.#timer?.cancel();
  }
}
