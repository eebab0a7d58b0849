/**
 * Detects that this broker's metadata has gone unconfirmed for too long, for clusters that prefer an outage to honoring
 * revoked permissions. It cannot tell a network partition from a lost quorum.
 */

import { BackgroundTask } from '../../../std/background-task.ts';
import type { Clock, Timers } from '../../../std/environment.ts';
import type { Cluster } from '../cluster.ts';

/** Refreshes per `maxMs`. */
const REFRESHES_PER_PERIOD = 5;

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

  /** Assumes that the metadata is current. */
  constructor(options: MetadataFreshnessOptions) {
    this.#options = options;
    this.#questionMs = options.maxMs / REFRESHES_PER_PERIOD;
    this.#knownMs = options.clock.monotonicMs();
    this.#task = new BackgroundTask({
      timers: options.timers,
      intervalMs: this.#questionMs,
      run: () => this.#poll(),
      fail: (error) => options.fail(error),
    });
  }

  start(): void {
    this.#task.start();
  }

  stop(): void {
    this.#task.stop();
  }

  async #poll(): Promise<void> {
    const { cluster, clock, maxMs, onChange } = this.#options;
    const askedMs = clock.monotonicMs();
    if (await cluster.refresh(this.#questionMs)) this.#knownMs = askedMs;
    // Report early, because the next check may finish after the limit.
    const isStale = clock.monotonicMs() - this.#knownMs > maxMs - 2 * this.#questionMs;
    if (isStale === this.#isStale) return;
    this.#isStale = isStale;
    onChange(isStale);
  }
}
