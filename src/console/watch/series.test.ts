import { expect, it } from 'vitest';
import { Series } from './series.ts';

it('averages within a step, bridges a late poll, and leaves a gap for a pause', () => {
  const series = new Series(10, 100);
  for (const [ms, value] of [
    [0, 1],
    [5, 3],
    [20, 4],
    [80, 5],
  ] as const)
    series.add(ms, value);
  expect(series.spark()).toEqual([2, 4, 4, null, null, null, null, null, 5]);
});

it('drops values older than its span, and restarts when the clock is set back', () => {
  const series = new Series(10, 30);
  for (let step = 0; step < 9; step++) series.add(10 * step, step);
  expect(series.spark()).toEqual([6, 7, 8]);
  series.add(0, 1);
  expect(series.spark()).toEqual([1]);
});
