import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { copyOfBatch, gapBatches, isGapBatch } from './copied-batches.ts';
import { inspectBatch } from './inspect-batch.ts';
import { RecordBatch } from './record-batch.ts';
import { encodeRecordBatch, readRecords } from './records.ts';

const LIMITS = { produceVersion: 13, batchBytesMax: 2 ** 20, decompressedBytesMax: 2 ** 20, logAppendTime: false };
const verdict = (bytes: Uint8Array, isCopy: boolean) => inspectBatch(bytes, { ...LIMITS, isCopy }).kind;

test('gap batches cover a range, end with their record, and are accepted only from a mirror', async () => {
  await fc.assert(
    fc.property(
      fc.maxSafeNat().map((from) => Math.floor(from / 2)),
      fc.oneof(fc.nat(300), fc.integer({ min: 0, max: 2 ** 33 })),
      (from, count) => {
        let next = from;
        for (const bytes of gapBatches(from, from + count)) {
          const batch = RecordBatch.at(bytes)!;
          expect([batch.baseOffset, isGapBatch(batch), verdict(bytes, true), verdict(bytes, false)]).toEqual([
            next,
            true,
            'accepted',
            'refused',
          ]);
          expect(readRecords(batch).map(({ offset }) => offset)).toEqual([batch.lastOffset]);
          next = batch.lastOffset + 1;
        }
        expect(next).toBe(from + count);
      },
    ),
  );
});

test('a copy has the same records, and neither a producer nor a real marker is accepted in one', () => {
  const records = [
    { timestamp: 7, value: Buffer.from('a') },
    { timestamp: 5, key: Buffer.from('k'), value: null },
  ];
  const header = { baseOffset: 2 ** 40, producerId: 3, producerEpoch: 1, baseSequence: 9, isTransactional: true };
  const original = RecordBatch.at(encodeRecordBatch(records, header))!;
  const copy = RecordBatch.at(copyOfBatch(original))!;
  expect(JSON.stringify(readRecords(copy))).toBe(JSON.stringify(readRecords(original)));
  const marker = encodeRecordBatch(records.slice(1), { isControl: true });
  expect([copy.bytes, original.bytes, marker].map((bytes) => verdict(bytes, true))).toEqual([
    'accepted',
    'refused',
    'refused',
  ]);
});
