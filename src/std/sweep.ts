import type { Timers } from './environment.ts';

/** A clean-up that runs one interval after it was first asked for, so that an empty cache has no timer. */
export class Sweep {
  readonly #start: () => void;
  #isScheduled = false;

  constructor(timers: Timers, intervalMs: number, run: () => void) {
    this.#start = () =>
      timers.after(intervalMs, () => {
        this.#isScheduled = false;
        run();
      });
  }

  schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#start();
  }
}
