import { expect, it } from 'vitest';
import type { FoundPoint } from '../points/restorable-point.ts';
import { consistentPointBefore } from './consistent-point.ts';

/** One letter for each point from number 1: consistent, a gap in the topic, its decisions or another, or no topic yet. */
it.each([
  ['cc', undefined],
  ['cct', 2],
  ['codt', 2],
  ['nntt', undefined],
  [`${'n'.repeat(300)}cc${'t'.repeat(300)}`, 302],
])('finds the last consistent point with a few reads: case %#', async (letters, expected) => {
  const points = [...letters].map((letter, at) => ({
    number: at + 1,
    gaps: 'tdo'.includes(letter) ? [{ topicId: letter }] : [],
    rows: letter === 'n' ? [] : [{ topicId: 't', logStartOffset: 0, logEndOffset: 0, extents: [] }],
  }));
  const read: number[] = [];
  const folder = {
    pointNumbers: async () => points.map(({ number }) => number),
    async readPoint(number: number) {
      read.push(number);
      return points[number - 1];
    },
  };
  const newest = { folder, point: points.at(-1) } as unknown as FoundPoint;

  const found = await consistentPointBefore(newest, { topicId: 't', decisionsId: 'd' });

  expect(found?.number).toBe(expected);
  expect(read.length).toBeLessThan(20);
});
