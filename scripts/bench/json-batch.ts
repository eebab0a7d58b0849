import { compress } from '../../src/kafka-protocol/compress.ts';
import type { Codec } from '../../src/kafka-protocol/compression.ts';
import { encodeRecordBatch } from '../../src/kafka-protocol/records.ts';
import { SeededRandom } from '../../src/std/seeded-random.ts';

export const RECORD_BYTES = 200;

/** A batch of orders in JSON. `batchBytes` is their uncompressed size. */
export function jsonBatch(codec: Codec, batchBytes: number): Uint8Array {
  const random = new SeededRandom(1);
  const records = Array.from({ length: Math.max(1, Math.floor(batchBytes / RECORD_BYTES)) }, () => {
    const items = Array.from({ length: 6 }, () => ({ product: random.below(5000), count: random.between(1, 9) }));
    const order = { order: random.uint32(), state: random.pick(['new', 'paid', 'sent']), items };
    return {
      timestamp: Date.now(),
      value: Buffer.from(JSON.stringify(order).padEnd(RECORD_BYTES).slice(0, RECORD_BYTES)),
    };
  });
  return encodeRecordBatch(records, { compression: { codec, compress: (bytes) => compress(codec, bytes, 3) } });
}
