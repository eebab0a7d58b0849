/** When a job's wait ends. Only a test cluster, which can skip time, ever makes that earlier than its stored time. */
import type { DelayedJob } from './delay-block.ts';

/** The wait between two attempts. */
export interface Backoff {
  readonly sinceMs: number;
  readonly runAtMs: number;
}

export type DueTime = (wait: DelayedJob | Backoff) => number;

/** The due times of each partition. */
export type DueTimes = (topicId: string, partition: number) => DueTime;

export const storedTime: DueTime = ({ runAtMs }) => runAtMs;
