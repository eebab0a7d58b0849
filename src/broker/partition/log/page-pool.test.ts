import { expect, it } from 'vitest';
import { PagePool } from './page-pool.ts';

/** How many of so many pages come back after they were all given back. */
function reused(pool: PagePool, count: number, sizeBytes: number): number {
  const take = (): Uint8Array[] => Array.from({ length: count }, () => pool.take(sizeBytes));
  const first = take();
  for (const page of first) pool.giveBack(page);
  const second = take();
  expect(new Set(second).size).toBe(count);
  for (const page of second) pool.giveBack(page);
  return second.filter((page) => first.includes(page)).length;
}

it('keeps pages up to its limit', () => {
  expect(reused(new PagePool(1000), 15, 100)).toBe(10);
});

it('gives up the pages of an earlier load for those of another size', () => {
  const pool = new PagePool(1000);
  reused(pool, 10, 100);
  expect(reused(pool, 20, 50)).toBe(20);
});

it('gives a page of a similar size rather than a new one, but none that is too small or twice as large', () => {
  const pool = new PagePool(1000);
  for (const sizeBytes of [50, 80, 120, 200]) pool.giveBack(new Uint8Array(sizeBytes));
  expect([1, 2, 3].map(() => pool.take(100, 60).length)).toEqual([80, 120, 100]);
});
