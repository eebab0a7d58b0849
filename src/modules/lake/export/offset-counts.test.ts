import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import type { OffsetRange } from '../../../std/offset-range.ts';
import { OffsetCounts } from './offset-counts.ts';

const START = 65_536 - 20;
const LENGTH = 40;
const upTo = (count: number) => Array.from({ length: count }, (_, index) => index);
const offset = fc.integer({ min: START, max: START + LENGTH - 1 });
const range = fc
  .tuple(offset, offset)
  .map(([some, other]) => ({ from: Math.min(some, other), to: Math.max(some, other) }));
const offsetsIn = (ranges: readonly OffsetRange[]) =>
  ranges.flatMap(({ from, to }) => upTo(to - from).map((index) => from + index));

it('OffsetCounts compares found with expected offsets, in any order and with duplicates', async () => {
  await fc.assert(
    fc.property(fc.array(offset, { maxLength: 60 }), fc.array(range, { maxLength: 4 }), (found, expected) => {
      const counts = new OffsetCounts();
      for (const each of found) counts.add(each);
      const wanted = offsetsIn(expected);
      const timesIn = (offsets: readonly number[], at: number) => offsets.filter((each) => each === at).length;
      const surplus = upTo(LENGTH).map((index) => timesIn(found, START + index) - timesIn(wanted, START + index));
      const sum = (sign: number) => surplus.reduce((total, each) => total + Math.max(0, sign * each), 0);
      const { duplicates, missing, gaps } = counts.compare(expected, 100);
      expect([duplicates, missing]).toEqual([sum(1), sum(-1)]);
      expect(offsetsIn(gaps)).toEqual(upTo(LENGTH).flatMap((i) => (surplus[i]! < 0 ? [START + i] : [])));
      const part = { from: START + 5, to: START + 30 };
      expect(offsetsIn(counts.surplusIn(part, expected))).toEqual(
        offsetsIn([part]).filter((each) => surplus[each - START]! > 0),
      );
    }),
  );
});

it('OffsetCounts handles a million offsets, and reports the first gaps', () => {
  const counts = new OffsetCounts();
  const count = 1_000_000;
  // 7 and the count have no common divisor.
  for (let i = 0; i < count; i++) if (i % 250_000 !== 1) counts.add((i * 7) % count);
  expect(counts.compare([{ from: 0, to: count }], 2)).toEqual({
    duplicates: 0,
    missing: 4,
    gaps: [
      { from: 7, to: 8 },
      { from: 250_007, to: 250_008 },
    ],
  });
});
