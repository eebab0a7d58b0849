import avsc from 'avsc';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { drawAvro, pairsOf } from '../../../test/support/schema-arbitraries.ts';
import { avroRecord, problemsOf, SIDES, schemaOf } from '../../../test/support/schema-helpers.ts';
import { SchemaError } from '../schema-error.ts';

const avro = (schema: unknown, imports = {}) => schemaOf('AVRO', schema, imports);
const schemas = pairsOf(drawAvro).map(([schema]) => schema);
const withField = (type: unknown, more = {}) => ({
  type: 'record',
  name: 'Order',
  fields: [{ name: 'a', type, ...more }],
});
const hex = (text: string) => Buffer.from(text, 'hex');

describe('the text of an Avro schema', () => {
  it('ignores white space, the order of attributes, wrapped primitives and full names', () => {
    const one = '{"fields":[{"type":{"type":"string"}, "name":"a", "x":1, "b":2}], "name":"n.R", "type":"record"}';
    const other = { type: 'record', namespace: 'n', name: 'R', fields: [{ name: 'a', b: 2, type: 'string', x: 1 }] };
    expect(avro(one).texts(false).exact).toBe(
      '{"type":"record","name":"R","namespace":"n","fields":[{"name":"a","type":"string","b":2,"x":1}]}',
    );
    expect(avro(other).texts(false)).toEqual(avro(one).texts(false));
  });

  it('keeps docs and the digits of a default', () => {
    const text =
      '{"type":"record","name":"R","doc":"d","fields":[{"name":"a","type":"long","default":9223372036854775807}]}';
    expect(avro(text).texts(false).stored).toBe(text);
  });

  it('names imported types, and writes them out in its loose form', () => {
    const money = avroRecord('m.Money', { cents: 'long' });
    const texts = avro(withField('m.Money'), { money }).texts(false);
    expect(texts.stored).toContain('"type":"m.Money"');
    expect(texts.loose).toBe(avro(withField(money)).texts(false).loose);
  });

  it('parses to itself', async () => {
    await fc.assert(
      fc.property(schemas, (schema) => {
        const { stored } = avro(schema).texts(false);
        expect(avro(stored).texts(false).stored).toBe(stored);
        expect(problemsOf('AVRO', stored, schema)).toEqual([]);
      }),
    );
  });

  it.each([
    ['{"type":', /not valid JSON/],
    [withField('strin'), /Field Order.a has the unknown type "strin"/],
    [withField(['int', 'int']), /two branches of type int/],
    [withField({ type: 'array' }), /needs "items"/],
    [avroRecord('Order', { 'a-b': 'int' }), /a field named "a-b"/],
    [withField(withField('int')), /defines Order a second time/],
    [{ type: 'enum', name: 'E', symbols: ['A'], default: 'B' }, /none of its symbols/],
    ['['.repeat(100_000), /nested more than 100/],
    [`${'{"type":"array","items":'.repeat(150)}"int"${'}'.repeat(150)}`, /nested more than 100/],
  ])('is rejected with a reason (%#)', (schema, reason) => expect(() => avro(schema)).toThrow(reason));
});

describe('the compatibility of Avro schemas', () => {
  const enumOf = (symbols: string[], more = {}) => withField({ type: 'enum', name: 'E', symbols, ...more });

  it.each([
    [withField('long'), withField('int')],
    [withField(['null', 'double']), withField('float')],
    [withField('int', { default: 0 }), avroRecord('Order', {})],
    [withField('int', { aliases: ['b'] }), avroRecord('Order', { b: 'int' })],
    [avroRecord('a.Order', {}), avroRecord('b.Order', {})],
    [avroRecord('New', {}, { aliases: ['Old'] }), avroRecord('Old', {})],
    [enumOf(['A'], { default: 'A' }), enumOf(['A', 'B'])],
    [withField(['null', 'Order']), withField(['null', 'Order'])],
  ])('follows the rules of resolution (%#)', (reader, writer) =>
    expect(problemsOf('AVRO', reader, writer)).toEqual([]),
  );

  it.each([
    [withField('int'), avroRecord('Order', {}), 'Order.a has no default in the new schema, and version 1 lacks it'],
    [withField('int'), withField('long'), 'Order.a is long in version 1, but int in the new schema'],
    [withField(['null', 'int']), withField(['int', 'string']), 'Order.a can be string in version 1'],
    [enumOf(['A']), enumOf(['A', 'B']), 'that the new schema lacks: B'],
    [avroRecord('New', {}), avroRecord('Old', {}), 'Add the alias Old'],
  ])('names the field that breaks it (%#)', (reader, writer, reason) => {
    expect(problemsOf('AVRO', reader, writer)).toEqual([expect.stringContaining(reason)]);
  });

  it('warns of a changed unit or scale', () => {
    const timed = (unit: string) => avro(withField({ type: 'long', logicalType: `timestamp-${unit}` }));
    expect(timed('micros').canRead(timed('millis'), SIDES)).toEqual({
      problems: [],
      warnings: [expect.stringContaining('in ms in version 1')],
    });
  });

  it.each([
    ['string', null, ''],
    [['null', 'int'], 'null', null],
    ['int', 2 ** 31, -(2 ** 31)],
    ['long', 1.5, 0],
    [{ type: 'array', items: 'int' }, ['1'], [1]],
    [{ type: 'map', values: 'int' }, { a: null }, { a: 1 }],
    [avroRecord('Inner', { a: 'null' }), {}, { a: null }],
  ])('rejects a default that is not a %j, if the reader needs it', (type, wrong, right) => {
    const [reader, without] = [withField(type, { default: wrong }), avroRecord('Order', {})];
    expect(problemsOf('AVRO', reader, without)).toEqual([expect.stringContaining('not of its type')]);
    expect(problemsOf('AVRO', reader, reader)).toEqual([]);
    expect(problemsOf('AVRO', withField(type, { default: right }), without)).toEqual([]);
  });
});

