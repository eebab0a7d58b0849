/** Validates and copies what jobs and schedules have in common: a value, headers, and how the job is to run. */
import { JOB_HEADER } from '../../kafka-protocol/job-headers.ts';
import { PRIORITIES } from '../../kafka-protocol/job-kinds.ts';
import type { RecordHeader } from '../../kafka-protocol/record-cursor.ts';
import { messageOf } from '../../std/message-of.ts';
import { WORKER_RULES } from '../options.ts';
import type { NewJob, NewSchedule } from '../queue.d.cts';

/** A handler may pass its job's headers on, and these would not be true of the new job. */
const OWN_HEADERS: readonly string[] = [JOB_HEADER.id, JOB_HEADER.schedule, JOB_HEADER.tick, JOB_HEADER.previousTick];
const HEADER_FIELDS = [
  ['priority', ["'high', 'normal' or 'low'", (value: unknown) => PRIORITIES.some((each) => each === value)]],
  ['attempts', WORKER_RULES.attempts],
  ['backoffMs', WORKER_RULES.backoffMs],
] as const;
const NO_HEADERS: readonly RecordHeader[] = [];
const TAGS = { Object: '[object Object]', Date: '[object Date]', Uint8Array: '[object Uint8Array]' };

export const CONTENT_FIELDS = ['value', 'data', 'headers', 'priority', 'attempts', 'backoffMs'] as const;
export type JobContent = Pick<NewSchedule, (typeof CONTENT_FIELDS)[number]>;

export function valueIn({ value, data }: JobContent): Uint8Array | null {
  if (data === undefined) return copyOf(value, 'field value', ' The field data takes any JSON value');
  if (value !== undefined) throw new TypeError('A job can have value or data, but not both');
  try {
    return Buffer.from(JSON.stringify(data, rejectLoss));
  } catch (error) {
    throw new TypeError(`The field data cannot be stored as JSON: ${messageOf(error)}`, { cause: error });
  }
}

/** `value` is the result of `toJSON`, if the original has that method. */
function rejectLoss(this: Record<string, unknown>, name: string, value: unknown): unknown {
  const lost = lossOf(this[name], value);
  if (lost !== undefined) throw new TypeError(`The ${lost}${name && ` in ${name}`} would be lost`);
  return value;
}

function lossOf(original: unknown, value: unknown): string | undefined {
  if (typeof value === 'number') return Number.isFinite(value) ? undefined : `${value}`;
  if (value === null) return isA('Date', original) ? 'invalid Date' : undefined;
  if (typeof value !== 'object' || Array.isArray(value) || isA('Object', value)) return undefined;
  // A Map, a Blob and their like keep their content where JSON does not look.
  const kind = Object.prototype.toString.call(value).slice('[object '.length, -1);
  return kind === 'Error' || Object.keys(value).length === 0 ? kind : undefined;
}

/** A field replaces its header, so the headers of a found job can be passed on. */
export function headersIn(content: JobContent): readonly RecordHeader[] {
  let headers = content.headers === undefined ? NO_HEADERS : headersOf(content.headers);
  for (const [name, [expected, accepts]] of HEADER_FIELDS) {
    const value = content[name];
    if (value === undefined) continue;
    if (!accepts(value)) throw new TypeError(`The field ${name} must be ${expected}`);
    const others = headers.filter(({ key }) => key !== JOB_HEADER[name]);
    headers = value === 'normal' ? others : [...others, { key: JOB_HEADER[name], value: Buffer.from(`${value}`) }];
  }
  return headers;
}

function headersOf(headers: NonNullable<NewJob['headers']>): RecordHeader[] {
  if (!isA('Object', headers)) throw new TypeError("The field headers must be an object, such as { name: 'text' }");
  return Object.entries(headers).flatMap(([key, values = []]) =>
    OWN_HEADERS.includes(key) ? [] : [values].flat().map((value) => ({ key, value: copyOf(value, `header ${key}`) })),
  );
}

export function copyOf(
  data: unknown,
  subject: string,
  advice = ' JSON.stringify() converts other values',
): Uint8Array | null {
  if (data === null) return null;
  if (typeof data === 'string') return Buffer.from(data);
  if (isA('Uint8Array', data)) return Buffer.from(data as Uint8Array);
  throw new TypeError(`The ${subject} must be a string, a Buffer or null.${advice}`);
}

/** Unlike `instanceof`, this also works in jest's sandbox and under fake timers. */
export function isA(type: keyof typeof TAGS, value: unknown): boolean {
  return Object.prototype.toString.call(value) === TAGS[type];
}
