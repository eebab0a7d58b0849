import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { JsonTable } from '../../../../test/support/json-table.ts';
import { findDuplicates } from './find-duplicates.ts';
import type { LiveFile } from './live-files.ts';

async function* filesOf(rows: readonly Record<string, unknown>[]): AsyncGenerator<LiveFile> {
  const placed: typeof rows = rows.map((row, offset) => ({ ...row, _kafka_partition: 3, _kafka_offset: offset }));
  async function* read(names: readonly (readonly string[])[]) {
    const columns = names.map(([name]) => placed.map((row) => row[name!] ?? null));
    yield { columns, isDeleted: (at: number) => rows[at]!.isDeleted === true };
  }
  yield { recordCount: rows.length, rows: read } as LiveFile;
}

it('counts the same duplicates in any number of passes, without deleted rows', async () => {
  const row = fc.record({ id: fc.option(fc.nat(40)), isDeleted: fc.boolean() });
  await fc.assert(
    fc.property(fc.array(row, { size: 'medium' }), fc.constantFrom(7, 1_000), async (rows, valuesPerPass) => {
      const ids = rows.filter(({ isDeleted }) => !isDeleted).map(({ id }) => id);
      const present = ids.filter((id) => id !== null);
      expect(
        await findDuplicates({ ...new JsonTable({ id: 'long' }), files: filesOf(rows) }, 'id', valuesPerPass),
      ).toMatchObject({
        rows: ids.length,
        withoutValue: ids.length - present.length,
        duplicates: present.length - new Set(present).size,
      });
    }),
  );
});

it("compares across a field's columns, and rejects an unknown field", async () => {
  const table = new JsonTable({ id: 'long' });
  table.change([{ name: 'id__decimal', type: 'decimal(9,2)', field: 'id' }]);
  const files = filesOf([{ id: -100 }, { id__decimal: -100 }, { id__decimal: -10_000 }]);
  expect((await findDuplicates({ ...table, files }, 'id')).examples).toEqual([
    { value: '-100', partition: 3, offset: 2 },
  ]);
  await expect(findDuplicates({ ...table, files }, 'ID')).rejects.toThrow('no column for ID');
});
