/** The jobs that have failed since the last success, and get another attempt. With backoff, they die only much later. */
import { OffsetRanges } from '../../../broker/partition/shares/offset-ranges.ts';
import type { Settlement } from '../../../broker/partition/shares/settlement.ts';

export interface Streak {
  readonly jobs: number;
  readonly durationMs: number;
}

const DURATION_MS_MIN = 60_000;
/** After this long without an attempt, nothing is known about the next one. */
const SILENCE_MS_MAX = 600_000;
/** A few bad jobs are retried alone when the good ones are done, so first attempts say more than later ones. */
const JOBS_MIN = { new: 2, any: 5 };
const RANGES_MAX = 1000;

export class FailureStreak {
  #jobs = new OffsetRanges<true>();
  /** How many of them have had their first attempt since the last success. */
  #newJobs = 0;
  #firstMs = 0;
  #latestMs = 0;

  note(settlement: Settlement, nowMs: number): void {
    const { outcome, deliveries } = settlement;
    if (outcome === 'released' && deliveries > 0) {
      if (this.#jobs.size === 0) {
        this.#firstMs = nowMs;
        this.#newJobs = 0;
      }
      if (deliveries === 1) this.#newJobs += settlement.to - settlement.from;
      if (this.#jobs.rangeCount < RANGES_MAX) this.#jobs.set(settlement, true);
      this.#latestMs = nowMs;
    } else if (this.#jobs.size === 0) return;
    else if (outcome === 'accepted') this.#jobs = new OffsetRanges();
    else if (outcome === 'rejected' || outcome === 'exhausted') this.#jobs.take(settlement);
  }

  /** Returns the streak if it is too long to blame on single jobs. In an ordered group, even one holds up its key. */
  failing(isOrdered: boolean, nowMs: number): Streak | undefined {
    const streak = { jobs: this.#jobs.size, durationMs: nowMs - this.#firstMs };
    const newJobs = Math.min(this.#newJobs, streak.jobs);
    const hasEnough = streak.jobs >= JOBS_MIN.any || newJobs >= (isOrdered ? 1 : JOBS_MIN.new);
    const isCurrent = nowMs - this.#latestMs < SILENCE_MS_MAX;
    return isCurrent && hasEnough && streak.durationMs >= DURATION_MS_MIN ? streak : undefined;
  }
}
