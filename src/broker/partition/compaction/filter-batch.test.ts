import { gzipSync } from 'node:zlib';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { Codec } from '../../../kafka-protocol/compression.ts';
import { RecordBatch, writeBatchHeader } from '../../../kafka-protocol/record-batch.ts';
import { encodeRecordBatch } from '../../../kafka-protocol/records.ts';
import { filterBatch, MissingCodecError } from './filter-batch.ts';

const BASE_TIMESTAMP_AT = 27;
const MAX_TIMESTAMP_AT = 35;

test('a filtered batch keeps any base timestamp, even one in nanoseconds', () =>
  fc.assert(
    fc.property(fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n), async (timestamp) => {
      const records = ['a', 'b'].map((key) => ({ timestamp: 0, key: Buffer.from(key), value: Buffer.from(key) }));
      const batch = Buffer.from(encodeRecordBatch(records));
      for (const at of [BASE_TIMESTAMP_AT, MAX_TIMESTAMP_AT]) batch.writeBigInt64BE(timestamp, at);
      const filtered = await filterBatch(
        batch,
        0,
        (_, offset) => offset === 1,
        () => undefined,
        2,
      );
      expect(RecordBatch.at(filtered!, 0)?.recordCount).toBe(1);
      expect(Buffer.from(filtered!).readBigInt64BE(BASE_TIMESTAMP_AT)).toBe(timestamp);
    }),
    { seed: 1, examples: [[1_798_000_000_000_000_000n]] },
  ));

test.each([undefined, { codec: Codec.gzip, compress: gzipSync }])(
  'a batch that Kafka has compacted loses records, and keeps its last offset as long as its last record',
  async (compression) => {
    const records = ['a', 'b', 'c'].map((key) => ({ timestamp: 0, key: Buffer.from(key), value: Buffer.from(key) }));
    const batch = encodeRecordBatch(records, { compression });
    const times = { baseTimestamp: 0, maxTimestamp: 0 };
    writeBatchHeader(batch, { codec: compression?.codec, lastOffsetDelta: 9, recordCount: 3, ...times });
    const without = async (removed: number) => {
      const keeps = (_: Uint8Array, offset: number): boolean => offset !== removed;
      const { recordCount, lastOffset } = RecordBatch.at((await filterBatch(batch, 0, keeps, () => undefined, 2))!)!;
      return [recordCount, lastOffset];
    };
    expect([await without(0), await without(2)]).toEqual([
      [2, 9],
      [2, 1],
    ]);
  },
);

test('a batch is not passed over as unreadable when only this broker lacks its codec', async () => {
  const compression = { codec: 7 as never, compress: (bytes: Uint8Array) => bytes };
  const batch = encodeRecordBatch([{ timestamp: 0, key: Buffer.from('a') }], { compression });
  await expect(
    filterBatch(
      batch,
      0,
      () => false,
      () => undefined,
      2,
    ),
  ).rejects.toThrow(MissingCodecError);
});
