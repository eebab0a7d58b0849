/** Describes a partition's jobs, in the order of their offsets. */
import type { OffsetRanges } from '../../../broker/partition/shares/offset-ranges.ts';
import type { ResponseOf } from '../../../kafka-protocol/api.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { JOB_HEADER } from '../../../kafka-protocol/job-headers.ts';
import {
  filtersByContent,
  filtersByTime,
  JOB_EXCERPT_BYTES,
  type jobsApi,
  type ListedState,
  type ListFilter,
} from '../../../kafka-protocol/jobs-api.ts';
import type { RecordCursor } from '../../../kafka-protocol/record-cursor.ts';
import type { OffsetRange } from '../../../std/offset-range.ts';
import { endOffsetOf } from '../new-jobs.ts';
import { timeOf } from '../scheduler/job-reader.ts';
import type { SharePartition } from '../share-partition.ts';
import { dueMsIfAhead, isRetrying, statusOf } from './job-status.ts';
import { type Missing, RequestReader } from './read-records.ts';

type Response = ResponseOf<typeof jobsApi>;
type DescribedJob = NonNullable<Response['jobs']>[number];

const ID_HEADER = Buffer.from(JOB_HEADER.id);
/** The most running or retrying jobs that one request compares with a key or an id. */
const COMPARED_MAX = 10_000;

interface Excerpt {
  readonly runAtMs: number | undefined;
  readonly content: Pick<DescribedJob, 'id' | 'key' | 'value'>;
}

export interface Page {
  readonly offset: number;
  readonly limit: number;
  /** Whether the client may read the topic. A reason can quote its record. */
  readonly showsContent: boolean;
}

export async function describeJob(share: SharePartition, { offset, showsContent }: Page): Promise<Response> {
  const { log, state } = share.host;
  if (offset >= log.highWatermark) return { jobs: [] };
  const [record] = await new RequestReader(share.host).each([offset], excerptOf);
  // Only its time tells whether a block still has the job.
  if (record === 'unreadable' && state.blocks.at(offset) !== undefined && !state.unfinished.at(offset))
    return unreadable(offset);
  return { jobs: [described(share, offset, record!, showsContent)] };
}

export async function listJobs(
  share: SharePartition,
  state: ListedState,
  page: Page,
  filter: ListFilter,
): Promise<Response> {
  const listed = await (state === 'scheduled'
    ? listScheduled(share, page, filter)
    : listStarted(share, state, page, filter));
  return { ...listed, isFiltered: filtersByContent(filter) || filtersByTime(filter) };
}

async function listStarted(
  share: SharePartition,
  state: 'running' | 'retrying',
  page: Page,
  filter: ListFilter,
): Promise<Response> {
  const ranges =
    state === 'running' ? share.locks.all : share.host.state.unfinished.all.filter(({ value }) => isRetrying(value));
  const isFiltered = filtersByContent(filter);
  const count = isFiltered ? COMPARED_MAX : page.limit;
  // One more tells where the next page starts.
  const offsets = firstOffsets(ranges, page.offset, count + 1);
  const wanted = offsets.slice(0, count);
  const records = page.showsContent
    ? await new RequestReader(share.host).each(wanted, (record) =>
        hasContent(record, filter) ? excerptOf(record) : undefined,
      )
    : wanted.map((): Missing => 'unreadable');
  const jobs: DescribedJob[] = [];
  for (const [at, record] of records.entries()) {
    const offset = wanted[at]!;
    if (jobs.length >= page.limit) return { jobs, nextOffset: offset };
    // It may be the job that is sought.
    if (isFiltered && record === 'unreadable') return unreadable(offset);
    if (record === undefined || (isFiltered && record === 'gone')) continue;
    const job = described(share, offset, record, page.showsContent);
    if (job.state === state) jobs.push(job);
  }
  return { jobs, nextOffset: offsets[records.length] ?? -1 };
}

