import { gzipSync } from 'node:zlib';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { RecordBatch } from '../../kafka-protocol/record-batch.ts';
import { type BatchOptions, encodeRecordBatch, readRecords } from '../../kafka-protocol/records.ts';
import { Delivery, FetchLimit } from './delivery.ts';
import { UnpackedBatch } from './unpacked-batch.ts';

const RECORDS = Array.from({ length: 100 }, (_, at) => ({ timestamp: 7 * at, value: Buffer.alloc(3 * at, at) }));
const stored = (compression?: BatchOptions['compression']) =>
  RecordBatch.at(encodeRecordBatch(RECORDS, { baseOffset: 1000, compression }))!;

function deliver(batch: RecordBatch, offsets: readonly number[]): RecordBatch {
  const delivery = new Delivery('member');
  for (const from of offsets) delivery.add({ from, to: from + 1 }, 0, batch, { unpack: UnpackedBatch.of });
  return RecordBatch.at(Buffer.concat(delivery.records()))!;
}

it.each([
  ['plain', stored()],
  ['compressed', stored({ codec: 1, compress: (bytes) => gzipSync(bytes, { level: 0 }) })],
  [
    'compacted',
    deliver(
      stored(),
      RECORDS.slice(0, 33).map((_, at) => 1000 + 3 * at),
    ),
  ],
])('sends only the acquired records of a %s batch', async (_, batch) => {
  const plain = (of: RecordBatch) =>
    readRecords(of).map(({ offset, timestamp, value }) => ({ offset, timestamp, value: value!.join() }));
  await fc.assert(
    fc.property(fc.subarray(plain(batch), { minLength: 1, maxLength: batch.recordCount >> 1 }), (acquired) => {
      const sent = deliver(
        batch,
        acquired.map(({ offset }) => offset),
      );
      expect(sent.isCrcValid()).toBe(true);
      expect(plain(sent)).toEqual(acquired);
    }),
  );
});

it('gives a corrupt batch no valid checksum', () => {
  const batch = stored();
  batch.bytes[batch.sizeBytes - 5]! ^= 1;
  expect(deliver(batch, [1099]).isCrcValid()).toBe(false);
});

it('takes a batch whole, unless its records have failed often', () => {
  expect(
    [Infinity, 128, 1].map((recordsPerFetch) => new FetchLimit(10, 1, false).take(500, 0, recordsPerFetch)),
  ).toEqual([500, 10, 1]);
});
