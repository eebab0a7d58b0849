import { expect, it } from 'vitest';
import { IdleCache } from './idle-cache.ts';

it('keeps the entries that are in use, and drops the others', () => {
  let nowMs = 0;
  const cache = new IdleCache<string, number>({ monotonicMs: () => nowMs }, 100);
  cache.set('used', 1);
  cache.set('idle', 2);
  nowMs = 60;
  cache.get('used');
  nowMs = 120;
  cache.set('new', 3);
  expect(['idle', 'used', 'new'].map((key) => cache.get(key))).toEqual([undefined, 1, 3]);
});
