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

/** `data` is inherited, so that printing or copying a job whose value is not JSON does not throw. */
const WITH_DATA = {
  get data(): unknown {
    const { value } = this as unknown as Job;
    try {
      return Object.defineProperty(this, 'data', { value: JSON.parse(`${value}`), enumerable: true }).data;
    } catch (error) {
      throw new RejectJobError(`The job's value is not JSON: ${messageOf(error)}`, { cause: error });
    }
  },
};

/** The bytes are copied, because a handler may change them and the next attempt may use the same decoded batch. */
export function withRecordFields<Own extends object>(
  own: Own,
  { key, value, headers }: Pick<LogRecord, 'key' | 'value' | 'headers'>,
): Own & RecordFields {
  const named = Array.from(
    Map.groupBy(headers, (header) => header.key),
    ([name, same]) => {
      const values = same.map((header) => Buffer.from(header.value ?? []));
      return [name, values.length === 1 ? values[0] : values];
    },
  );
  const runAtMs = runAtIn(headers);
  return Object.assign(Object.setPrototypeOf(own, WITH_DATA), {
    runAt: runAtMs === undefined || Number.isNaN(runAtMs) ? undefined : new Date(runAtMs),
    key: key && Buffer.from(key),
    value: value && Buffer.from(value),
    priority: priorityIn(headers),
    headers: Object.fromEntries(named),
  });
}

export function originOf(headers: Headers): Pick<Job, 'id' | 'schedule'> {
  const [id, schedule, previous] = [JOB_HEADER.id, JOB_HEADER.schedule, JOB_HEADER.previousTick].map((name) =>
    textIn(headers, name),
  );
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
