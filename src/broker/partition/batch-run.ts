import { ErrorCode, errorName } from '../../kafka-protocol/error-codes.ts';
import type { WorkBudgets } from '../../std/work-budgets.ts';
import { storedBaseOffset, storedNextOffset, storedSizeBytes } from './log/stored-batch.ts';
import type { PartitionLog } from './partition-log.ts';

/** Whole batches back to back. */
export interface BatchRun {
  readonly base: number;
  /** The offset after the last record, or `to` if compaction left no record before it. */
  readonly next: number;
  readonly bytes: Uint8Array;
}

/** The end of a run, from its first batch that has `offset` or a later one. */
export function restOf({ next, bytes }: BatchRun, offset: number): BatchRun {
  let at = 0;
  while (at < bytes.length && storedNextOffset(bytes, at) <= offset) at += storedSizeBytes(bytes, at);
  return { base: at < bytes.length ? storedBaseOffset(bytes, at) : next, next, bytes: bytes.subarray(at) };
}

/** Reads some batches, from the one containing `from` up to the batch boundary `to`. Undefined if they were deleted. */
export async function readBatchRun(
  log: Pick<PartitionLog, 'read'>,
  from: number,
  to: number,
  budgets: WorkBudgets,
): Promise<BatchRun | undefined> {
  const { errorCode, problem, records } = await log.read(from, budgets.uploadReadBytes, true);
  if (errorCode === ErrorCode.OFFSET_OUT_OF_RANGE) return undefined;
  if (errorCode !== ErrorCode.NONE || records.length === 0) {
    throw new Error(`Cannot read offset ${from}: ${problem ?? errorName(errorCode)}`);
  }
  // Copy, because a view would keep its whole page in memory until it is sent.
  const bytes = Buffer.concat(records);
  let at = 0;
  let next = from;
  while (at < bytes.length && storedBaseOffset(bytes, at) < to) {
    next = storedNextOffset(bytes, at);
    at += storedSizeBytes(bytes, at);
  }
  // Compaction may have removed what was at `from`, or everything up to `to`.
  if (at === 0) return { base: from, next: to, bytes: new Uint8Array(0) };
  if (next < to && 2 * at > budgets.uploadReadBytes) budgets.filled('uploadReadBytes');
  return { base: Math.min(from, storedBaseOffset(bytes, 0)), next, bytes: bytes.subarray(0, at) };
}
