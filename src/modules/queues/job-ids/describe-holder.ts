/** Tells the state and the record of the job that has an id. */
import type { Partition } from '../../../broker/partition/partition.ts';
import { scanRecords } from '../../../broker/partition/scan-records.ts';
import { spanOf } from '../../../broker/partition/shares/offset-ranges.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import type { FoundState, JobIdsResponse } from '../../../kafka-protocol/job-ids-api.ts';
import { type JobStatus, statusOf } from '../jobs/job-status.ts';
import type { LedShares } from '../led-shares.ts';
import { copyOfRecord } from '../unpacked-batch.ts';

/** A job only moves on in this order, apart from its attempts. */
const PROGRESS: readonly FoundState[] = ['scheduled', 'waiting', 'retrying', 'running', 'finished'];
const READ = { maxBytes: 1, isolation: 'uncommitted' } as const;

export interface HolderServices {
  readonly shares: LedShares;
}

type Status = Pick<JobStatus, 'attempts' | 'nextMs'> & { readonly state: FoundState };

/** Undefined if the request must be repeated. */
export async function describeHolder(
  { shares }: HolderServices,
  log: Partition,
  { offset, runAtMs }: { readonly offset: number; readonly runAtMs: number | undefined },
  groupId: string,
): Promise<JobIdsResponse | undefined> {
  const groupIds = [...log.shares].flatMap(([id, { skippedTo }]) =>
    groupId === id || (groupId === '' && offset >= skippedTo) ? [id] : [],
  );
  const statuses: Status[] = [];
  for (const id of groupIds) {
    const share = shares.find(log, id);
    if (share === undefined) return undefined;
    statuses.push(foundStatus(statusOf(share, offset, runAtMs)));
  }
  const rank = ({ state }: Status): number => PROGRESS.indexOf(state);
  const { nextMs = -1, ...status } =
    statuses.sort((some, other) => rank(other) - rank(some))[0] ?? unstartedStatus(shares, log, offset, runAtMs);
  let batch: Uint8Array | null = null;
  const scanned = await scanRecords(log, spanOf(offset), READ, (_, record, whole) => {
    if (record !== undefined) batch = copyOfRecord(whole, record).bytes;
    return true;
  });
  if (typeof scanned === 'string' && offset >= log.logStartOffset)
    return { errorCode: ErrorCode.KAFKA_STORAGE_ERROR, errorMessage: `Offset ${offset} cannot be read: ${scanned}` };
  const [predecessor = -1] = log.jobs.progress.predecessorsOf(offset);
  const isCancelled = log.jobs.cancelled.outcomeAt(offset) !== undefined;
  return { offset, ...status, nextMs: Math.ceil(nextMs), predecessor, isCancelled, batch };
}

function foundStatus({ state, attempts, nextMs }: JobStatus): Status {
  const found = PROGRESS.find((each) => each === state) ?? 'finished';
  return found === 'finished' ? { state: found, attempts: -1 } : { state: found, attempts, ...(nextMs && { nextMs }) };
}

function unstartedStatus(shares: LedShares, log: Partition, offset: number, runAtMs: number | undefined): Status {
  if (offset < log.logStartOffset) return { state: 'finished', attempts: -1 };
  const nextMs = shares.dueMsIfAhead(log, offset, runAtMs);
  return nextMs === undefined ? { state: 'waiting', attempts: 0 } : { state: 'scheduled', attempts: 0, nextMs };
}
