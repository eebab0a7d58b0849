/**
 * Some old clients give a used sequence to new records, so apply takes these for a retry. The leader therefore compares
 * their duplicates with the log before it acknowledges them.
 */
import { isDeepStrictEqual } from 'node:util';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { RecordBatch } from '../../kafka-protocol/record-batch.ts';
import { readRecords } from '../../kafka-protocol/records.ts';
import type { PartitionLog, ProduceOptions, ProduceResult } from './partition-log.ts';

const PRODUCE_VERSION_MAX = 7;
/** The comparison runs in the event loop. Larger batches match only if their bytes do. */
const DECOMPRESSED_BYTES_MAX = 4 * 2 ** 20;

/** A digest has done the comparison already. Java's client, which never reuses a sequence, writes a leader epoch of -1. */
export function needsConfirmation(batch: RecordBatch, { apiVersion, content }: ProduceOptions): boolean {
  return apiVersion <= PRODUCE_VERSION_MAX && content === undefined && batch.leaderEpoch === 0;
}

/** Never rejects. Records that retention or compaction has removed count as equal. */
export async function confirmDuplicate(
  log: Pick<PartitionLog, 'read'>,
  batch: RecordBatch,
  result: ProduceResult,
): Promise<ProduceResult> {
  const failure = (errorCode: ErrorCode, errorMessage: string): ProduceResult => ({
    ...result,
    errorCode,
    errorMessage,
    baseOffset: -1,
    logAppendTimeMs: -1,
  });
  const read = await Promise.resolve(log.read(result.baseOffset, 1, true)).catch(() => undefined);
  if (read !== undefined && result.baseOffset < read.logStartOffset) return result;
  if (read?.errorCode !== ErrorCode.NONE)
    return failure(ErrorCode.REQUEST_TIMED_OUT, 'The batch may be a duplicate, but its original cannot be read');
  const original = RecordBatch.unchecked(Buffer.concat(read.records));
  if (original?.baseOffset !== result.baseOffset || hasRecordsOf(batch, original)) return result;
  return failure(ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER, 'The sequence was used for other records');
}

/** A retry can have other timestamps. */
function hasRecordsOf(batch: RecordBatch, original: RecordBatch): boolean {
  if (Buffer.compare(batch.records, original.records) === 0) return true;
  try {
    const sent = contentsOf(batch);
    return [...contentsOf(original)].every(([index, content]) => isDeepStrictEqual(content, sent.get(index)));
  } catch {
    return false;
  }
}

function contentsOf(batch: RecordBatch): Map<number, unknown> {
  const bytes = (view: Uint8Array | null): Buffer | null => view && Buffer.from(view);
  return new Map(
    readRecords(batch, DECOMPRESSED_BYTES_MAX).map(({ offset, key, value, headers }) => [
      offset - batch.baseOffset,
      [bytes(key), bytes(value), headers.map((header) => [header.key, bytes(header.value)])],
    ]),
  );
}
