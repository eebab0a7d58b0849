import type { TimerHandle, Timers } from '../../std/environment.ts';

/** Runs at once and then at a fixed rate, skipping a turn while a run is in progress. `run` must not reject. */
export class PeriodicTask {
  readonly #timers: Timers;
  readonly #intervalMs: number;
  readonly #run: () => Promise<void>;
  #isBusy = false;
  #timer: TimerHandle | undefined;

  constructor(timers: Timers, intervalMs: number, run: () => Promise<void>) {
    this.#timers = timers;
    this.#intervalMs = intervalMs;
    this.#run = run;
  }

  get isStopped(): boolean {
    return this.#timer === undefined;
  }

  start(): void {
    this.#timer = this.#timers.after(this.#intervalMs, () => this.start());
    if (this.#isBusy) return;
    this.#isBusy = true;
    void this.#run().finally(() => {
      this.#isBusy = false;
    });
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }
}
