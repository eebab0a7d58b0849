import type { TimerHandle } from '../../std/environment.ts';
import type { ShareHost } from './share-host.ts';

/** The upper bound is the shortest lock, and lets a change of the configs or of the clock take effect. */
export const SWEEP_MS = { min: 10, max: 1000 };

/** One timer for the earliest of many deadlines. Those that are close to each other share a sweep. */
export class SweepTimer {
  readonly #host: Pick<ShareHost, 'clock' | 'timers'>;
  readonly #sweep: () => void;
  #next: { readonly atMs: number; readonly timer: TimerHandle } | undefined;

  constructor(host: Pick<ShareHost, 'clock' | 'timers'>, sweep: () => void) {
    this.#host = host;
    this.#sweep = sweep;
  }

  within(leftMs: number): void {
    const { clock, timers } = this.#host;
    const delayMs = Math.min(Math.max(leftMs, SWEEP_MS.min), SWEEP_MS.max);
    const atMs = clock.monotonicMs() + delayMs;
    if (this.#next !== undefined && this.#next.atMs <= atMs + SWEEP_MS.min) return;
    this.cancel();
    const timer = timers.after(delayMs, () => {
      this.#next = undefined;
      this.#sweep();
    });
    this.#next = { atMs, timer };
  }

  cancel(): void {
    this.#next?.timer.cancel();
    this.#next = undefined;
  }
}
