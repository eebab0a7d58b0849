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
/** A few bad jobs are retried alone when the good ones are done, so it takes more of them after many successes. */
const JOBS_MIN = { withoutSuccesses: 2, afterSuccesses: 5 };
const RANGES_MAX = 1000;

export class FailureStreak {
  #jobs = new OffsetRanges<true>();
  #firstMs = 0;
  #latestMs = 0;

  note(settlement: Settlement, nowMs: number): void {
    const { outcome, deliveries } = settlement;
    if (outcome === 'released' && deliveries > 0) {
      if (this.#jobs.size === 0) this.#firstMs = nowMs;
      if (this.#jobs.rangeCount < RANGES_MAX) this.#jobs.set(settlement, true);
      this.#latestMs = nowMs;
    } else if (this.#jobs.size === 0) return;
    else if (outcome === 'accepted') this.#jobs = new OffsetRanges();
    else if (outcome === 'rejected' || outcome === 'exhausted') this.#jobs.take(settlement);
  }

  /** Returns the streak if it is too long to blame on single jobs. `successes` are those before it began. */
  failing(successes: number, nowMs: number): Streak | undefined {
    const streak = { jobs: this.#jobs.size, durationMs: nowMs - this.#firstMs };
    const jobsMin = Math.min(JOBS_MIN.withoutSuccesses + successes, JOBS_MIN.afterSuccesses);
    const isCurrent = nowMs - this.#latestMs < SILENCE_MS_MAX;
    return isCurrent && streak.jobs >= jobsMin && streak.durationMs >= DURATION_MS_MIN ? streak : undefined;
  }
}
