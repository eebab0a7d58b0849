/** What a job's record says, as a handler and `get` see it. */
import { JOB_HEADER } from '../kafka-protocol/job-headers.ts';
import { priorityIn } from '../kafka-protocol/job-kinds.ts';
import type { LogRecord } from '../kafka-protocol/records.ts';
import { runAtIn } from '../kafka-protocol/run-at-header.ts';
import { messageOf } from '../std/message-of.ts';
import { RejectJobError } from './job-errors.ts';
import type { Job, TypedJob } from './queue.d.cts';

type Headers = LogRecord['headers'];
type RecordFields = Pick<TypedJob<unknown>, 'runAt' | 'key' | 'value' | 'data' | 'priority' | 'headers'>;

/** The prototype of jobs. `data` is inherited, so that printing or copying a job whose value is not JSON does not throw. */
export const WITH_DATA = {
  get data(): unknown {
    const { value } = this as unknown as Job;
    try {
      return Object.defineProperty(this, 'data', { value: JSON.parse(`${value}`), enumerable: true }).data;
    } catch (error) {
      throw new RejectJobError(`The job's value is not JSON: ${messageOf(error)}`, { cause: error });
    }
  },
};

/** `own` inherits from {@link WITH_DATA}. The bytes are copied, because a handler may change them and the next attempt may use the same decoded batch. */
export function withRecordFields<Own extends { readonly __proto__: typeof WITH_DATA }>(
  own: Own,
  { key, value, headers }: Pick<LogRecord, 'key' | 'value' | 'headers'>,
): Own & RecordFields {
  const runAtMs = runAtIn(headers);
  const job = own as Own & { -readonly [Name in keyof RecordFields]: RecordFields[Name] };
  job.runAt = runAtMs === undefined || Number.isNaN(runAtMs) ? undefined : new Date(runAtMs);
  job.key = key && Buffer.from(key);
  job.value = value && Buffer.from(value);
  job.priority = priorityIn(headers);
  job.headers = byName(headers);
  return job;
}

function byName(headers: Headers): Job['headers'] {
  const named = new Map<string, Buffer | Buffer[]>();
  for (const { key, value } of headers) {
    const bytes = Buffer.from(value ?? []);
    const earlier = named.get(key);
    if (Array.isArray(earlier)) earlier.push(bytes);
    else named.set(key, earlier === undefined ? bytes : [earlier, bytes]);
  }
  return named.size === 0 ? {} : Object.fromEntries(named);
}

export function originOf(headers: Headers): Pick<Job, 'id' | 'schedule'> {
  const id = textIn(headers, JOB_HEADER.id);
  const schedule = textIn(headers, JOB_HEADER.schedule);
  const previous = textIn(headers, JOB_HEADER.previousTick);
  return {
    ...(id !== undefined && { id }),
    ...(schedule !== undefined && {
      schedule: {
        id: schedule,
        tickAt: new Date(Number(textIn(headers, JOB_HEADER.tick))),
        previousTickAt: previous === undefined ? undefined : new Date(Number(previous)),
      },
    }),
  };
}

export function textIn(headers: Headers, name: string): string | undefined {
  const value = headers.findLast(({ key }) => key === name)?.value;
  return value ? Buffer.from(value).toString() : undefined;
}
