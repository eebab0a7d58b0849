import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { NO_ORIGINS } from '../../../../iceberg/column-origins.ts';
import type { Field, TableSchema } from '../../../../iceberg/table-schema.ts';
import { encodeRecordBatch } from '../../../../kafka-protocol/records.ts';
import { ParquetReader, type Row } from '../../../../parquet/parquet-reader.ts';
import type { EncodeResult } from '../encoder.ts';
import { COLUMNS_MAX } from './inferred-columns.ts';
import { initialColumns } from './initial-columns.ts';
import { InlineEncoder } from './inline-encoder.ts';
import { textOf } from './json-number.ts';
import { JsonFault, JsonKind, JsonObjectScanner } from './json-object-scanner.ts';
import { decompressPage } from './page-codec.ts';
import { REJECTS_MAX } from './task-output.ts';

const encoder = new InlineEncoder();
/** The user has dropped both columns. json-rows.test.ts covers tables that have them. */
const STRICT = {
  ...NO_ORIGINS,
  dropped: [
    { id: 98, name: '_kafka_rest' },
    { id: 99, name: '_kafka_tombstone' },
  ],
};

function schemaOf(columns: Readonly<Record<string, string>>, required = false): TableSchema {
  const fields = Object.entries(columns).map(
    ([name, type], index): Field => ({ id: 100 + index, name, required, type }),
  );
  return { type: 'struct', 'schema-id': 0, fields: [...initialColumns('json'), ...fields] };
}

function encode(schema: TableSchema, values: readonly (string | Uint8Array | null)[]): Promise<EncodeResult> {
  const batch = encodeRecordBatch(
    values.map((value) => ({ timestamp: 0, value: value === null ? null : Buffer.from(value as string) })),
  );
  const slices = [{ partition: 0, from: 0, to: values.length, batches: [batch] }];
  return encoder.encode({ mode: 'json', schema, origins: STRICT, partitionSpec: 'none', slices, rejected: new Set() });
}

/** Returns the JSON columns of the rows, with strings decoded, and the reasons of the rejects. */
async function write(columns: Readonly<Record<string, string>>, values: readonly (string | Uint8Array | null)[]) {
  const result = await encode(schemaOf(columns), values);
  if (result.kind !== 'files') throw new Error(`Got ${JSON.stringify(result)}`);
  const rows = result.files
    .flatMap(({ content }) => new ParquetReader(Buffer.concat(content), decompressPage).rows())
    .map((row: Row) =>
      Object.entries(row)
        .filter(([name]) => !name.startsWith('_'))
        .map(([, value]) => (value instanceof Uint8Array ? Buffer.from(value).toString() : value)),
    );
  return { rows, reasons: result.rejects.map(({ reason }) => reason) };
}

async function infer(values: readonly string[], columns = {}): Promise<Record<string, string>> {
  const result = await encode(schemaOf(columns), values);
  return result.kind === 'schema' ? Object.fromEntries(result.changes.map(({ name, type }) => [name, type])) : {};
}

