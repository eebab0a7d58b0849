/**
 * Background work that runs at start, on a trigger and after an interval, one run at a time. A trigger during a run
 * causes one more run. A rejected run is a broken invariant and goes to `fail`.
 */

import type { TimerHandle, Timers } from './environment.ts';
import { onSharedTimer } from './shared-timer.ts';

const SHARED_MS_MAX = 1_000;

export interface BackgroundTaskOptions {
  readonly timers: Timers;
  /** The pause after a run. Intervals of up to a second share timers, so the pause after a trigger can be shorter. */
  readonly intervalMs: number;
  run(): Promise<void>;
  /** The broker stops. */
  fail(error: unknown): void;
}

export class BackgroundTask {
  readonly #options: BackgroundTaskOptions;
  #state: 'stopped' | 'idle' | 'due' | 'running' | 'runningAndDue' = 'stopped';
  #timer: TimerHandle | undefined;

  constructor(options: BackgroundTaskOptions) {
    this.#options = options;
  }

  start(): void {
    if (this.#state !== 'stopped') return;
    this.#state = 'idle';
    this.trigger();
  }

  /** A run in progress finishes, but no other starts. */
  stop(): void {
    this.#timer?.cancel();
    this.#state = 'stopped';
  }

  trigger(): void {
    if (this.#state === 'running') this.#state = 'runningAndDue';
    if (this.#state !== 'idle') return;
    this.#timer?.cancel();
    this.#state = 'due';
    this.#options.timers.soon(() => this.#begin());
  }

  #begin(): void {
    if (this.#state !== 'due') return;
    this.#state = 'running';
    this.#options.run().then(
      () => this.#end(),
      (error) => this.#options.fail(error),
    );
  }

  #end(): void {
    if (this.#state !== 'running' && this.#state !== 'runningAndDue') return;
    const isDue = this.#state === 'runningAndDue';
    this.#state = 'idle';
    const { timers, intervalMs } = this.#options;
    if (isDue) this.trigger();
    else if (intervalMs > SHARED_MS_MAX) this.#timer = timers.after(intervalMs, () => this.trigger());
    else this.#timer = onSharedTimer(timers, intervalMs, () => this.trigger());
  }
}
