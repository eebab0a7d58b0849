import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { FakeTierablePartition } from '../../../test/fakes/fake-tierable-partition.ts';
import { testBatch } from '../../../test/support/partition-fixture.ts';
import { storedBaseOffset, storedMaxTimestampMs, storedNextOffset } from '../../broker/partition/log/stored-batch.ts';
import { ExtentIndex, ExtentIndexWriter } from './extent-index.ts';

const BATCHES = fc.array(
  fc.record({
    records: fc.integer({ min: 1, max: 5 }),
    valueBytes: fc.integer({ min: 0, max: 300 }),
    timestampMs: fc.integer({ min: 0, max: 50 }),
  }),
  { minLength: 1, maxLength: 30 },
);

it('an index lookup returns a batch at or before the target', async () => {
  await fc.assert(
    fc.property(BATCHES, fc.nat(2_000), fc.nat(60), (descriptions, intervalBytes, timestampMs) => {
      const partition = new FakeTierablePartition();
      partition.append([testBatch()]);
      partition.append(descriptions.map(testBatch));
      const batches = partition.batches.slice(1);
      const writer = new ExtentIndexWriter(intervalBytes);
      for (const batch of batches) writer.add(batch);
      expect(writer.maxTimestampMs).toBe(Math.max(...batches.map((batch) => storedMaxTimestampMs(batch, 0))));
      const index = new ExtentIndex(1, writer.encode());

      const positions = new Map<number, number>();
      let position = 0;
      for (const batch of batches) {
        positions.set(storedBaseOffset(batch, 0), position);
        const found = index.beforeOffset(storedNextOffset(batch, 0) - 1);
        expect(positions.get(found.baseOffset)).toBe(found.position);
        expect(position - found.position).toBeLessThanOrEqual(intervalBytes);
        position += batch.length;
      }
      const start = index.beforeTimestamp(timestampMs);
      expect(positions.get(start.baseOffset)).toBe(start.position);
      const passed = batches.filter((batch) => storedBaseOffset(batch, 0) < start.baseOffset);
      expect(passed.every((batch) => storedMaxTimestampMs(batch, 0) < timestampMs)).toBe(true);
    }),
    { seed: 1, numRuns: 200 },
  );
});

it('a corrupt index has no entries', () => {
  const writer = new ExtentIndexWriter(0);
  const partition = new FakeTierablePartition();
  partition.append([testBatch(), testBatch()]);
  for (const batch of partition.batches) writer.add(batch);
  const bytes = writer.encode();
  expect(new ExtentIndex(0, bytes).beforeOffset(1).baseOffset).toBe(1);
  for (let at = 0; at < bytes.length; at++) {
    const damaged = bytes.slice();
    damaged[at]! ^= 1;
    expect(new ExtentIndex(0, damaged).beforeOffset(1)).toEqual({ position: 0, baseOffset: 0 });
  }
  expect(new ExtentIndex(0, bytes.subarray(1)).beforeOffset(1).position).toBe(0);
});
