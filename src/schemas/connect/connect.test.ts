import { expect, test } from 'vitest';
import { ConnectEnvelopes, parseSchema } from '../parse-schema.ts';

const INFINITY = 2n ** 63n - 1n;
const time = (type: string, name: string) => ({ type, name: `io.debezium.time.${name}` });
const connect = (type: string, name: string) => ({ type, name: `org.apache.kafka.connect.data.${name}` });
const decimal = (scale: number, precision?: number) => ({
  ...connect('bytes', 'Decimal'),
  parameters: { scale: `${scale}`, 'connect.decimal.precision': precision?.toString() },
});
const VARIABLE = { type: 'struct', name: 'io.debezium.data.VariableScaleDecimal' };
const map = (keys: string) => ({ type: 'map', keys: { type: keys }, values: { type: 'int8' } });
const envelope = (schema: object, payload: string) =>
  Buffer.from(`{"schema":${JSON.stringify(schema)},"payload":${payload}}`);

type Case = [schema: { type: string; name?: string }, json: string, column: string, datum: unknown, rest?: string];

const TIMES: Case[] = [
  [connect('int32', 'Date'), '-3', 'date', -3],
  [connect('int32', 'Time'), '5', 'long', 5_000],
  [connect('int64', 'Timestamp'), '5', 'timestamptz', 5_000],
  [time('int32', 'Date'), '-2147472692', 'date', 2 ** 31 - 1],
  [time('int32', 'Date'), '-2147472691', 'date', 1 - 2 ** 31],
  [time('int32', 'Time'), '5', 'long', 5_000],
  [time('int64', 'MicroTime'), '5', 'long', 5],
  [time('int64', 'Timestamp'), '5', 'timestamp', 5_000],
  [time('int64', 'Timestamp'), '9223372036825200000', 'timestamp', INFINITY],
  [time('int64', 'MicroTimestamp'), '-9223372036832400000', 'timestamp', -INFINITY],
  [time('int64', 'NanoTimestamp'), '5000', 'timestamp', 5n],
  [time('int64', 'NanoTimestamp'), '-1', 'timestamp', -1n, '-1'],
  [time('string', 'ZonedTimestamp'), '"1970-01-01T01:00:00.5+01:00"', 'timestamptz', 500_000],
  [time('string', 'ZonedTimestamp'), '"-infinity"', 'timestamptz', -INFINITY],
  [time('string', 'ZonedTimestamp'), '"soon"', 'timestamptz', null, '"soon"'],
  [time('string', 'IsoTimestamp'), '"1970-01-01T00:00:01Z"', 'timestamp', 1e6],
  [time('string', 'IsoDate'), '"1970-01-03Z"', 'date', 2],
  [time('string', 'IsoTime'), '"00:00:01.0000001Z"', 'long', 1e6, '"00:00:01.0000001Z"'],
];

test.each<Case>([
  ...TIMES,
  [decimal(2, 10), '"B88="', 'decimal(10,2)', 1999],
  [decimal(2), '-19.9', 'decimal(38,2)', -1990],
  [decimal(2, 3), '"B88="', 'decimal(3,2)', null, '19.99'],
  [decimal(2), '0.001', 'decimal(38,2)', null, '0.001'],
  [decimal(2, 50), '"/w=="', 'string', '-0.01'],
  [decimal(-2, 5), '"B88="', 'string', '199900'],
  [VARIABLE, '{"scale":4,"value":"MDk="}', 'string', '1.2345'],
  [VARIABLE, '{"scale":2000000000,"value":"AQ=="}', 'string', '1e-2000000000'],
  [{ type: 'int64' }, '9007199254740993', 'long', 9007199254740993n],
  [{ type: 'int32' }, '2147483648', 'int', null, '2147483648'],
  [{ type: 'double' }, '"NaN"', 'double', Number.NaN],
  [{ type: 'bytes' }, '"no base64"', 'binary', null, '"no base64"'],
  [map('string'), '{"a":1,"payload":null}', 'map', ['a', 1, 'payload', null]],
  [map('int32'), '[[1,2]]', 'map', [1, 2]],
  [map('int32'), '[[1,2],[1,3]]', 'map', null, '[[1,2],[1,3]]'],
])("in Connect's JSON, %j turns %s into a %s", (schema, json, column, datum, rest) => {
  const envelopes = new ConnectEnvelopes();
  const [first, second] = [0, 1].map(() => envelopes.toRow(envelope(schema, json))!);
  const { shape } = first!.shape.fields[0]!;
  expect(shape.kind === 'value' ? shape.type : shape.kind).toBe(column);
  expect(first).toMatchObject({ fields: [datum], rest: rest && `{"value":${rest}}` });
  expect(second).toEqual(first);
  expect(second!.shape).toBe(first!.shape);
});

test.each(TIMES)('in Avro, %j turns %s into a %s', ({ type, name }, json, column, datum, rest) => {
  const plain = { type: { int32: 'int', int64: 'long' }[type] ?? type };
  const parse = (schema: object) => parseSchema({ type: 'AVRO', text: JSON.stringify(schema), imports: [] });
  const row = parse({ ...plain, 'connect.name': name }).toRow(parse(plain).fromJson(json), { hasDebeziumTypes: true });
  expect(row).toMatchObject({
    shape: { fields: [{ shape: { type: column } }] },
    fields: [datum],
    rest: rest && `{"value":${rest}}`,
  });
});

test('in Avro, a time can be a branch of a union', () => {
  const text = JSON.stringify(['int', { type: 'string', 'connect.name': 'io.debezium.time.IsoDate' }]);
  const schema = parseSchema({ type: 'AVRO', text, imports: [] });
  expect(schema.toRow(Buffer.from('\x02\x141970-01-03'), { hasDebeziumTypes: true }).fields.flat()).toContain(2);
});

test('an envelope has a valid schema and a payload in any order, and nothing else', () => {
  const envelopes = new ConnectEnvelopes();
  const schema = { type: 'struct', fields: [{ field: 'a', type: 'int8', default: 7 }] };
  const pretty = Buffer.from(JSON.stringify({ payload: { a: null, b: 2 }, schema }, null, 2));
  expect(envelopes.toRow(pretty)).toMatchObject({ fields: [null], rest: '{"b":2}' });
  expect(envelopes.toRow(envelope(schema, '{"a":1},"more":{}'))).toBeUndefined();
  expect(() => envelopes.toRow(envelope({ type: 'object' }, '{}'))).toThrow('has the type "object"');
});
