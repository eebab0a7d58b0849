/** The headers that `add` and schedules give a job, besides its time. Brokers act only on `priority` and `tick`. */
export const JOB_HEADER = {
  /** The id that was passed to `add`. */
  id: 'flotilla-job-id',
  /** `high` or `low`. */
  priority: 'flotilla-priority',
  /** These two replace the worker's options for one job. They are decimal text. */
  attempts: 'flotilla-attempts',
  backoffMs: 'flotilla-backoff-ms',
  /** The id of the schedule that has added the job. */
  schedule: 'flotilla-schedule',
  /** The time of that schedule's tick, in milliseconds since 1970. */
  tick: 'flotilla-tick',
  /** The same for the schedule's previous job. Its first job lacks this header. */
  previousTick: 'flotilla-previous-tick',
} as const;
