import { decompress } from '../../../kafka-protocol/compression.ts';
import type { RecordBatch } from '../../../kafka-protocol/record-batch.ts';
import { RecordCursor } from '../../../kafka-protocol/record-cursor.ts';
import { DECOMPRESSED_BYTES_MAX_DEFAULT } from '../../../kafka-protocol/records.ts';

/** Counts the offsets from `from` to the batch's end that get no row: control records and compaction gaps. */
export function offsetsWithoutRecords(batch: RecordBatch, from: number): number {
  const { baseOffset, lastOffset, recordCount } = batch;
  const offsets = lastOffset + 1 - from;
  if (batch.isControl) return offsets;
  if (from <= baseOffset) return offsets - recordCount;
  if (recordCount === lastOffset + 1 - baseOffset) return 0;
  // Compaction has read this batch, so it is readable.
  const cursor = new RecordCursor(decompress(batch.codec, batch.records, DECOMPRESSED_BYTES_MAX_DEFAULT), recordCount);
  let records = 0;
  while (cursor.next()) if (baseOffset + cursor.offsetDelta >= from) records++;
  return offsets - records;
}
