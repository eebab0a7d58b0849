/**
 * Flotilla's own API for repeating jobs. It goes to the leader of the topic's partition 0, which has the schedules.
 * Kafka closes the connection.
 */
import { defineApi, type RequestOf, type ResponseOf } from './api.ts';
import { array, bool, bytes, int8, int16, int32, int64, string, struct, text } from './schema.ts';

/** `run` adds a job now, and needs feature level 18. */
export const SCHEDULE_ACTION = { list: 0, set: 1, remove: 2, run: 3 } as const;
export const EVERY_MS = { min: 1000, max: 366 * 86_400_000 };

const timing = {
  /** It is 0 with a cron expression. */
  everyMs: int64('0+'),
  cron: string('0+'),
  timeZone: string('0+'),
};

export const schedulesApi = defineApi({
  key: 10_007,
  name: 'Schedules',
  versions: '0',
  flexible: '0+',
  isPrivate: true,
  request: {
    topic: string('0+'),
    action: int8('0+'),
    id: string('0+'),
    /** Only for `set`. */
    definition: struct('0+', {
      ...timing,
      value: bytes('0+', { nullable: '0+' }),
      headers: array('0+', { key: string('0+'), value: bytes('0+', { nullable: '0+' }) }),
    }),
    /** Only for `run`, which adds no job unless this is still the schedule's. So a repeated request adds no second. */
    lastOffset: int64('0+', { tag: 0, default: -1 }),
  },
  response: {
    throttleTimeMs: int32('0+', { default: 0 }),
    errorCode: int16('0+'),
    errorMessage: text('0+', { nullable: '0+', default: null }),
    /** All of them, or the one that was set. */
    schedules: array('0+', {
      id: string('0+'),
      ...timing,
      /** It is -1 if no tick is left. */
      nextMs: int64('0+'),
      /** The offset of its latest job, or -1. */
      lastOffset: int64('0+'),
      /** That job has not started, so ticks add no further one. */
      isWaiting: bool('0+'),
      /** The tick of that job. It is -1 without one, and below feature level 18. */
      lastTickMs: int64('0+', { tag: 0, default: -1 }),
      priority: string('0+', { tag: 1, default: 'normal' }),
    }),
  },
});

export type SchedulesRequest = RequestOf<typeof schedulesApi>;
export type SchedulesResponse = ResponseOf<typeof schedulesApi>;
