import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { drawAvro, pairsOf } from '../../../../../../test/support/schema-arbitraries.ts';
import { avroRecord } from '../../../../../../test/support/schema-helpers.ts';
import { TypedTable } from '../../../../../../test/support/typed-table.ts';
import { parseSchema } from '../../../../../schemas/parse-schema.ts';

const order = (fields: Record<string, unknown>) => avroRecord('Order', fields);

test('nested values keep the difference between null and empty, also when files are merged', async () => {
  const line = avroRecord('Line', { sku: 'string', sizes: ['null', { type: 'array', items: ['null', 'int'] }] });
  const table = new TypedTable();
  const id = table.register(order({ lines: { type: 'array', items: line }, stock: { type: 'map', values: 'int' } }));
  const lines = [null, [], [null], [1, null, 2]].map((sizes) => ({ sku: 'a', sizes }));
  table.write([id, { lines, stock: { x: 1 } }]);
  table.write([id, { lines: [], stock: {} }], null);
  const rows = [
    { lines, stock: [{ key: 'x', value: 1 }] },
    { lines: [], stock: [] },
    { lines: null, stock: null },
  ];
  expect(table.rows()).toEqual(rows);
  await table.merge();
  expect(table.rows()).toEqual(rows);
});

test('a merge gives older rows null for a field that was added inside a list', async () => {
  const table = new TypedTable();
  const lines = (fields: Record<string, unknown>) =>
    table.register(order({ lines: { type: 'array', items: avroRecord('Line', fields) } }));
  table.write([lines({ sku: 'int' }), { lines: [{ sku: 1 }, { sku: 2 }] }]);
  table.write([lines({ sku: 'long', note: 'string' }), { lines: [{ sku: 3, note: 'new' }] }]);
  await table.merge();
  expect(table.rows()).toEqual([
    { lines: [1, 2].map((sku) => ({ sku, note: null })) },
    { lines: [{ sku: 3, note: 'new' }] },
  ]);
});

test('a column is widened, renamed by an alias, kept when its field goes, and gets a sibling for another type', () => {
  const table = new TypedTable();
  const first = table.register(order({ count: 'int', name: 'string', price: 'int', gone: 'boolean' }));
  const fields = [
    { name: 'count', type: 'long' },
    { name: 'title', type: 'string', aliases: ['name'] },
    { name: 'price', type: 'string' },
  ];
  const second = table.register({ type: 'record', name: 'Order', fields });
  const old = [first, { count: 1, name: 'old', price: 5, gone: true }] as const;
  table.write(old);
  table.write([second, { count: 2, title: 'new', price: 'free' }], old);
  expect(table.columns()).toEqual({
    count: 'long',
    title: 'string',
    price: 'int',
    gone: 'boolean',
    price__string: 'string',
  });
  expect(table.rows().slice(1)).toEqual([
    { count: 2, title: 'new', price: null, gone: null, price__string: 'free' },
    { count: 1, title: 'old', price: 5, gone: true, price__string: null },
  ]);
});

test('a Protobuf field keeps its column by its number', () => {
  const table = new TypedTable();
  const message = (fields: string) => table.register(`syntax = "proto3"; message M { ${fields} }`, 'PROTOBUF');
  table.write([message('int32 a = 1; int32 b = 2;'), { a: 1, b: 2 }]);
  table.write([message('int32 c = 1; int32 b = 2;'), { c: 3, b: 4 }]);
  expect(table.columns()).toEqual({ c: 'int', b: 'int' });
});

test('a record that cannot be read is rejected with its reason, and the others are written', () => {
  const table = new TypedTable();
  const id = table.register(order({ name: 'string' }));
  const rejects = table.write(Buffer.from('text'), Buffer.of(0, 0, 0, 0, 9), Buffer.of(0, 0, 0, 0, id, 8), [
    id,
    { name: 'a' },
  ]);
  expect(rejects.map(({ reason }) => reason)).toEqual([
    expect.stringContaining('does not name a schema'),
    expect.stringContaining('schema 9. The registry does not have it'),
    expect.stringContaining(`cannot be read with schema ${id}`),
  ]);
  expect(table.rows()).toEqual([{ name: 'a' }]);
});

test('any two Avro schemas share a table, and merging its files changes no row', async () => {
  let written = 0;
  const payloads = fc.array(fc.uint8Array({ min: 0, max: 2, minLength: 40, maxLength: 40 }), {
    minLength: 4,
    maxLength: 4,
  });
  await fc.assert(
    fc.property(pairsOf(drawAvro), payloads, async (pair, all) => {
      const table = new TypedTable();
      const values = pair.flatMap((schema) => {
        const id = table.register(schema);
        return all.flatMap((bytes) =>
          readablePrefix(
            schema,
            bytes.map((byte) => 2 * byte),
          ).map((payload) => Buffer.of(0, 0, 0, 0, id, ...payload)),
        );
      });
      if (values.length === 0) return;
      for (const value of values) expect(table.write(value)).toEqual([]);
      await table.merge();
      const merged = table.rows();
      table.clear();
      table.write(...values);
      expect(merged).toEqual(table.rows());
      written += values.length;
    }),
    { numRuns: 60 },
  );
  expect(written).toBeGreaterThan(100);
});

function readablePrefix(schema: unknown, bytes: Uint8Array): Uint8Array[] {
  for (let length = 0; length <= bytes.length; length++) {
    try {
      parseSchema({ type: 'AVRO', text: JSON.stringify(schema), imports: [] }).toRow(bytes.subarray(0, length));
      return [bytes.subarray(0, length)];
    } catch {}
  }
  return [];
}
