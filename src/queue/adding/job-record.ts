/** Validates the jobs that a caller adds, and copies them into records. */

import { type OutgoingRecord, sizeOf } from '../../client/outgoing-record.ts';
import { JOB_HEADER } from '../../kafka-protocol/job-headers.ts';
import { priorityIn } from '../../kafka-protocol/job-kinds.ts';
import type { RecordHeader } from '../../kafka-protocol/record-cursor.ts';
import { RUN_AT_HEADER, runAtHeader, runAtIn, runAtProblem } from '../../kafka-protocol/run-at-header.ts';
import { BATCH_BYTES_MAX } from '../../std/size-limits.ts';
import type { NewJob } from '../queue.d.cts';
import { unknownName } from '../unknown-name.ts';
import { CONTENT_FIELDS, copyOf, headersIn, isA, valueIn } from './job-content.ts';
import { type JobId, jobIdOf } from './job-id.ts';

const FIELDS: readonly string[] = [
  ...CONTENT_FIELDS,
  ...(['key', 'delayMs', 'runAt', 'id', 'idWindowMs', 'replace'] satisfies (keyof NewJob)[]),
];
const RUN_AT_MS_MAX = 10 ** 13 - 1;

export interface JobRecord extends OutgoingRecord {
  /** Undefined if the job is due by the caller's clock. It then needs no topic with delays. */
  readonly runAtMs: number | undefined;
  readonly claim: JobId | undefined;
  readonly hasPriority: boolean;
}

export function hasId({ claim }: JobRecord): boolean {
  return claim !== undefined;
}

export function isDelayed({ runAtMs }: JobRecord): boolean {
  return runAtMs !== undefined;
}

export interface AddTime {
  readonly wallMs: number;
  /** The time at which a `delayMs` starts. It is the wall clock, but stands still after a small step back. */
  readonly steadyMs: number;
}

export function recordsOf(jobs: NewJob | readonly NewJob[], time: AddTime): JobRecord[] {
  if (!Array.isArray(jobs)) return [recordOf(jobs as NewJob, time)];
  return Array.from(jobs, (job, index) => {
    try {
      return recordOf(job, time);
    } catch (error) {
      throw new TypeError(`The job at index ${index} is invalid. ${(error as Error).message}`);
    }
  });
}

function recordOf(job: NewJob, time: AddTime): JobRecord {
  if (!isA('Object', job)) throw new TypeError("A job must be an object, such as { value: 'text' }");
  // With a misspelled delay, the job would run at once.
  for (const name in job)
    if (!FIELDS.includes(name)) throw unknownName('field', name, `A job has ${FIELDS.join(', ')}`);
  let headers = headersIn(job);
  const dueMs = dueMsOf(job, headers, time);
  const runAtMs = dueMs !== undefined && dueMs > time.wallMs ? dueMs : undefined;
  if ((runAtMs ?? 0) > RUN_AT_MS_MAX)
    throw new TypeError('The fields delayMs and runAt must give a time before the year 2286');
  if (headers.length > 0) headers = headers.filter(({ key }) => key !== RUN_AT_HEADER);
  // A past time is stored too: the handler may need it, and the caller's clock may be fast.
  if (dueMs !== undefined) headers = [...headers, runAtHeader(dueMs)];
  const key = copyOf(job.key ?? null, 'field key');
  const claim = jobIdOf(job, key, dueMs && Math.max(0, dueMs));
  if (claim !== undefined) headers = [...headers, { key: JOB_HEADER.id, value: claim.bytes }];
  const hasPriority = priorityIn(headers) !== 'normal';
  if (job.replace && job.value === undefined && !('data' in job))
    throw new TypeError('A replacement needs the whole job, with its data or value. queue.get() has the earlier one');
  const record = { timestamp: time.wallMs, key, value: valueIn(job), headers, runAtMs, claim, hasPriority };
  if (sizeOf(record) > BATCH_BYTES_MAX) throw new TypeError(`A job must have less than ${BATCH_BYTES_MAX} bytes`);
  return record;
}

function dueMsOf(
  { delayMs, runAt }: NewJob,
  headers: readonly RecordHeader[],
  { steadyMs }: AddTime,
): number | undefined {
  if (delayMs !== undefined) {
    if (runAt !== undefined) throw new TypeError('A job can have delayMs or runAt, but not both');
    if (!Number.isFinite(delayMs)) throw new TypeError('The field delayMs must be a finite number');
    return delayMs > 0 ? steadyMs + Math.ceil(delayMs) : undefined;
  }
  if (runAt !== undefined) {
    if (!isA('Date', runAt) || Number.isNaN(+runAt)) throw new TypeError('The field runAt must be a valid Date');
    return +runAt;
  }
  const runAtMs = runAtIn(headers);
  const problem = runAtProblem(runAtMs, RUN_AT_MS_MAX);
  if (problem !== undefined) throw new TypeError(problem);
  return runAtMs;
}
