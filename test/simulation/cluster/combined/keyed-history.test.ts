import { expect, it } from 'vitest';
import { encodeRecordBatch } from '../../../../src/kafka-protocol/records.ts';
import { KeyedHistory, recordsIn } from './keyed-history.ts';

it('KeyedHistory finds a key that is lost, stale or no longer deleted', () => {
  const history = new KeyedHistory();
  const batch = encodeRecordBatch(
    ['a=1', 'a=2', 'b=1', 'b'].map((text) => {
      const [key, value] = text.split('=');
      return { timestamp: 0, key: Buffer.from(key!), value: value === undefined ? null : Buffer.from(value) };
    }),
  );
  history.add(0, batch);
  const all = recordsIn(batch);
  const flawOf = (...offsets: number[]): string | undefined =>
    history.flawOfView(
      { from: 0, to: 4 },
      offsets.map((offset) => all[offset]!),
    );
  expect([flawOf(0, 1, 2, 3), flawOf(1, 3), flawOf(1)]).toEqual([undefined, undefined, undefined]);
  expect(flawOf(3)).toMatch('has no value for key a');
  expect(flawOf(0, 3)).toMatch('has the value of offset 0 for key a');
  expect(flawOf(1, 2)).toMatch('for key b instead of no value');
});

it('KeyedHistory lets only a restored topic compact past a transaction that was open', () => {
  const history = new KeyedHistory();
  const batches = ['a', 'b', 'a'].map((key, baseOffset) =>
    encodeRecordBatch([{ timestamp: 0, key: Buffer.from(key), value: Buffer.from(`${baseOffset}`) }], {
      baseOffset,
      ...(key === 'b' && { producerId: 1, producerEpoch: 0, baseSequence: 0, isTransactional: true }),
    }),
  );
  for (const [offset, batch] of batches.entries()) history.add(offset, batch);
  const range = { from: 0, to: 3 };
  expect(history.flawOfStored(range, batches[2]!, true)).toBeUndefined();
  expect(history.flawOfStored(range, batches[0]!, true)).toMatch('has the value of offset 0 for key a');
  expect(history.flawOfStored(range, batches[2]!, false)).toMatch('has no value for key a');
});
