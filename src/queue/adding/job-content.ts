/** Validates and copies what jobs and schedules have in common: a value, headers, and how the job is to run. */
import { JOB_HEADER } from '../../kafka-protocol/job-headers.ts';
import { PRIORITIES } from '../../kafka-protocol/job-kinds.ts';
import type { RecordHeader } from '../../kafka-protocol/record-cursor.ts';
import { messageOf } from '../../std/message-of.ts';
import { WORKER_RULES } from '../options.ts';
import type { NewJob, NewSchedule } from '../queue.d.cts';

/** A handler may pass its job's headers on, and these would not be true of the new job. */
const OWN_HEADERS: readonly string[] = Object.values(JOB_HEADER);
const NO_HEADERS: readonly RecordHeader[] = [];
const TAGS = { Object: '[object Object]', Date: '[object Date]', Uint8Array: '[object Uint8Array]' };
/** JSON.stringify turns these into an empty object. */
const EMPTIED = /^\[object (Map|Set|WeakMap|WeakSet|Error|RegExp|Promise|ArrayBuffer)]$/;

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

function rejectLoss(name: string, value: unknown): unknown {
  if (typeof value === 'number' ? Number.isFinite(value) : typeof value !== 'object') return value;
  const lost = typeof value === 'number' ? `${value}` : EMPTIED.exec(Object.prototype.toString.call(value))?.[1];
  if (lost !== undefined) throw new TypeError(`The ${lost}${name && ` in ${name}`} would be lost`);
  return value;
}

export function headersIn({ headers, priority = 'normal', attempts, backoffMs }: JobContent): readonly RecordHeader[] {
  const given = headers === undefined ? NO_HEADERS : headersOf(headers);
  if (priority === 'normal' && attempts === undefined && backoffMs === undefined) return given;
  if (!PRIORITIES.includes(priority)) throw new TypeError("The field priority must be 'high', 'normal' or 'low'");
  for (const [name, value] of [['attempts', attempts] as const, ['backoffMs', backoffMs] as const]) {
    const [expected, accepts] = WORKER_RULES[name];
    if (value !== undefined && !accepts(value)) throw new TypeError(`The field ${name} must be ${expected}`);
  }
  const own = [...given];
  if (priority !== 'normal') own.push({ key: JOB_HEADER.priority, value: Buffer.from(priority) });
  if (attempts !== undefined) own.push({ key: JOB_HEADER.attempts, value: Buffer.from(`${attempts}`) });
  if (backoffMs !== undefined) own.push({ key: JOB_HEADER.backoffMs, value: Buffer.from(`${backoffMs}`) });
  return own;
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
