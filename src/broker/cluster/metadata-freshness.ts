/**
 * For clusters that would rather serve nobody than somebody who has lost his rights: notices that this broker has not heard for too long what the others agreed on. It may be cut off, or nobody may be left
 * to agree on anything; from here both look the same.
 */

import { BackgroundTask } from '../../std/background-task.ts';
import type { Clock, Timers } from '../../std/environment.ts';
import type { Cluster } from './cluster.ts';

/** Parts of the time in which the broker asks once. */
const QUESTIONS = 5;

export interface MetadataFreshnessOptions {
  readonly cluster: Pick<Cluster, 'refresh'>;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly timers: Timers;
  /** authorizer.stale.max.ms */
  readonly maxMs: number;
  onChange(isStale: boolean): void;
  fail(error: unknown): void;
}

export class MetadataFreshness {
  readonly #options: MetadataFreshnessOptions;
  readonly #task: BackgroundTask;
  readonly #questionMs: number;
  #knownMs: number;
  #isStale = false;

  /** The metadata are known now. */
  constructor(options: MetadataFreshnessOptions) {
    this.#options = options;
    this.#questionMs = options.maxMs / QUESTIONS;
    this.#knownMs = options.clock.monotonicMs();
    this.#task = new BackgroundTask({
      timers: options.timers,
      intervalMs: this.#questionMs,
      run: () => this.#look(),
      fail: (error) => options.fail(error),
    });
  }

  start(): void {
    this.#task.start();
  }

  stop(): void {
    this.#task.stop();
  }

  async #look(): Promise<void> {
    const { cluster, clock, maxMs, onChange } = this.#options;
    const askedMs = clock.monotonicMs();
    if (await cluster.refresh(this.#questionMs)) this.#knownMs = askedMs;
    // The next answer may come too late.
    const isStale = clock.monotonicMs() - this.#knownMs > maxMs - 2 * this.#questionMs;
    if (isStale === this.#isStale) return;
    this.#isStale = isStale;
    onChange(isStale);
  }
}
