/** A throttle: all callers together average `bytesPerSecond`. */
import type { Environment } from './environment.ts';
import { sleep } from './sleep.ts';

/** Shorter waits are skipped. */
const WAIT_MS_MIN = 1;

export class Pace {
  readonly #environment: Pick<Environment, 'clock' | 'timers'>;
  readonly #bytesPerSecond: () => number;
  /** When the bytes taken so far are paid off. */
  #pacedMs = Number.NEGATIVE_INFINITY;

  constructor(environment: Pick<Environment, 'clock' | 'timers'>, bytesPerSecond: number | (() => number)) {
    this.#environment = environment;
    this.#bytesPerSecond = typeof bytesPerSecond === 'number' ? () => bytesPerSecond : bytesPerSecond;
  }

  get bytesPerSecond(): number {
    return this.#bytesPerSecond();
  }

  /** Counts the bytes without waiting, and returns the milliseconds until they are paid off. */
  charge(sizeBytes: number): number {
    const nowMs = this.#environment.clock.monotonicMs();
    this.#pacedMs = Math.max(this.#pacedMs, nowMs) + (1000 * sizeBytes) / this.#bytesPerSecond();
    return this.#pacedMs - nowMs;
  }

  /** Resolves in call order, once the bytes of earlier calls are paid off. */
  async take(sizeBytes: number): Promise<void> {
    const { clock, timers } = this.#environment;
    const waitMs = this.#pacedMs - clock.monotonicMs();
    this.charge(sizeBytes);
    if (waitMs >= WAIT_MS_MIN) await sleep(timers, waitMs);
  }
}
