import { Codec, decompress } from '../../src/kafka-protocol/compression.ts';
import { RecordBatch, withRecords } from '../../src/kafka-protocol/record-batch.ts';
import { BATCH_BYTES_MAX } from '../../src/std/size-limits.ts';

/** Identifies the header and the records of the batch at `at`, whatever its codec. */
export function uncompressedCrc(bytes: Uint8Array, at = 0): number {
  const batch = RecordBatch.at(bytes, at)!;
  if (batch.codec === Codec.none) return batch.crc;
  return RecordBatch.at(withRecords(batch, Codec.none, decompress(batch.codec, batch.records, BATCH_BYTES_MAX)))!.crc;
}
