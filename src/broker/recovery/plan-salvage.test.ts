import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Survivor } from '../../raft/core/choose-survivor.ts';
import { planAdoptions, type Salvaged } from './plan-salvage.ts';

/** The entries of one log. Some have no records, and some begin a term. */
const log = fc.array(fc.tuple(fc.nat(2), fc.boolean()), { minLength: 8, maxLength: 8 }).map((entries) => {
  let term = 1;
  let endOffset = 0;
  return entries.map(([records, isNewTerm], index) => {
    term += Number(isNewTerm);
    endOffset += records;
    return { index, term, endOffset };
  });
});
const position = fc.nat(7);

/** Files that end at some entries of the log, and a replica with a WAL that ends at another. */
const remains = fc
  .tuple(log, fc.array(position, { minLength: 1, maxLength: 4 }), position, fc.boolean())
  .map(([entries, ends, lastIndex, isExact]) => {
    const { term, endOffset } = entries[lastIndex]!;
    const survivor = { lastIndex, terms: [{ firstIndex: 0, term }] } as unknown as Survivor;
    const files = ends.map((end, at) => ({ ...entries[end]!, replicaId: at + 1, isExact }) as Salvaged);
    // A coordinator reports only what it has applied, which may be nothing.
    return { files, survivor, chosen: { survivor, endOffset: isExact ? 0 : endOffset }, furthest: Math.max(...ends) };
  });

test('files are adopted exactly if they go further than the best WAL', async () => {
  await fc.assert(
    fc.property(remains, ({ files, survivor, chosen, furthest }) => {
      const [best] = planAdoptions(files, [survivor], chosen);
      expect(best?.index).toBe(furthest > survivor.lastIndex ? furthest : undefined);
    }),
  );
});

test('all files get unused indexes, the best of them the highest, in whatever order they were reported', async () => {
  await fc.assert(
    fc.property(remains, ({ files, survivor, furthest }) => {
      const adoptions = planAdoptions(files, [survivor], undefined);
      const indexes = adoptions.map(({ newIndex }) => newIndex);
      expect(adoptions[0]).toMatchObject({ index: furthest, newIndex: Math.max(...indexes) });
      expect(new Set(indexes).size).toBe(files.length);
      expect(Math.min(...indexes)).toBeGreaterThan(Math.max(furthest, survivor.lastIndex) + 2 ** 31);
      expect(planAdoptions(files.toReversed(), [survivor], undefined)).toEqual(adoptions);
    }),
  );
});

test('files with more records win, even if their last known index is older', async () => {
  await fc.assert(
    fc.property(remains, ({ files: [some] }) => {
      const longer = { ...some, replicaId: 9, index: 0, endOffset: some!.endOffset + 1, isExact: false } as Salvaged;
      expect(planAdoptions([some!, longer], [], undefined)[0]).toMatchObject(longer);
    }),
  );
});

test('a longer WAL of an earlier term loses to the files', async () => {
  await fc.assert(
    fc.property(remains, ({ files }) => {
      const survivor = { lastIndex: 100, terms: [{ firstIndex: 0, term: 0 }] } as unknown as Survivor;
      expect(planAdoptions(files, [survivor], { survivor, endOffset: 100 })).toHaveLength(files.length);
    }),
  );
});
