import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { KIND, MARKED } from '../../../kafka-protocol/job-kinds.ts';
import { binary } from '../../calls/binary.ts';
import { KindNotes } from './kind-notes.ts';

const { encode, decode } = binary(KindNotes.layout);

test('the notes never omit a kind that a batch has, stay few, and survive a checkpoint', async () => {
  const kinds = fc.constantFrom(KIND.normal, KIND.low, KIND.high | KIND.timed, undefined);
  const batches = fc.array(fc.tuple(fc.constantFrom(1, 70, 5_000), kinds), { maxLength: 1_500, size: 'max' });
  const property = fc.property(batches, (all) => {
    const notes = new KindNotes();
    let to = 0;
    const stored = all.map(([count, kinds]) => {
      to += count;
      return { from: to - count, to, kinds };
    });
    for (const { kinds, ...range } of stored) if (kinds !== undefined) notes.add({ ...range, kinds });
    const read = decode(encode(notes));
    const omits = stored.filter(({ from, to, kinds = KIND.unknown }) => {
      const stretch = read.stretchAt(from);
      return stretch.to < to || (stretch.kinds & kinds) !== kinds;
    });
    expect(omits).toEqual([]);
    expect(read.all.length).toBeLessThanOrEqual(512);
    expect(read.markedTo).toBe(stored.findLast(({ kinds = 0 }) => kinds & MARKED)?.to ?? 0);
  });
  await fc.assert(property, { numRuns: 40 });
});

test('single urgent jobs leave the backlog between them plain', () => {
  const notes = new KindNotes();
  for (let from = 0; from < 30_000; from++)
    notes.add({ from, to: from + 1, kinds: from % 10_000 === 9_999 ? KIND.high : KIND.normal });
  expect(notes.stretchAt(10_100)).toEqual({ from: 10_100, to: 19_999, kinds: KIND.normal });
});
