import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { FindMatches } from './backward-search.ts';
import { lastOfAll, type OffsetsAt } from './last-of-all.ts';

type Log = readonly { readonly timestamp: number; readonly isMatch: boolean }[];

async function search(logs: readonly Log[], count: number) {
  let offsetsRead = 0;
  const find: FindMatches = async function* (windows) {
    for (const { topic, partition, from, to } of windows) {
      offsetsRead += to! - from;
      const records = logs[partition]!.slice(from, to).flatMap(({ timestamp, isMatch }, at) =>
        isMatch ? [{ offset: from + at, timestamp, key: null, value: null, headers: [] }] : [],
      );
      yield { topic, partition, records, next: to! };
    }
  };
  const offsetsAt: OffsetsAt = async (partitions, time) =>
    partitions.map(({ partition }) => {
      const offset = logs[partition]!.findIndex(({ timestamp }) => timestamp >= time);
      return offset === -1 ? logs[partition]!.length : offset;
    });
  const ranges = logs.map(({ length }, partition) => ({ topic: 'a', partition, from: 0, to: length }));
  return { starts: await lastOfAll(ranges, count, find, offsetsAt), offsetsRead };
}

test('finds the last matches, whatever the order of the timestamps', async () => {
  const log = fc.array(fc.record({ timestamp: fc.nat(30), isMatch: fc.boolean() }), { maxLength: 40, size: 'max' });
  await fc.assert(
    fc.asyncProperty(fc.array(log, { maxLength: 4 }), fc.integer({ min: 1, max: 12 }), async (logs, count) => {
      const { starts } = await search(logs, count);
      const timesOf = (part: Log): number[] => part.filter(({ isMatch }) => isMatch).map(({ timestamp }) => timestamp);
      const taken = logs.flatMap((each, partition) => timesOf(each.slice(starts[partition])));
      expect(taken).toHaveLength(Math.min(count, timesOf(logs.flat()).length));
      for (const [partition, each] of logs.entries()) {
        const next = each.findLastIndex(({ isMatch }, offset) => isMatch && offset < starts[partition]!);
        if (next !== -1) expect(Math.min(...timesOf(each.slice(next)))).toBeLessThanOrEqual(Math.min(...taken));
      }
    }),
  );
});

test('reads only the ends of partitions, also of those without a match', async () => {
  const logOf = (match?: number): Log =>
    Array.from({ length: 100_000 }, (_, offset) => ({ timestamp: offset, isMatch: offset === match }));
  const { starts, offsetsRead } = await search([logOf(), logOf(99_950), logOf(5)], 1);
  expect(starts).toEqual([100_000, 99_950, 100_000]);
  expect(offsetsRead).toBeLessThan(1000);
});