/** No index has these jobs, so this reads the parts of the log that can have one. */
async function listScheduled(share: SharePartition, page: Page, filter: ListFilter): Promise<Response> {
  const reader = new RequestReader(share.host);
  const jobs: DescribedJob[] = [];
  let range = share.scheduler?.mode.hasDelays ? owedFrom(share, page.offset) : undefined;
  while (range !== undefined && jobs.length < page.limit && reader.hasBudget) {
    const scanned = await reader.scan(range, (offset, record) => {
      if (jobs.length >= page.limit) return false;
      if (record === undefined) return true;
      const dueMs = dueMsIfAhead(share, offset, timeOf(record));
      if (dueMs === undefined || !isDueWithin(dueMs, filter) || !hasContent(record, filter)) return true;
      const job = described(share, offset, excerptOf(record), page.showsContent);
      if (job.state === 'scheduled') jobs.push(job);
      return true;
    });
    if (typeof scanned === 'string' && range.from >= share.host.log.logStartOffset) return unreadable(range.from);
    range = owedFrom(share, typeof scanned === 'string' ? range.from : scanned.to);
  }
  return { jobs, nextOffset: range?.from ?? -1 };
}

function isDueWithin(dueMs: number, { dueFromMs, dueUntilMs }: ListFilter): boolean {
  return dueMs >= dueFromMs && (dueUntilMs < 0 || dueMs < dueUntilMs);
}

function hasContent(record: RecordCursor, { key, id }: ListFilter): boolean {
  const equals = (wanted: Uint8Array, found: Uint8Array | null): boolean =>
    found !== null && Buffer.compare(wanted, found) === 0;
  return (key === null || equals(key, record.key)) && (id === null || equals(id, idOf(record)));
}

/** The rest of the log, from the next offset on that may be unfinished. */
function owedFrom({ host }: SharePartition, offset: number): OffsetRange | undefined {
  const { state, log } = host;
  const least = Math.max(offset, log.logStartOffset);
  const firstIn = (offsets: Pick<OffsetRanges<unknown>, 'firstFrom'>): number =>
    offsets.firstFrom(least)?.from ?? Number.POSITIVE_INFINITY;
  const from = Math.min(firstIn(state.unfinished), firstIn(state.blocks), Math.max(least, state.nextOffset));
  return from < endOffsetOf(host) ? { from, to: endOffsetOf(host) } : undefined;
}

function firstOffsets(ranges: readonly OffsetRange[], least: number, count: number): number[] {
  const offsets: number[] = [];
  for (const { from, to } of ranges)
    for (let offset = Math.max(from, least); offset < to && offsets.length < count; offset++) offsets.push(offset);
  return offsets;
}

function described(
  share: SharePartition,
  offset: number,
  record: Excerpt | Missing,
  showsContent: boolean,
): DescribedJob {
  const { runAtMs, content } = typeof record === 'string' ? { runAtMs: undefined, content: undefined } : record;
  const { reason, sinceMs = -1, nextMs = -1, ...status } = statusOf(share, offset, runAtMs);
  const mark = share.host.state.marks.at(offset);
  return {
    offset,
    ...status,
    sinceMs: Math.floor(sinceMs),
    nextMs: Math.ceil(nextMs),
    rounds: mark?.rounds ?? 0,
    how: mark?.how ?? null,
    ...(showsContent && { reason: reason || null, hasRecord: content !== undefined, ...content }),
  };
}

function excerptOf(record: RecordCursor): Excerpt {
  const cut = (bytes: Uint8Array | null): Uint8Array | null =>
    bytes && Buffer.from(bytes.subarray(0, JOB_EXCERPT_BYTES));
  return {
    runAtMs: timeOf(record),
    content: { id: cut(idOf(record)), key: cut(record.key), value: cut(record.value) },
  };
}

function idOf(record: RecordCursor): Uint8Array | null {
  let id: Uint8Array | null = null;
  record.eachHeader((bytes, keyStart, keyEnd, valueStart, valueEnd) => {
    if (valueEnd >= 0 && ID_HEADER.compare(bytes, keyStart, keyEnd) === 0) id = bytes.subarray(valueStart, valueEnd);
  });
  return id;
}

function unreadable(offset: number): Response {
  return { errorCode: ErrorCode.KAFKA_STORAGE_ERROR, errorMessage: `Offset ${offset} cannot be read now` };
}
