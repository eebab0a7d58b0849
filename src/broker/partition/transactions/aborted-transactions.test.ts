import { expect, it } from 'vitest';
import { ByteReader } from '../../../kafka-protocol/byte-reader.ts';
import { ByteWriter } from '../../../kafka-protocol/byte-writer.ts';
import { encodeRecordBatch } from '../../../kafka-protocol/records.ts';
import { SeededRandom } from '../../../std/seeded-random.ts';
import { writeInt64 } from '../log/stored-batch.ts';
import { AbortedTransactions } from './aborted-transactions.ts';
import type { AbortedTransaction } from './packed-transactions.ts';

function encoded(aborted: AbortedTransactions): Buffer {
  const writer = new ByteWriter();
  aborted.encode(writer);
  return Buffer.concat(writer.finish());
}

function batchAt(offset: number, producerId: number): Uint8Array {
  const options = { producerId, producerEpoch: 0, baseSequence: 0, isTransactional: true };
  const batch = encodeRecordBatch([{ timestamp: 1, key: null, value: null }], options);
  writeInt64(batch, 0, offset);
  return batch;
}

it('finds the batches of aborted transactions and no others, after a checkpoint and after the oldest are forgotten', () => {
  const random = new SeededRandom(7);
  const start = 2 ** 40;
  const rows: AbortedTransaction[] = [];
  let aborted = new AbortedTransactions();
  const ends = new Map<number, number>();
  for (let offset = start; rows.length < 2_000; offset += 1 + random.below(200)) {
    const producerId = random.below(20) * 2 ** 30;
    const firstOffset = Math.max((ends.get(producerId) ?? start - 1) + 1, offset - random.below(2_000));
    if (firstOffset > offset) continue;
    ends.set(producerId, offset);
    const row = { producerId, firstOffset, lastOffset: offset };
    rows.push(row);
    aborted.add(row);
    if (random.chance(0.01)) aborted = AbortedTransactions.decode(new ByteReader(encoded(aborted)));
  }
  expect([...aborted.recent()]).toEqual(rows);
  expect(encoded(aborted).length).toBeLessThan(rows.length * 12);
  const end = rows.at(-1)!.lastOffset;
  const isRight = (from: number): void => {
    const to = from + random.below(5_000);
    const records = aborted.recentWithin(from, to);
    for (let i = 0; i < 20; i++) {
      const offset = from + random.below(to - from + 1);
      if (offset === to) continue;
      const producerId = random.below(20) * 2 ** 30;
      const isAborted = rows.some(
        (row) => row.producerId === producerId && row.firstOffset <= offset && row.lastOffset >= offset,
      );
      expect(records.has(batchAt(offset, producerId), 0)).toBe(isAborted);
    }
  };
  for (let i = 0; i < 100; i++) isRight(start + random.below(end - start));
  const view = aborted.view();
  const middle = rows[1_000]!.lastOffset;
  aborted.forgetBelow(middle);
  expect([...aborted.recent()].length).toBeLessThan(1_300);
  for (let i = 0; i < 100; i++) isRight(middle + random.below(end - middle));
  expect([...view.recent()]).toEqual(rows);
  aborted.forgetBelow(end + 1);
  expect(encoded(aborted)).toEqual(encoded(new AbortedTransactions()));
});

it('stays below 3 kB through a year with one abort a minute', () => {
  const aborted = new AbortedTransactions();
  let largestBytes = 0;
  for (let minute = 1; minute <= 365 * 24 * 60; minute++) {
    const lastOffset = minute * 6_000;
    aborted.add({ producerId: 1_000, firstOffset: lastOffset - 500, lastOffset });
    aborted.moveToLog(lastOffset, 256);
    if (minute % 256 === 0) largestBytes = Math.max(largestBytes, encoded(aborted).length);
  }
  expect(largestBytes).toBeLessThan(3_000);
  expect(aborted.links[0]).toMatchObject({ firstOffset: 5_500, height: 2 });
});
