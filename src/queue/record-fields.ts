/** What a job's record says, as a handler and `get` see it. */
import { type Priority, priorityIn } from '../kafka-protocol/job-kinds.ts';
import type { LogRecord } from '../kafka-protocol/records.ts';
import { runAtIn } from '../kafka-protocol/run-at-header.ts';
import { messageOf } from '../std/message-of.ts';
import { RejectJobError } from './job-errors.ts';
import type { Job, TypedJob } from './queue.d.cts';

type Headers = LogRecord['headers'];

export class RecordFields
  implements Pick<TypedJob<unknown>, 'runAt' | 'key' | 'value' | 'data' | 'priority' | 'headers'>
{
  readonly runAt: Date | undefined;
  readonly key: Buffer | null;
  readonly value: Buffer | null;
  readonly priority: Priority;
  readonly headers: Job['headers'];

  /** The bytes are copied, because a handler may change them and the next attempt may use the same decoded batch. */
  constructor({ key, value, headers }: Pick<LogRecord, 'key' | 'value' | 'headers'>) {
    const runAtMs = runAtIn(headers);
    this.runAt = runAtMs === undefined || Number.isNaN(runAtMs) ? undefined : new Date(runAtMs);
    this.key = key && Buffer.from(key);
    this.value = value && Buffer.from(value);
    this.priority = priorityIn(headers);
    this.headers = headers.length === 0 ? {} : byName(headers);
  }

  /** It is inherited, so that printing or copying a job whose value is not JSON does not throw. */
  get data(): unknown {
    try {
      return Object.defineProperty(this, 'data', { value: JSON.parse(`${this.value}`), enumerable: true }).data;
    } catch (error) {
      throw new RejectJobError(`The job's value is not JSON: ${messageOf(error)}`, { cause: error });
    }
  }
}

function byName(headers: Headers): Job['headers'] {
  const named = new Map<string, Buffer | Buffer[]>();
  for (const { key, value } of headers) {
    const bytes = Buffer.from(value ?? []);
    const earlier = named.get(key);
    if (Array.isArray(earlier)) earlier.push(bytes);
    else named.set(key, earlier === undefined ? bytes : [earlier, bytes]);
  }
  return Object.fromEntries(named);
}

export function textIn(headers: Headers, name: string): string | undefined {
  const value = headers.findLast(({ key }) => key === name)?.value;
  return value ? Buffer.from(value).toString() : undefined;
}
