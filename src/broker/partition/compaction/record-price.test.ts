import { expect, it } from 'vitest';
import { RecordPrice } from './record-price.ts';

it('is higher while clients write, and comes down as the cleaner falls behind', () => {
  let [nowMs, entries] = [0, 0];
  const price = new RecordPrice({ monotonicMs: () => nowMs, wallMs: () => nowMs }, () => entries);
  const after = (applied: number, behindMs: number): number => {
    nowMs += 500;
    entries += applied;
    return price.bytes(behindMs);
  };
  expect([after(0, 0), after(1, 0)]).toEqual([128, 128]);
  expect([after(50, 0), after(50, 150_000), after(50, 900_000)]).toEqual([1280, 704, 128]);
  expect(after(0, 0)).toBe(128);
});
