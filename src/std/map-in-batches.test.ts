import { expect, test } from 'vitest';
import { BATCH_LENGTH, mapInBatches } from './map-in-batches.ts';

test.each([0, 1, BATCH_LENGTH, 2 * BATCH_LENGTH + 1])(
  '%i calls keep their order, and one batch is pending',
  async (length) => {
    const items = [...Array(length).keys()];
    let pending = 0;
    const results = mapInBatches(items, async (item) => {
      expect(++pending).toBeLessThanOrEqual(BATCH_LENGTH);
      await new Promise(setImmediate);
      pending--;
      return `${item}`;
    });
    expect(pending).toBe(Math.min(length, BATCH_LENGTH));
    expect(await results).toEqual(items.map(String));
  },
);
