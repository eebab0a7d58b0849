import { beforeEach, expect, it } from 'vitest';
import { SimulatedTime } from '../../../../test/simulation/simulated-clock.ts';
import { PagePool } from './page-pool.ts';

let time: SimulatedTime;
let pool: PagePool;
beforeEach(() => {
  time = new SimulatedTime();
  pool = new PagePool(1000, { timers: time.machine() });
});

/** Takes `count` pages and returns them. The result is how many of them came from the pool. */
function use(count: number, sizeBytes: number): number {
  const before = pool.sizeBytes;
  const pages = Array.from({ length: count }, () => pool.take(sizeBytes));
  const reused = (before - pool.sizeBytes) / sizeBytes;
  for (const page of pages) pool.giveBack(page);
  return reused;
}

it('keeps pages up to its limit', () => {
  expect([use(15, 100), use(15, 100)]).toEqual([0, 10]);
});

it('evicts old pages to make room for another size', () => {
  expect([use(10, 100), use(20, 50), use(20, 50)]).toEqual([0, 0, 20]);
});

it('reuses a page of a similar size, unless it is too small or twice as large', () => {
  for (const sizeBytes of [50, 80, 120, 200]) pool.giveBack(new Uint8Array(sizeBytes));
  expect([1, 2, 3].map(() => pool.take(100, 60).length)).toEqual([80, 120, 100]);
});

it('leaves no view that could show the next contents of a page', () => {
  const page = pool.take(100).fill(7);
  const view = page.subarray(10, 20);
  pool.giveBack(page);
  expect(pool.take(100)[10]).toBe(7);
  expect(view[0]).toBeUndefined();
  expect(() => view.subarray(1)).toThrow('detached');
  expect(() => pool.giveBack(page)).toThrow('returned twice');
});

it('shrinks to what is needed, and to nothing when it is idle', async () => {
  use(10, 100);
  for (let second = 0; second < 11; second++) {
    await time.runFor(1_000);
    expect(use(2, 100)).toBe(2);
  }
  expect(pool.sizeBytes).toBe(200);
  await time.runFor(10_000);
  expect(pool.sizeBytes).toBe(0);
});
