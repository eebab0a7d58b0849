/**
 * What compaction leaves of one batch: the same bytes on every replica, from whichever state it starts.
 *
 * A batch that loses nothing stays as it is. In any other one, the records that stay keep their bytes, offsets and times. It ends with its last record, because some clients look for every offset up to
 * the end that a batch names. If it was compressed, it becomes gzip, which every client reads, or uncompressed under the first rules.
 */
import { Codec, decompress } from '../../../kafka-protocol/compression.ts';
import { ProtocolError } from '../../../kafka-protocol/protocol-error.ts';
import {
  boundedTime,
  RECORD_BATCH_HEADER_BYTES,
  RecordBatch,
  writeBatchHeader,
} from '../../../kafka-protocol/record-batch.ts';
import { RecordCursor } from '../../../kafka-protocol/record-cursor.ts';
import { DECOMPRESSED_BYTES_MAX_DEFAULT } from '../../../kafka-protocol/records.ts';
import { assert } from '../../../std/assert.ts';
import type { CompactionRules } from './compaction-state.ts';
import { repeatableGzip } from './repeatable-gzip.ts';

/** Compressing so many bytes takes about as long as looking at one record. */
const RECORD_WORTH_BYTES = 128;

/** Whether a record with a key stays. */
export type KeepsRecord = (key: Uint8Array, offset: number, isTombstone: boolean) => boolean;

/** Called for each record, as one batch may have a hundred thousand. Gives a promise when others are to have a turn. */
export type Rest = (records?: number) => Promise<void> | undefined;

/** A batch at `at` of `bytes`. Undefined: nothing of it stays. */
export async function filterBatch(
  bytes: Uint8Array,
  at: number,
  keeps: KeepsRecord,
  rest: Rest,
  rules: CompactionRules,
  onUnreadable?: () => void,
): Promise<Uint8Array | undefined> {
  const batch = RecordBatch.at(bytes, at);
  assert(batch !== undefined, 'A read of the log gives whole batches');
  const cursor = openRecords(batch);
  if (cursor === undefined) {
    if (!batch.isControl) onUnreadable?.();
    return batch.bytes;
  }
  const kept: Uint8Array[] = [];
  let lastOffsetDelta = 0;
  let maxTimestampDelta = Number.NEGATIVE_INFINITY;
  let isWhole = true;
  const { baseOffset, leaderEpoch, isLogAppendTime, isTransactional, baseTimestamp } = batch;
  while (cursor.next()) {
    const resting = rest();
    if (resting !== undefined) await resting;
    const { key } = cursor;
    if (key !== null && !keeps(key, baseOffset + cursor.offsetDelta, !cursor.hasValue)) {
      isWhole = false;
      continue;
    }
    kept.push(cursor.bytes);
    lastOffsetDelta = cursor.offsetDelta;
    maxTimestampDelta = Math.max(maxTimestampDelta, cursor.timestampDelta);
  }
  if (isWhole) return batch.bytes;
  if (kept.length === 0) return undefined;
  const codec = rules === 1 || batch.codec === Codec.none ? Codec.none : Codec.gzip;
  const pause = (sizeBytes: number): ReturnType<Rest> => rest(Math.ceil(sizeBytes / RECORD_WORTH_BYTES));
  const records = codec === Codec.none ? kept : [await repeatableGzip(Buffer.concat(kept), pause)];
  const filtered = Buffer.concat([batch.bytes.subarray(0, RECORD_BATCH_HEADER_BYTES), ...records]);
  const { producerId, producerEpoch, baseSequence } = batch;
  writeBatchHeader(filtered, {
    baseOffset,
    leaderEpoch,
    codec,
    isLogAppendTime,
    isTransactional,
    lastOffsetDelta,
    baseTimestamp: undefined,
    maxTimestamp: boundedTime(
      isLogAppendTime ? batch.maxTimestamp : Math.min(batch.maxTimestamp, baseTimestamp + maxTimestampDelta),
    ),
    producerId,
    producerEpoch,
    baseSequence,
    recordCount: kept.length,
  });
  return filtered;
}

/** Calls back with each key of a batch, in the order of offsets. Nothing of a batch that can not be read covers anything. */
export async function eachKey(
  bytes: Uint8Array,
  at: number,
  visit: (key: Uint8Array, offset: number) => boolean,
  rest: Rest,
): Promise<boolean> {
  const batch = RecordBatch.at(bytes, at);
  assert(batch !== undefined, 'A read of the log gives whole batches');
  const cursor = openRecords(batch);
  if (cursor === undefined) return true;
  const { baseOffset } = batch;
  while (cursor.next()) {
    const resting = rest();
    if (resting !== undefined) await resting;
    const { key, offsetDelta } = cursor;
    if (key !== null && !visit(key, baseOffset + offsetDelta)) return false;
  }
  return true;
}

/** Undefined for a batch that has no records of producers, or none that can be read: producers may have stored what nobody can decompress. */
function openRecords(batch: RecordBatch): RecordCursor | undefined {
  if (batch.isControl) return undefined;
  try {
    const records = decompress(batch.codec, batch.records, DECOMPRESSED_BYTES_MAX_DEFAULT);
    const open = (): RecordCursor => new RecordCursor(records, batch.recordCount);
    // What was written without compression was walked before it was taken.
    return batch.codec === Codec.none || hasOrderedOffsets(open(), batch) ? open() : undefined;
  } catch (error) {
    if (error instanceof ProtocolError) return undefined;
    throw error;
  }
}

/** A batch that was compacted before has gaps. One from a producer has as many records as offsets, so it cannot have any. */
function hasOrderedOffsets(cursor: RecordCursor, { lastOffsetDelta }: RecordBatch): boolean {
  let previous = -1;
  while (cursor.next()) {
    if (cursor.offsetDelta <= previous) return false;
    previous = cursor.offsetDelta;
  }
  return previous === lastOffsetDelta;
}
