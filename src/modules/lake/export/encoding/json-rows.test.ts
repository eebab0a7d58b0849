/** Valid JSON is a row, and no value changes without a trace. */
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { isRowOf } from '../../../../../test/support/json-row.ts';
import type { ColumnOrigin } from '../../../../iceberg/column-origins.ts';
import type { NewColumn } from '../../../../iceberg/export-table.ts';
import { withColumns } from '../../../../iceberg/schema-changes.ts';
import type { TableSchema } from '../../../../iceberg/table-schema.ts';
import { encodeRecordBatch } from '../../../../kafka-protocol/records.ts';
import { ParquetReader, type Row } from '../../../../parquet/parquet-reader.ts';
import { encodeJson } from './encode-json.ts';
import { COLUMNS_MAX } from './inferred-columns.ts';
import { initialColumns } from './initial-columns.ts';
import { decompressPage } from './page-codec.ts';

/** A table that takes the schema changes that the encoder asks for. */
class Table {
  schema: TableSchema = { type: 'struct', 'schema-id': 0, fields: initialColumns('json') };
  readonly origins = {
    fields: new Map<number, string>(),
    dropped: [] as ColumnOrigin[],
    partitionNames: ['country_bucket'],
  };
  #lastId = 100;

  constructor(columns: Record<string, string> = {}) {
    this.change(Object.entries(columns).map(([name, type]) => ({ name, type }) as NewColumn));
  }

  change(columns: readonly NewColumn[]) {
    this.schema = withColumns({ schema: this.schema, lastColumnId: this.#lastId }, columns)?.schema ?? this.schema;
    this.#lastId += columns.length;
    for (const { name, field } of columns) if (field !== undefined) this.origins.fields.set(this.#idOf(name), field);
  }

  drop(name: string) {
    this.origins.dropped.push({ id: this.#idOf(name), name, field: this.origins.fields.get(this.#idOf(name)) });
    this.schema = { ...this.schema, fields: this.schema.fields.filter((each) => each.name !== name) };
  }

  readonly fieldOf = (name: string) => this.origins.fields.get(this.#idOf(name)) ?? name;

  /** One commit, which may need one schema change. */
  write(values: readonly (string | null)[]): Row[] {
    const batch = encodeRecordBatch(
      values.map((value) => ({ timestamp: 0, value: value === null ? null : Buffer.from(value) })),
    );
    const slices = [{ partition: 0, from: 0, to: values.length, batches: [batch] }];
    const encode = () => encodeJson({ ...this, mode: 'json', partitionSpec: 'none', slices, rejected: new Set() });
    const first = encode();
    if (first.kind === 'schema') this.change(first.changes);
    const result = encode();
    if (result.kind !== 'files') throw new Error(JSON.stringify(result));
    expect(result.rejects).toEqual([]);
    return new ParquetReader(Buffer.concat(result.files[0]!.content), decompressPage).rows();
  }

  /** The cells that come from the value. */
  cells(value: string | null) {
    const { _kafka_partition, _kafka_offset, _kafka_timestamp, _kafka_key, _kafka_headers, ...row } = this.write([
      value,
    ])[0]!;
    const cells = Object.entries(row).filter(([, cell]) => cell !== false);
    return Object.fromEntries(
      cells.map(([name, cell]) => [name, cell instanceof Uint8Array ? `${Buffer.from(cell)}` : cell]),
    );
  }

  #idOf(name: string) {
    return this.schema.fields.find((each) => each.name === name)!.id;
  }
}

it('keeps every value through commits of changing shapes', () => {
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
  fc.assert(
    fc.property(
      fc.array(fc.array(record, { minLength: 1, maxLength: 4 }), { minLength: 2, maxLength: 6 }),
      (commits) => {
        const table = new Table({ n: 'int' });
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
  expect(new Table({ v: type }).cells(`{"v":${value}}`)).toEqual(cells);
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
  ['decimal(18,8)', '1.5', {}],
])('keeps the field as written for a %s column and %s', (type, value, cells) => {
  expect(new Table({ v: type }).cells(`{"v":${value}}`)).toEqual({ ...cells, _kafka_rest: `{"v":${value}}` });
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
  expect(new Table().cells(value)).toEqual(cells);
});

it('does not change an existing table while its records fit', () => {
  const table = new Table({ 'log.level': 'long' });
  const { schema } = table;
  expect(table.cells('{"log.level":1}')).toEqual({ 'log.level': 1 });
  expect(table.schema).toBe(schema);
});

it('keeps new fields in _kafka_rest once the table has no room for columns', () => {
  const table = new Table();
  table.write(Array.from({ length: 1100 }, (_, at) => `{"sensor_${at}":1}`));
  expect(table.cells('{"sensor_0":0.5,"sensor_1":2,"region":"eu"}')).toEqual({
    sensor_1: 2,
    _kafka_rest: '{"sensor_0":0.5,"region":"eu"}',
  });
  expect(table.schema.fields).toHaveLength(COLUMNS_MAX);
});

it('leaves out a field whose column was dropped, until the user adds one again', () => {
  const table = new Table();
  const value = '{"id":1,"email":"a","user.name":"b"}';
  table.write([value]);
  table.drop('email');
  table.drop('user_name');
  expect(table.cells(value)).toEqual({ id: 1 });
  table.change([{ name: 'email', type: 'string' }]);
  expect(table.cells(value)).toEqual({ id: 1, email: 'a' });
});
