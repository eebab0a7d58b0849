/**
 * Batches that keep the offsets which they had in another cluster. They follow each other without a hole, because a
 * *gap batch* stands for the offsets that have no record.
 */
import { ByteWriter } from './byte-writer.ts';
import { NO_TIMESTAMP, RECORD_BATCH_HEADER_BYTES, type RecordBatch, writeBatchHeader } from './record-batch.ts';

/** A segment can hold that many offsets. */
export const GAP_OFFSETS_MAX = 2 ** 30;
const AFTER_LEADER_EPOCH = 16;
/** The key and value of a commit marker, each after its length. */
const MARKER = Uint8Array.of(8, 0, 0, 0, 1, 12, 0, 0, 0, 0, 0, 0);

/** The same records, without their producer and transaction. */
export function copyOfBatch(batch: RecordBatch): Uint8Array {
  const { baseOffset, codec, isLogAppendTime, lastOffsetDelta, recordCount } = batch;
  const bytes = Buffer.from(batch.bytes);
  const kept = { baseOffset, codec, isLogAppendTime, lastOffsetDelta, recordCount };
  writeBatchHeader(bytes, { ...kept, baseTimestamp: undefined, maxTimestamp: undefined });
  return bytes;
}

export function* gapBatches(from: number, to: number): Generator<Uint8Array> {
  for (let base = from; base < to; base += GAP_OFFSETS_MAX) yield gapBatch(base, Math.min(to - base, GAP_OFFSETS_MAX));
}

/** With any leader epoch, since a stored one has its leader's. */
export function isGapBatch({ baseOffset, lastOffsetDelta, bytes }: RecordBatch): boolean {
  if (lastOffsetDelta >= GAP_OFFSETS_MAX) return false;
  const expected = gapBatch(baseOffset, lastOffsetDelta + 1);
  return Buffer.compare(bytes.subarray(AFTER_LEADER_EPOCH), expected.subarray(AFTER_LEADER_EPOCH)) === 0;
}

/** A marker of no producer, which clients skip. It has the last offset, because some go on after the last record. */
function gapBatch(baseOffset: number, count: number): Uint8Array {
  const lastOffsetDelta = count - 1;
  const writer = new ByteWriter();
  // Attributes and timestamp delta, the offset delta in zigzag form, and at the end the number of headers.
  writer.raw(Uint8Array.of(0, 0));
  writer.uvarint(2 * lastOffsetDelta);
  writer.raw(MARKER);
  writer.int8(0);
  const record = Buffer.concat(writer.finish());
  const bytes = Buffer.concat([new Uint8Array(RECORD_BATCH_HEADER_BYTES), Uint8Array.of(2 * record.length), record]);
  const times = { baseTimestamp: NO_TIMESTAMP, maxTimestamp: NO_TIMESTAMP };
  writeBatchHeader(bytes, { baseOffset, isControl: true, lastOffsetDelta, ...times, recordCount: 1 });
  return bytes;
}
