/** Valid JSON is a row, and no value changes without a trace. */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { isRowOf } from '../../../../../test/support/json-row.ts';
import { JsonTable } from '../../../../../test/support/json-table.ts';
import { COLUMNS_MAX } from './inferred-columns.ts';

it('keeps every value through commits of changing shapes', async () => {
  const name = fc.constantFrom(
    'a',
    'A',
    'A_2',
    'a__double',
    'a.b',
    'a_b',
    '',
    '_',
    '_file',
    '_kafka_rest',
    '\ud800',
    'n',
  );
  const number = fc.stringMatching(/^-?(0|[1-9]\d{0,22})(\.\d{1,22})?(e-?\d{1,3})?$/, { size: 'max' });
  const value = fc.oneof(
    number,
    fc.integer().map(String),
    fc.json({ maxDepth: 2 }),
    fc.constantFrom('"5"', '"\\udc00"', '7.0'),
  );
  const object = fc
    .array(fc.tuple(name, value), { maxLength: 5 })
    .map((members) => `{${members.map(([key, each]) => `${JSON.stringify(key)} : ${each}`)}}`);
  const record = fc.oneof({ arbitrary: object, weight: 8 }, fc.constantFrom(null, 'null', '[1e400]', '"a"'), number);
  await fc.assert(
    fc.property(
      fc.array(fc.array(record, { minLength: 1, maxLength: 4 }), { minLength: 2, maxLength: 6 }),
      (commits) => {
        const table = new JsonTable({ n: 'int' });
        for (const values of commits) {
          const rows = table.write(values);
          expect(values.filter((text, at) => !isRowOf(text, rows[at]!, table.fieldOf))).toEqual([]);
        }
        const names = table.schema.fields.map((field) => field.name.toLowerCase());
        expect(new Set(names).size).toBe(names.length);
      },
    ),
    { numRuns: 300 },
  );
});

it.each([
  ['long', '10.0', { v: 10 }],
  ['long', '12.75', { v__double: 12.75 }],
  ['double', '0.30000000000000004', { v: 0.1 + 0.2 }],
  ['double', '1.50000000000000000000', { v: 1.5 }],
  ['double', '0.0', { v: 0 }],
  ['float', '0.1', { v: Math.fround(0.1) }],
  ['string', '"5"', { v: '5' }],
])('needs no _kafka_rest for a %s column and %s', (type, value, cells) => {
  expect(new JsonTable({ v: type }).cells(`{"v":${value}}`)).toEqual(cells);
});

it.each([
  ['long', '4503599627370497.5', { v__double: 4503599627370498 }],
  ['long', '18000000000000000123', {}],
  ['long', '"u-4711"', {}],
  ['double', '99999999999999.99', { v: 99999999999999.98 }],
  ['double', '1e-400', { v: 0 }],
  ['double', 'NaN', {}],
  ['double', '-Infinity', {}],
  ['float', '16777217', { v: 16777216 }],
  ['boolean', '"timeout"', {}],
  ['string', '12.50', { v: '12.50' }],
  ['string', 'true', { v: 'true' }],
  ['string', '"\\ud800"', { v: '\ufffd' }],
  ['timestamptz', '"1970-01-01T00:00:00.000001001Z"', { v: 1 }],
  ['uuid', '"1"', {}],
])('keeps the field as written for a %s column and %s', (type, value, cells) => {
  expect(new JsonTable({ v: type }).cells(`{"v":${value}}`)).toEqual({ ...cells, _kafka_rest: `{"v":${value}}` });
});

it.each([
  ['{"e":1,"E":2,"E_2":3}', { e: 1, E_3: 2, E_2: 3 }],
  ['{"id":1,"İd":2,"ıd":3}', { id: 1, İd_2: 2, ıd_3: 3 }],
  ['{"log.level":1,"":2,"a\\u0000":3}', { log_level: 1, _: 2, a_: 3 }],
  ['{"_deleted":1,"_kafka_offset":2}', { _deleted_2: 1, _kafka_offset_2: 2 }],
  ['{"_kafka_timestamp_day":1,"country_bucket":2}', { _kafka_timestamp_day_2: 1, country_bucket_2: 2 }],
  ['{"a":1,"a":2}', { a: 2, _kafka_rest: '{"a":1,"a":2}' }],
  ['\ufeff{"a":1}', { a: 1 }],
  ['[12,"trade"]', { _kafka_rest: '[12,"trade"]' }],
  ['{}', {}],
  [null, { _kafka_tombstone: true }],
])('makes a row of %s', (value, cells) => {
  expect(new JsonTable().cells(value)).toEqual(cells);
});

it('does not change an existing table while its records fit', () => {
  const table = new JsonTable({ 'log.level': 'long' });
  const { schema } = table;
  expect(table.cells('{"log.level":1}')).toEqual({ 'log.level': 1 });
  expect(table.schema).toBe(schema);
});

it('keeps new fields in _kafka_rest once the table has no room for columns', () => {
  const table = new JsonTable();
  table.write(Array.from({ length: 1100 }, (_, at) => `{"sensor_${at}":1}`));
  expect(table.cells('{"sensor_0":0.5,"sensor_1":2,"region":"eu"}')).toEqual({
    sensor_1: 2,
    _kafka_rest: '{"sensor_0":0.5,"region":"eu"}',
  });
  expect(table.schema.fields).toHaveLength(COLUMNS_MAX);
});

it('leaves out a field whose column was dropped, until the user adds one again', () => {
  const table = new JsonTable();
  const value = '{"id":1,"email":"a","user.name":"b"}';
  table.write([value]);
  table.drop('email');
  table.drop('user_name');
  expect(table.cells(value)).toEqual({ id: 1 });
  table.change([{ name: 'email', type: 'string' }]);
  expect(table.cells(value)).toEqual({ id: 1, email: 'a' });
});