describe('JsonObjectScanner', () => {
  const scanner = new JsonObjectScanner();
  const isObject = (value: unknown) => typeof value === 'object' && value !== null && !Array.isArray(value);

  function scan(bytes: Uint8Array): [string, unknown][] | undefined {
    try {
      if (!scanner.scan(bytes)) return undefined;
    } catch (error) {
      expect(error).toBeInstanceOf(JsonFault);
      return undefined;
    }
    return Array.from({ length: scanner.count }, (_, index) => {
      const quote = scanner.kinds[index] === JsonKind.string || scanner.kinds[index] === JsonKind.escapedString ? 1 : 0;
      const name = textOf(bytes, scanner.nameStarts[index]! - 1, scanner.nameEnds[index]! + 1);
      return [
        JSON.parse(name),
        JSON.parse(textOf(bytes, scanner.starts[index]! - quote, scanner.ends[index]! + quote)),
      ];
    });
  }

  it('agrees with JSON.parse on validity and fields, including for mutated text', async () => {
    const space = fc.constantFrom(0, 1, '\t', ' \r\n');
    const damage = fc.tuple(
      fc.nat(),
      fc.constantFrom('', '"', '\\', '{', '}', ']', ',', ':', '0', '-', '.', 'e', 'u', ' ', '\n', 't', '\u{1f600}'),
    );
    await fc.assert(
      fc.property(fc.jsonValue(), space, fc.option(damage), (value, indent, change) => {
        let text = JSON.stringify(
          { 'a"': value, ...(isObject(value) ? (value as object) : { n: -1.5e-7 }) },
          null,
          indent,
        );
        if (change !== null) {
          const at = change[0] % text.length;
          text = text.slice(0, at) + change[1] + text.slice(at + 1);
        }
        // Replace lone surrogates, which UTF-8 cannot encode.
        text = Buffer.from(text).toString();
        let expected: unknown;
        try {
          expected = JSON.parse(text);
        } catch {
          expected = undefined;
        }
        const fields = scan(Buffer.from(text));
        expect(fields === undefined).toBe(!isObject(expected));
        if (fields !== undefined) expect(Object.fromEntries(fields)).toEqual({ ...(expected as object) });
      }),
      { numRuns: 2000 },
    );
  });

  it.each([
    ['', 'The value is not JSON: it ends early'],
    ['{"a":tru}', 'The value is not JSON from byte 9 on'],
    [`{"a":${'['.repeat(600)}`, 'The value is nested more than 500 deep'],
    [Buffer.from('{"a":"\xff"}', 'latin1'), 'The value is not valid UTF-8'],
  ])('says what is wrong with %s', (value, message) => {
    expect(() => scanner.scan(Buffer.from(value as string))).toThrow(message);
  });
});

