import { compress } from '../../src/kafka-protocol/compress.ts';
import type { Codec } from '../../src/kafka-protocol/compression.ts';
import { NO_TIMESTAMP } from '../../src/kafka-protocol/record-batch.ts';
import { encodeRecordBatch } from '../../src/kafka-protocol/records.ts';

const ZIGZAG_50 = 100;

/** A compressed batch with a valid header and checksum, whose only record has the offset delta 50. */
export function misnumberedBatch(codec: Codec, valueBytes: number): Uint8Array {
  const renumber = (records: Uint8Array): Uint8Array => {
    const lengthBytes = records.findIndex((byte) => byte < 0x80) + 1;
    // The attributes and the timestamp delta come first.
    return compress(codec, records.with(lengthBytes + 2, ZIGZAG_50), 1);
  };
  const record = { timestamp: NO_TIMESTAMP, value: new Uint8Array(valueBytes) };
  return encodeRecordBatch([record], { compression: { codec, compress: renumber } });
}
