/** The headers that tell a handler where its job comes from. Brokers never act on them. */
export const JOB_HEADER = {
  /** The id that was passed to `add`. */
  id: 'flotilla-job-id',
  /** The id of the schedule that has added the job. */
  schedule: 'flotilla-schedule',
  /** The time of that schedule's tick, in milliseconds since 1970. */
  tick: 'flotilla-tick',
  /** The same for the schedule's previous job. Its first job lacks this header. */
  previousTick: 'flotilla-previous-tick',
} as const;
