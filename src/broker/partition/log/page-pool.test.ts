import { expect, it } from 'vitest';
import { PagePool } from './page-pool.ts';

/** Takes `count` pages, returns them to the pool, and counts how many are reused. */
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

it('evicts old pages to make room for another size', () => {
  const pool = new PagePool(1000);
  reused(pool, 10, 100);
  expect(reused(pool, 20, 50)).toBe(20);
});

it('reuses a page of a similar size, unless it is too small or twice as large', () => {
  const pool = new PagePool(1000);
  for (const sizeBytes of [50, 80, 120, 200]) pool.giveBack(new Uint8Array(sizeBytes));
  expect([1, 2, 3].map(() => pool.take(100, 60).length)).toEqual([80, 120, 100]);
});
