import type { Clock } from '../../../std/environment.ts';

/** Enough for a commit on slow disks. */
const WAIT_MS = 5000;

/**
 * A follower's partial copy can be of a later state than a new leader has applied. Waiting for that state saves the copy. But
 * the leader may need this very follower to commit anything, so it waits only while it makes progress.
 */
export class ApplyWait {
  readonly #clock: Clock;
  #since: { readonly appliedIndex: number; readonly atMs: number } | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  goesOn(appliedIndex: number): boolean {
    const nowMs = this.#clock.monotonicMs();
    if (this.#since?.appliedIndex !== appliedIndex) this.#since = { appliedIndex, atMs: nowMs };
    return nowMs - this.#since.atMs < WAIT_MS;
  }
}
