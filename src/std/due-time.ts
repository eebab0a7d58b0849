/** When a job's wait ends. Only a test cluster, which can skip time, ever makes that earlier than its stored time. */

/** A delay begins when the record at `offset` is stored, and a backoff at `sinceMs`. */
export type JobWait = { readonly runAtMs: number } & ({ readonly offset: number } | { readonly sinceMs: number });

export type DueTime = (wait: JobWait) => number;

/** The due times of each partition. */
export type DueTimes = (topicId: string, partition: number) => DueTime;

export const storedTime: DueTime = ({ runAtMs }) => runAtMs;