describe('Avro values', () => {
  it('keep all 64 bits of a long', async () => {
    const long = avro('"long"');
    expect(long.toJson(hex('8580808080808010'))).toBe('-4503599627370499');
    await fc.assert(
      fc.property(fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n), (value) => {
        expect(long.toJson(long.fromJson(`${value}`))).toBe(`${value}`);
        expect(BigInt(long.toRow(long.fromJson(`${value}`)).fields[0] as bigint)).toBe(value);
      }),
    );
  });

  it('are not ruled out for being long, or for having blocks with sizes', () => {
    const list = avro({ type: 'array', items: 'int' });
    for (const bytes of [list.fromJson(JSON.stringify(Array(5_000).fill(1))), hex('0304020400')])
      expect(list.mayHaveWritten!(bytes)).toBe(true);
  });

  it('are encoded as avsc encodes them', () => {
    const schema = avroRecord('R', {
      e: { type: 'enum', name: 'E', symbols: ['A', 'B'] },
      m: { type: 'map', values: ['null', 'long'] },
      u: ['int', 'string', { type: 'array', items: 'float' }],
    });
    const bytes = avsc.Type.forSchema(schema as avsc.Schema).toBuffer({ e: 'B', m: { a: null, b: 7 }, u: [0.1] });
    const json = '{"e":"B","m":{"a":null,"b":7},"u":{"array":[0.1]}}';
    expect(avro(schema).toJson(bytes)).toBe(json);
    expect(avro(schema).fromJson(json)).toEqual(bytes);
    expect(avro(schema).fromJson('{"e":"B","m":{"a":null,"b":{"long":7}},"u":[0.1]}')).toEqual(bytes);
  });

  it('show decimals and times for people, and keep any name', () => {
    const schema = avro(`{"type":"record","name":"R","fields":[
      {"name":"__proto__","type":{"type":"bytes","logicalType":"decimal","precision":38,"scale":2}},
      {"name":"größe","type":{"type":"long","logicalType":"timestamp-nanos"}},
      {"name":"day","type":{"type":"int","logicalType":"date"},"default":-1}]}`);
    const given = '{"__proto__":-123456789012345678901234567890.05,"größe":"1969-12-31T23:59:59.999999999Z"';
    expect(schema.toJson(schema.fromJson(`${given}}`))).toBe(`${given},"day":"1969-12-31"}`);
  });

  it.each([
    ['{}', 'a is missing, and has no default'],
    ['{"a":[1],"b":1}', 'b is not a field of Order'],
    ['{"a":[1,2147483648]}', 'a[1] must be an int, not 2147483648'],
    ['{"a":[1.5]}', 'a[0] must be an int, not 1.5'],
  ])('reject %s with the name of the field', (json, reason) => {
    expect(() => avro(withField({ type: 'array', items: 'int' })).fromJson(json)).toThrow(reason);
  });

  it('cannot state more items than their bytes allow', () => {
    expect(() => avro({ type: 'array', items: 'null' }).toJson(hex('feffffffff0f00'))).toThrow(/more values/);
    let doubling: unknown = avroRecord('R0', {});
    for (let at = 1; at < 60; at++) doubling = avroRecord(`R${at}`, { a: doubling, b: `R${at - 1}` });
    expect(() => avro(doubling).toRow(hex(''))).toThrow(/more values/);
    expect(() => avro(withField('Order')).toJson(hex(''))).toThrow(SchemaError);
  });

  it('put a value that its column cannot hold into the rest', () => {
    const schema = avro(withField({ type: 'long', logicalType: 'timestamp-millis' }));
    expect(schema.toRow(schema.fromJson('{"a":9223372036854775807}'))).toMatchObject({
      fields: [null],
      rest: '{"a":9223372036854775807}',
    });
  });

  it('either decode to JSON that encodes to the same value, or are rejected', async () => {
    let decoded = 0;
    const payloads = fc.array(fc.constantFrom(0, 0, 0, 2, 2, 4, 1, 65, 0x81, 0xff), { maxLength: 12 });
    await fc.assert(
      fc.property(schemas, payloads, (text, bytes) => {
        const schema = avro(text);
        for (let length = 0; length <= bytes.length; length++) {
          const payload = Uint8Array.from(bytes.slice(0, length));
          let json: string;
          try {
            json = schema.toJson(payload);
          } catch (error) {
            expect(error).toBeInstanceOf(SchemaError);
            continue;
          }
          decoded++;
          const valid = schema.fromJson(json);
          expect(schema.mayHaveWritten!(valid)).toBe(true);
          if (text !== 'bytes') expect(schema.mayHaveWritten!(Buffer.of(...valid, 0))).toBe(false);
          const { shape, fields } = schema.toRow(payload);
          expect(fields).toHaveLength(shape.fields.length);
          expect(JSON.parse(schema.toJson(schema.fromJson(json)))).toEqual(JSON.parse(json));
        }
      }),
      { numRuns: 300 },
    );
    expect(decoded).toBeGreaterThan(30);
  });
});
