import { createHash } from 'node:crypto';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { type IdRow, IdTable } from './id-table.ts';

const hashOf = (id: number) => createHash('sha256').update(`${id}`).digest().subarray(0, 12);
const HASHES = Array.from({ length: 2_500 }, (_, id) => hashOf(id));
const steps = fc.array(
  fc.record({
    kind: fc.constantFrom('set', 'set', 'remove', 'snapshot', 'restart'),
    from: fc.nat(HASHES.length - 1),
    count: fc.oneof(fc.nat(10), fc.nat(HASHES.length)),
    runAtMs: fc.option(fc.nat(), { nil: undefined }),
  }),
  { maxLength: 12 },
);

test('the table acts like a map, its bytes do not depend on the salt, and a snapshot never changes', async () => {
  await fc.assert(
    fc.property(steps, fc.integer(), (all, salt) => {
      const model = new Map<number, IdRow>();
      const steady = new IdTable(0);
      let table = new IdTable(salt);
      const snapshots: [Uint8Array[], Buffer][] = [];
      for (const [at, { kind, from, count, runAtMs }] of all.entries()) {
        if (kind === 'snapshot') snapshots.push([table.snapshot(), Buffer.concat(steady.snapshot())]);
        else if (kind === 'restart') table = new IdTable(salt + at, Buffer.concat(table.snapshot()));
        for (let id = from; id < Math.min(from + count, HASHES.length); id++) {
          if (kind === 'set') model.set(id, { offset: 2 ** 50 + id, runAtMs, untilMs: 2 ** 41 + at });
          const isRemoved = kind === 'remove' && model.delete(id);
          for (const each of [table, steady]) {
            if (kind === 'set') each.set(HASHES[id]!, model.get(id)!);
            if (isRemoved) each.remove(each.find(HASHES[id]!));
          }
        }
      }
      const found = HASHES.map((hash) => (table.find(hash) === -1 ? undefined : table.at(table.find(hash))));
      expect(JSON.stringify(found)).toBe(JSON.stringify(HASHES.map((_, id) => model.get(id))));
      expect(table.size).toBe(model.size);
      for (const [pieces, bytes] of snapshots) expect(Buffer.concat(pieces).equals(bytes)).toBe(true);
    }),
    { numRuns: 40 },
  );
});
