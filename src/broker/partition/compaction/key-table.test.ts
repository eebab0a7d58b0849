import { expect, it } from 'vitest';
import { KeyTable } from './key-table.ts';

const SECRET = new Uint8Array(16).fill(7);

it('KeyTable distinguishes keys that differ only in length, in any order', () => {
  const keys = [3, 0, 100_000, 1, 99_999].map((length) => new Uint8Array(length));
  const table = new KeyTable(1 << 20, keys.length, SECRET);
  for (const [offset, key] of keys.entries()) expect(table.put(key, offset)).toBe(true);
  expect(keys.map((key) => table.lastOffset(key))).toEqual([0, 1, 2, 3, 4]);
  expect(table.lastOffset(new Uint8Array(2))).toBe(-1);
});

it('KeyTable accepts only known keys when it is full', () => {
  const table = new KeyTable(100 * 24, 1_000, SECRET);
  let count = 0;
  while (table.put(Uint8Array.of(count), count)) count++;
  expect(count).toBe(90);
  expect(table.put(Uint8Array.of(0), 500)).toBe(true);
  expect(table.lastOffset(Uint8Array.of(0))).toBe(500);
});
