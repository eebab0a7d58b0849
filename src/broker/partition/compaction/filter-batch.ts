/**
 * Filters one batch for compaction. Every replica gets the same bytes, however often it has filtered the batch before.
 *
 * A batch that loses no record is unchanged. Otherwise the surviving records keep their bytes, offsets and timestamps,
 * and the batch ends at the last of them, because some clients wait for the last offset in the header. A compressed
 * batch becomes gzip, which every client reads (uncompressed under rules 1).
 *
 * A copy of a batch that Kafka has compacted can end after its last record. It keeps that end as long as that record,
 * because those offsets may lie beyond the compacted part of the log, where a hole means corruption.
 */
import { Codec, canDecompress, decompress } from '../../../kafka-protocol/compression.ts';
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

/** Compressing this many bytes takes about as long as checking one record. */
const RECORD_WORTH_BYTES = 128;

export type KeepsRecord = (key: Uint8Array, offset: number, isTombstone: boolean) => boolean;

/** Called per record, since a batch may have 100,000. Returns a promise when the caller should yield. */
export type MaybeYield = (records?: number) => Promise<void> | undefined;

/** Returns undefined if no record survives. */
export async function filterBatch(
  bytes: Uint8Array,
  at: number,
  keeps: KeepsRecord,
  rest: MaybeYield,
  rules: CompactionRules,
  onUnreadable?: () => void,
): Promise<Uint8Array | undefined> {
  const batch = RecordBatch.at(bytes, at);
  assert(batch !== undefined, 'A log read must return whole batches');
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
    lastOffsetDelta = cursor.index === batch.recordCount - 1 ? batch.lastOffsetDelta : cursor.offsetDelta;
    maxTimestampDelta = Math.max(maxTimestampDelta, cursor.timestampDelta);
  }
  if (isWhole) return batch.bytes;
  if (kept.length === 0) return undefined;
  const codec = rules === 1 || batch.codec === Codec.none ? Codec.none : Codec.gzip;
  const pause = (sizeBytes: number): ReturnType<MaybeYield> => rest(Math.ceil(sizeBytes / RECORD_WORTH_BYTES));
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

/** Visits a batch's keys in offset order. An unreadable batch is skipped, so it supersedes nothing. */
export async function eachKey(
  bytes: Uint8Array,
  at: number,
  visit: (key: Uint8Array, offset: number) => boolean,
  rest: MaybeYield,
): Promise<boolean> {
  const batch = RecordBatch.at(bytes, at);
  assert(batch !== undefined, 'A log read must return whole batches');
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

export class MissingCodecError extends Error {
  override name = 'MissingCodecError';
}

/** Undefined for a control batch or an unreadable one: a producer may have sent invalid compressed data. */
function openRecords(batch: RecordBatch): RecordCursor | undefined {
  if (batch.isControl) return undefined;
  // Other replicas can read it. Keeping its records here would bring keys back once their tombstones are removed.
  if (!canDecompress(batch.codec))
    throw new MissingCodecError(`Compression codec ${batch.codec} is not available on this machine`);
  try {
    const records = decompress(batch.codec, batch.records, DECOMPRESSED_BYTES_MAX_DEFAULT);
    const open = (): RecordCursor => new RecordCursor(records, batch.recordCount);
    // Uncompressed records were validated when they were produced.
    return batch.codec === Codec.none || hasOrderedOffsets(open(), batch) ? open() : undefined;
  } catch (error) {
    if (error instanceof ProtocolError) return undefined;
    throw error;
  }
}

/** Allows the gaps of an earlier compaction. A producer's batch has one record per offset, so it cannot have any. */
function hasOrderedOffsets(cursor: RecordCursor, { lastOffsetDelta }: RecordBatch): boolean {
  let previous = -1;
  while (cursor.next()) {
    if (cursor.offsetDelta <= previous) return false;
    previous = cursor.offsetDelta;
  }
  return previous <= lastOffsetDelta;
}
