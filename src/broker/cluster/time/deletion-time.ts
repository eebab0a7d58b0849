/**
 * The time for each round of time-based deletion. A forward jump takes effect one round later: all clocks may be wrong
 * for a moment, and after downtime clients need a round to become active again.
 */
import type { Clock } from '../../../std/environment.ts';

export class DeletionTime {
  readonly #agreedMs: () => number | undefined;
  readonly #clock: Clock;
  #last: { readonly agreedMs: number; readonly atMs: number } | undefined;

  constructor(agreedMs: () => number | undefined, clock: Clock) {
    this.#agreedMs = agreedMs;
    this.#clock = clock;
  }

  /** Starts a round. If undefined, nothing may be deleted by age in this round. */
  next(): number | undefined {
    const last = this.#last;
    const agreedMs = this.#agreedMs();
    const atMs = this.#clock.monotonicMs();
    this.#last = agreedMs === undefined ? undefined : { agreedMs, atMs };
    if (agreedMs === undefined || last === undefined) return undefined;
    return Math.floor(Math.min(agreedMs, last.agreedMs + atMs - last.atMs));
  }
}
