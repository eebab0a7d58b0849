import type { DelayedJob } from '../../../../broker/partition/shares/delay-block.ts';

/** The order in which delayed jobs become due: by time, and then by offset. */
export class DueOrder {
  readonly #dueMsOf: (job: DelayedJob) => number;

  constructor(dueMsOf: (job: DelayedJob) => number) {
    this.#dueMsOf = dueMsOf;
  }

  readonly compare = (some: DelayedJob, other: DelayedJob): number =>
    this.#dueMsOf(some) - this.#dueMsOf(other) || some.offset - other.offset;

  /** When the job is due. If there is no job, the result is Infinity. */
  dueMs(job: DelayedJob | undefined): number {
    return job === undefined ? Number.POSITIVE_INFINITY : this.#dueMsOf(job);
  }

  earlier(some: DelayedJob | undefined, other: DelayedJob | undefined): DelayedJob | undefined {
    return some === undefined || (other !== undefined && this.compare(other, some) < 0) ? other : some;
  }

  /**
   * How much later than its stored time a job at this offset is due. A block sorts its jobs by their stored times, so
   * all of them must have the same shift.
   */
  shiftMsAt(offset: number): number {
    return this.#dueMsOf({ offset, runAtMs: 0 });
  }
}

export function isDelayed<Some extends { readonly runAtMs: number | undefined }>(
  job: Some,
): job is Some & { readonly runAtMs: number } {
  return job.runAtMs !== undefined;
}
