/** Spreads bytes over time for all who move them: so many a second on average, whoever asks. */
import type { Environment } from './environment.ts';
import { sleep } from './sleep.ts';

/** Nothing to wait for. */
const WAIT_MS_MIN = 1;

export class Pace {
  readonly #environment: Pick<Environment, 'clock' | 'timers'>;
  readonly #bytesPerSecond: () => number;
  /** When the bytes so far may have moved. */
  #pacedMs = Number.NEGATIVE_INFINITY;

  constructor(environment: Pick<Environment, 'clock' | 'timers'>, bytesPerSecond: number | (() => number)) {
    this.#environment = environment;
    this.#bytesPerSecond = typeof bytesPerSecond === 'number' ? () => bytesPerSecond : bytesPerSecond;
  }

  get bytesPerSecond(): number {
    return this.#bytesPerSecond();
  }

  /** Resolves when those who asked before have had their time; in the order of calls. */
  async take(sizeBytes: number): Promise<void> {
    const { clock, timers } = this.#environment;
    const nowMs = clock.monotonicMs();
    const waitMs = this.#pacedMs - nowMs;
    this.#pacedMs = Math.max(this.#pacedMs, nowMs) + (1000 * sizeBytes) / this.#bytesPerSecond();
    if (waitMs >= WAIT_MS_MIN) await sleep(timers, waitMs);
  }
}
