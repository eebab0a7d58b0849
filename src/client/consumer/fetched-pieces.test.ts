import { expect, it } from 'vitest';
import { type BatchOptions, encodeRecordBatch } from '../../kafka-protocol/records.ts';
import { type Fetched, fetchedPieces } from './fetched-pieces.ts';

function batch(baseOffset: number, count: number, options: BatchOptions = {}, value = Buffer.from('v')): Uint8Array {
  return encodeRecordBatch(new Array(count).fill({ timestamp: 1, value }), { baseOffset, ...options });
}

function read(batches: Uint8Array[], from: number, to?: number, aborted: Fetched['abortedTransactions'] = null) {
  const fetched = { records: Buffer.concat(batches), abortedTransactions: aborted };
  return [...fetchedPieces(fetched, { topic: 't', partition: 0, from, to })].map(({ records, next, problem }) => ({
    offsets: records.map(({ offset }) => offset),
    next,
    problem,
  }));
}

it('returns only records in the range, even across offset gaps', () => {
  const batches = [batch(0, 3), batch(10, 3), batch(20, 3).subarray(0, 70)];
  expect(read(batches, 2, 11)).toEqual([{ offsets: [2, 10], next: 11 }]);
  expect(read(batches, 3, 7)).toEqual([{ offsets: [], next: 7 }]);
  expect(read(batches, 12)).toEqual([{ offsets: [12], next: 13 }]);
});

it("drops an aborted transaction, but keeps other producers' and later transactions", () => {
  const of = (producerId: number, isControl = false) => ({ producerId, isControl, isTransactional: true });
  const batches = [of(1), of(2), of(2, true), of(1), of(1, true), of(1), of(1, true)].map((each, at) =>
    batch(at, 1, each),
  );
  expect(read(batches, 0, undefined, [{ producerId: 1, firstOffset: 0 }])).toEqual([{ offsets: [1, 5], next: 7 }]);
});

it('reports an unreadable batch and continues after it', () => {
  const garbled = batch(1, 2, { compression: { codec: 1, compress: (bytes) => bytes } });
  expect(read([batch(0, 1), garbled, batch(3, 1).fill(9, 65), batch(4, 1)], 0)).toEqual([
    { offsets: [0], next: 3, problem: expect.stringContaining('Offsets 1 to 2 of t-0 cannot be read') },
    { offsets: [], next: 4, problem: expect.stringContaining('checksum') },
    { offsets: [4], next: 5 },
  ]);
});

it('holds only a few megabytes of records at a time', () => {
  const batches = [0, 1, 2].map((offset) => batch(offset, 1, {}, Buffer.alloc(3_000_000)));
  expect(read(batches, 0).map(({ offsets }) => offsets)).toEqual([[0, 1], [2]]);
});
