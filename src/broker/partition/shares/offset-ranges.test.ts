import { expect, it } from 'vitest';
import { SeededRandom } from '../../../std/seeded-random.ts';
import { OffsetRanges } from './offset-ranges.ts';

it('agrees with an array while it has thousands of ranges', () => {
  const random = new SeededRandom(1);
  const ranges = new OffsetRanges<number>();
  const model: number[] = Array(20_000).fill(0);
  for (let step = 1; step < 30_000; step++) {
    const from = random.below(15_000);
    const span = { from, to: from + (step % 10_000 === 0 ? 5000 : random.below(4)) };
    const value = random.below(3);
    expect(ranges.overlaps(span)).toBe(model.slice(from, span.to).some(Boolean));
    if (value === 0) ranges.take(span);
    else ranges.set(span, value);
    model.fill(value, from, span.to);
  }
  const runs = model.flatMap((value, from) => (value !== model[from - 1] ? [{ from, value }] : []));
  const expected = runs.map((run, at) => ({ ...run, to: runs[at + 1]?.from })).filter(({ value }) => value !== 0);
  expect(expected.length).toBeGreaterThan(2000);
  expect(ranges.all).toEqual(expected);
  expect(ranges.rangeCount).toBe(expected.length);
  expect(ranges.size).toBe(model.filter(Boolean).length);
});