describe('JSON tables without _kafka_rest', () => {
  it('ask for the columns that all records of the task need', async () => {
    const values = [
      '{"whole":1,"mixed":1,"id":9007199254740993,"flag":true,"text":"a","any":1,"nothing":null}',
      '{"whole":-5,"mixed":0.5,"id":1,"flag":false,"nested":{"a":1},"list":[],"any":"b"}',
      '{"huge":18446744073709551616,"ids":9007199254740993}',
      '{"ids":0.5,"flag":null}',
    ];
    expect(await infer(values)).toEqual({
      whole: 'long',
      mixed: 'double',
      id: 'long',
      flag: 'boolean',
      text: 'string',
      any: 'string',
      nested: 'string',
      list: 'string',
      huge: 'double',
      ids: 'string',
    });
    expect(await infer(['{"n":1}', '{"n":3000000000}', '{"f":1e300}'], { n: 'int', f: 'float' })).toEqual({
      n: 'long',
      f: 'double',
    });
  });

  it('keep values exact, in every order of fields', async () => {
    const columns = { id: 'long', amount: 'double', text: 'string', flag: 'boolean' };
    const { rows, reasons } = await write(columns, [
      '{"id":9223372036854775807,"amount":0.1,"text":"gr\u00fcn","flag":true}',
      '{"text":"\\u00fc\\n","flag":false,"amount":-12345678901234567000,"id":-9007199254740993}',
      '{"text":{"a": [1, 9007199254740993]},"id":5.0,"te\\u0078t":"again"}',
      '{"id":5.0,"te\\u0078t":"escaped"}',
      '{"text":"12.50","amount":7,"id":null}',
      null,
      Buffer.from('\0\0\0\0\x07{"id":7}'),
    ]);
    expect(reasons).toEqual(['text occurs twice']);
    expect(rows).toEqual([
      [9223372036854775807n, 0.1, 'gr\u00fcn', true],
      [-9007199254740993n, -12345678901234567000, '\u00fc\n', false],
      [5, null, 'escaped', null],
      [null, 7, '12.50', null],
      [null, null, null, null],
      [7, null, null, null],
    ]);
  });

  it('keep nested values as their text', async () => {
    const { rows } = await write({ text: 'string' }, ['{"text":{"a": [1, 9007199254740993]}}']);
    expect(rows).toEqual([['{"a": [1, 9007199254740993]}']]);
  });

  it('parse dates and times for columns of those types', async () => {
    const times = {
      '1970-01-02T00:00:00Z': 86_400_000_000,
      '2026-12-22T22:00:00.123456000+01:30': Date.UTC(2026, 11, 22, 20, 30) * 1000 + 123_456,
      '1969-12-31t23:59:59.5z': -500_000,
      '0001-01-01 00:00:00-00:00': -62_135_596_800_000_000n,
      '9999-12-31T23:59:59.999999Z': 253_402_300_799_999_999n,
    };
    const { rows } = await write(
      { at: 'timestamptz', day: 'date' },
      Object.keys(times).map((at) => `{"at":"${at.replace('+', '\\u002b')}","day":"${at.slice(0, 10)}"}`),
    );
    expect(rows.map(([at]) => at)).toEqual(Object.values(times));
    expect(rows.map(([, day]) => day)).toEqual([1, 20_809, -1, -719_162, 2_932_896]);
  });

  it('reject records that do not fit with a reason, and add no columns for them', async () => {
    const columns = { amount: 'long', share: 'double', flag: 'boolean', day: 'date', at: 'timestamptz' };
    const cases = {
      '{"amount":"5","new":1}': 'amount is a string, the column is long',
      '{"share":99999999999999.99}': 'share is 99999999999999.99, the column is double',
      '{"amount":9223372036854775808}': 'amount is 9223372036854775808, the column is long',
      '{"amount":{}}': 'amount is an object, the column is long',
      '{"share":9007199254740993}': 'share is 9007199254740993, the column is double',
      '{"share":1e999}': 'share is 1e999, the column is double',
      '{"flag":0}': 'flag is a number, the column is boolean',
      '{"day":"2026-02-29"}': 'day is "2026-02-29", the column is date',
      '{"at":"2026-02-28T10:00:00"}': 'at is "2026-02-28T10:00:00", the column is timestamptz',
      '{"at":1790000000}': 'at is a number, the column is timestamptz',
      [`{${'"ab":1,'.repeat(2 ** 18)}"ab":1}`]: 'The object has more than 262144 fields',
      [`{"${'n'.repeat(256)}":5}`]: `No column can be added for "${'n'.repeat(100)}…"`,
      '[]': 'The value is JSON, but not an object',
    };
    const { rows, reasons } = await write(columns, [...Object.keys(cases), '{"amount":5}']);
    expect(reasons).toEqual(Object.values(cases));
    expect(rows).toEqual([[5]]);
  });

  it('request smaller tasks if there are too many rejects', async () => {
    const values = Array.from({ length: REJECTS_MAX + 1 }, () => '1');
    expect(await encode(schemaOf({}), values)).toEqual({ kind: 'split' });
  });

  it('reject records without a required field', async () => {
    const result = await encode(schemaOf({ id: 'long' }, true), ['{"id":1}', '{}', '{"id":null}', null]);
    if (result.kind !== 'files') throw new Error(result.kind);
    expect(result.rejects.map(({ offset, reason }) => [offset, reason])).toEqual(
      [1, 2, 3].map((offset) => [offset, 'id is missing, and the column is required']),
    );
  });

  it('have no more columns than allowed', async () => {
    const names = Array.from({ length: COLUMNS_MAX }, (_, index) => `c${index}`);
    const records = names.map((name) => `{"${name}":1}`);
    const changes = await infer(records);
    expect(Object.keys(changes)).toEqual(names.slice(0, COLUMNS_MAX - 5));
    const result = await encode(schemaOf(changes), records);
    if (result.kind !== 'files') throw new Error(result.kind);
    expect(result.files[0]!.recordCount).toBe(COLUMNS_MAX - 5);
    expect(result.rejects).toHaveLength(5);
    expect(result.rejects[0]!.reason).toBe(`No column can be added for "c${COLUMNS_MAX - 5}"`);
  });
});
