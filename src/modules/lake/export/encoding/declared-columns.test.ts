import { readFileSync } from 'node:fs';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { JsonTable } from '../../../../../test/support/json-table.ts';
import { COLUMNS } from '../../../../broker/config/table-configs.ts';
import { ParquetReader } from '../../../../parquet/parquet-reader.ts';
import { scaledNumber } from '../../../../std/scaled-number.ts';
import { mergeFiles } from './merge-files.ts';
import { decompressPage } from './page-codec.ts';

function declare(columns: string, table = new JsonTable()) {
  table.format = { declared: COLUMNS.parse(columns) };
  return table;
}

it.each([
  ['decimal(9,2)', '20', 2000],
  ['decimal(9,2)', '-1.2500e1', -1250],
  ['decimal(18,8)', '"0.00100000"', 100_000],
  ['decimal(18,2)', '99999999999999.99', 9999999999999999n],
  ['decimal(20,0)', '18446744073709551615', 18446744073709551615n],
  ['long', '"9223372036854775807"', 9223372036854775807n],
  ['double', '"1.5"', 1.5],
  ['double', '20', 20],
  ['string', '12.50', '12.50'],
  ['date', '"1970-01-03"', 2],
  ['timestamptz', '"1970-01-01T01:00:01+01:00"', 1e6],
  ['timestamptz', '1798000000123', 1798000000123000],
  ['timestamptz seconds', '"1798000000.000001"', 1798000000000001],
  ['timestamptz nanos', '1798000000123456000', 1798000000123456],
  ['timestamp', '"1970-01-01 00:00:01"', 1e6],
  ['timestamp', '"1970-01-01T00:00:01.000Z"', 1e6],
])('a field declared as %s holds %s', (type, value, cell) => {
  expect(declare(`v ${type}`).cells(`{"v":${value}}`)).toEqual({ v: cell });
});

it.each([
  ['decimal(9,2)', '0.30000000000000004', { v: 30 }],
  ['decimal(9,2)', '-0.005', { v: -1 }],
  ['decimal(4,2)', '99.995', {}],
  ['decimal(9,2)', '1e999999999', {}],
  ['decimal(9,2)', '"1,50"', {}],
  ['decimal(9,2)', '[1]', {}],
  ['long', '"007"', {}],
  ['long', '1.5', {}],
  ['date', '20260131', {}],
  ['timestamptz', '"2026-01-31T12:00:00"', {}],
  ['timestamptz seconds', '1798000000123', {}],
  ['timestamp', '"2026-01-31T12:00:00+01:00"', {}],
])('a field declared as %s keeps %s in _kafka_rest', (type, value, cells) => {
  expect(declare(`v ${type}`).cells(`{"v":${value}}`)).toEqual({ ...cells, _kafka_rest: `{"v":${value}}` });
});

it('scales numbers as exact arithmetic does', async () => {
  const digits = fc.stringMatching(/^[0459]{1,20}$/, { size: 'max' });
  const numbers = fc.tuple(fc.boolean(), digits, digits, fc.integer({ min: -25, max: 9 }));
  await fc.assert(
    fc.property(
      numbers,
      fc.nat(18),
      fc.integer({ min: 1, max: 38 }),
      ([isNegative, whole, fraction, exponent], scale, precision) => {
        const unit = 10n ** 50n;
        const exact = BigInt(whole + fraction) * 10n ** BigInt(50 + exponent + scale - fraction.length);
        const rounded = (exact + unit / 2n) / unit;
        const found = scaledNumber(
          `${isNegative ? '-' : ''}${BigInt(whole)}.${fraction}e${exponent}`,
          scale,
          precision,
        );
        expect(found && [BigInt(found.value), found.isExact]).toEqual(
          rounded < 10n ** BigInt(precision) ? [isNegative ? -rounded : rounded, exact % unit === 0n] : undefined,
        );
      },
    ),
    { numRuns: 2_000 },
  );
});

it('adds a column beside one of another type, and fills both until one is dropped', () => {
  const table = declare('amount decimal(9,2)', new JsonTable({ amount: 'double' }));
  expect(table.cells('{"amount":1.5}')).toEqual({ amount: 1.5, amount__decimal: 150 });
  table.drop('amount');
  expect(table.cells('{"amount":1.5}')).toEqual({ amount__decimal: 150 });
  table.drop('amount__decimal');
  expect(table.cells('{"amount":1.5}')).toEqual({});
});

it('does not add a dropped second column again', () => {
  const table = declare('amount decimal(9,2)', new JsonTable({ amount: 'double' }));
  table.write(['{}']);
  table.drop('amount__decimal');
  expect(table.cells('{"amount":1.5}')).toEqual({ amount: 1.5 });
});

it('widens a decimal, and merges the files of each width', () => {
  const table = new JsonTable();
  const files = [9, 18, 38].map(
    (digits) => declare(`v decimal(${digits},2)`, table).files([`{"v":-${digits}.01}`])[0]!,
  );
  const { content } = mergeFiles(
    table.schema,
    files.map((file) => Buffer.concat(file.content)),
  );
  const rows = new ParquetReader(Buffer.concat(content), decompressPage).rows();
  expect(rows.map(({ v }) => v)).toEqual([-901n, -1801n, -3801n]);
});

it('merges a file that feature level 11 wrote', () => {
  const table = declare('a decimal(9,2), b decimal(18,8), c decimal(38,2), at timestamp');
  table.write(['{}']);
  const fixture = new URL('../../../../../test/fixtures/level-11.parquet', import.meta.url);
  const { content, partition } = mergeFiles(table.schema, [readFileSync(fixture)]);
  expect(partition).toEqual([null]);
  expect(new ParquetReader(Buffer.concat(content), decompressPage).rows()).toMatchObject([
    { a: -150, b: 1, c: 10n ** 32n, at: 1e6 },
  ]);
});

it("fills another engine's decimal and timestamp columns", () => {
  const table = new JsonTable({ v: 'decimal(9, 2)', at: 'timestamp' });
  const value = '{"v":1.5,"at":"1970-01-01T00:00:01"}';
  expect(table.cells(value)).toEqual({ v: 150, at: 1e6 });
});

it.each([
  ['at', {}],
  ['at__timestamptz', { at: 'string' }],
])('partitions by the time in column %s, with one partition for rows without it', (partitionColumn, columns) => {
  const table = declare('at timestamptz', new JsonTable(columns));
  table.format = { ...table.format, partitionSpec: 'day', partitionColumn };
  const times = ['1970-01-03T00:30:00+01:00', '1969-12-31T23:59:59.999999Z', '9999-12-31T23:59:59.999999Z', 'soon'];
  const files = table.files([...times.map((at) => JSON.stringify({ at })), '{"at":86400000}', null, '[]', '{}']);
  expect(files.map(({ partition, recordCount }) => [...partition, recordCount])).toEqual([
    [1, 2],
    [-1, 1],
    [2932896, 1],
    [null, 4],
  ]);
});
