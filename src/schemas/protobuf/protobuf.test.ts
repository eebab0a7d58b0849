import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { descriptorsOfBuf, differencesFromBuf } from '../../../test/support/buf-descriptors.ts';
import { problemsOf, schemaOf } from '../../../test/support/schema-helpers.ts';

const proto = (text: string, imports = {}) => schemaOf('PROTOBUF', `syntax = "proto3"; ${text}`, imports);
const hex = (text: string) => Buffer.from(text, 'hex');

describe('a .proto file', () => {
  it('has the descriptor that buf builds, also after it is printed', () => {
    const folder = join(import.meta.dirname, '../../../test/fixtures/protobuf');
    const files = descriptorsOfBuf(folder);
    expect(files.own).toHaveLength(4);
    expect(files.own.flatMap((name) => differencesFromBuf(folder, files, name))).toEqual([]);
  });

  it('is the same schema as its descriptor, whatever its comments', () => {
    const schema = proto('package p; /* c */ message A { map<string, A> by_name = 1; // d\n }');
    const serialized = schemaOf('PROTOBUF', schema.formatted('serialized'));
    expect(serialized.texts(false).exact).toBe(schema.texts(false).exact);
    expect(serialized.texts(false).stored).toBe(
      'syntax = "proto3";\npackage p;\n\nmessage A {\n  map<string, .p.A> by_name = 1;\n}\n',
    );
    expect(schema.texts(false).stored).toContain('// d');
  });

  it('imports the files of Google and Confluent without a reference', () => {
    const types =
      'calendar_period color date datetime dayofweek decimal expr fraction interval latlng localized_text money month phone_number postal_address quaternion timeofday';
    const names = [
      ...types.split(' ').map((name) => `google/type/${name}`),
      'confluent/meta',
      'confluent/type/decimal',
    ];
    const schema = proto(`${names.map((name) => `import "${name}.proto";`).join('')}
      message A { confluent.type.Decimal a = 1 [(confluent.field_meta) = { tags: ["PII"] params: [{ key: "k" value: "v" }] }]; }`);
    expect(schema.texts(false).exact).toContain(
      '[(confluent.field_meta) = { params: { key: "k" value: "v" } tags: "PII" }]',
    );
  });

  it.each([
    ['message A { int32 a = 1; int32 b = 1; }', /duplicate id 1/],
    ['enum E { A = 0; B = 4294967296; }', /invalid int32: 4294967296/],
    ['message A { B b = 1; }', /Field A.b has the unknown type B/],
    ['import "b.proto";', /imports b.proto, but has no reference/],
    ['message A {\n\n int32 a = ; }', /line 3/],
    ['message A { int32 a = 0; }', /has the number 0/],
    ['message A { map<float, A> a = 1; }', /Line 1 has a map/],
    ['message A { option', /Line 1 has an option/],
    ['message A {'.repeat(5_000), /depth/],
  ])('is rejected with a reason (%#)', (text, reason) => expect(() => proto(text)).toThrow(reason));

  it.each([
    ['syntax = "proto2"; message A { optional A a = 1 [default = 1]; }', /A.a is repeated or a message/],
    ['syntax = "proto2"; message A { reserved "é"; }', /reserves "é"/],
    ['syntax = "proto2"; message A { optional group SomeItem = 1 {} optional int32 someitem = 2; }', /same camel-case/],
  ])('is rejected in proto2 (%#)', (text, reason) => expect(() => schemaOf('PROTOBUF', text)).toThrow(reason));

  it('is rejected if its imports form a circle', () => {
    const imports = { 'a.proto': 'import "b.proto";', 'b.proto': 'import "a.proto";' };
    expect(() => proto('import "a.proto";', imports)).toThrow(/imports itself/);
  });
});

describe('the compatibility of Protobuf schemas', () => {
  const problems = (reader: string, writer: string, syntax = 'proto3') =>
    problemsOf(
      'PROTOBUF',
      ...([reader, writer].map((body) => `syntax = "${syntax}"; message A { ${body} }`) as [string, string]),
    );

  it.each([
    ['int32 renamed = 1; string added = 3;', 'int32 a = 1; bool removed = 2;'],
    ['uint64 a = 1; bytes b = 2; repeated string c = 3;', 'enum E { X = 0; } E a = 1; string b = 2; string c = 3;'],
    ['oneof o { int32 a = 1; int32 added = 2; }', 'int32 a = 1;'],
    ['oneof o { int32 a = 1; } int32 b = 2;', 'oneof o { int32 a = 1; int32 b = 2; }'],
    ['oneof o { int32 a = 1; } oneof p { int32 b = 2; }', 'oneof o { int32 a = 1; int32 b = 2; }'],
    ['optional int32 a = 1; message Added {}', 'int32 a = 1;'],
  ])('allows %s after %s', (reader, writer) => expect(problems(reader, writer)).toEqual([]));

  it.each([
    ['sint32 a = 1;', 'int32 a = 1;', 'A.a (field 1) is int32 in version 1, but sint32 in the new schema'],
    ['repeated int32 a = 1;', 'int32 a = 1;', 'but repeated int32'],
    ['map<string, string> a = 1;', 'map<string, int32> a = 1;', 'is map<string, int32>'],
    ['oneof renamed { int32 a = 1; }', 'oneof o { int32 a = 1; int32 b = 2; }', 'A.b (field 2) is in oneof o'],
    ['', 'message B {}', 'Message A.B is in version 1, but not in the new schema'],
    ['oneof o { int32 a = 1; }', 'oneof o { int32 a = 1; int32 b = 2; }', 'A.b (field 2) is in oneof o'],
    ['oneof o { int32 a = 1; int32 b = 2; }', 'int32 a = 1; int32 b = 2;', 'Oneof o of the new schema takes in'],
    ['oneof o { int32 a = 1; int32 b = 2; }', 'oneof o { int32 a = 1; } int32 b = 2;', 'takes in A.b (field 2)'],
  ])('rejects %s after %s', (reader, writer, reason) => {
    expect(problems(reader, writer)).toEqual([expect.stringContaining(reason)]);
  });

  it('rejects a required field on one side, and another package', () => {
    expect(problems('required int32 a = 1;', '', 'proto2')).toHaveLength(1);
    expect(problems('', 'required int32 a = 1;', 'proto2')).toHaveLength(1);
    expect(problemsOf('PROTOBUF', 'package a;', 'package b;')).toEqual([expect.stringContaining('The package is b')]);
  });
});

describe('Protobuf values', () => {
  const schema = proto(
    'message A { uint64 n = 1; } message B { map<string, int32> m = 1; message C { string s = 1; } }',
  );

  const named = (name: string) => ({ name, setting: '--message' });

  it('are found by their indexes, and without any by their name or as the only message', () => {
    expect(schema.toJson(hex('000801'))).toBe('{"n":"1"}');
    expect(schema.toJson(hex('0801'), named('A'))).toBe('{"n":"1"}');
    expect(() => schema.toJson(hex('0801'))).toThrow('does not say which message');
    expect(proto('message A { uint64 n = 1; }').toJson(hex(''))).toBe('{"n":"0"}');
    expect(schema.toJson(hex('0402020a0178'))).toBe('{"s":"x"}');
    expect(() => schema.toJson(hex('0008'))).toThrow(/not Protobuf of this schema/);
  });

  it('get the indexes of the named message', () => {
    expect(schema.fromJson('{"s":"x"}', named('B.C'))).toEqual(hex('0402020a0178'));
    const deep = proto('message A { message B { message C { message D { int32 n = 1; } } } }');
    expect(deep.toJson(deep.fromJson('{"n":1}', named('A.B.C.D')))).toBe('{"n":1}');
  });

  it('keep all 64 bits', () => {
    const payload = schema.fromJson('{"n":18446744073709551615}');
    expect(schema.toJson(payload)).toBe('{"n":"18446744073709551615"}');
    expect(schema.toRow(payload).fields).toEqual([2n ** 64n - 1n]);
  });

  it('keep the fields that the schema lacks, at any depth', () => {
    const older = proto('message A { repeated B lines = 1; } message B { int32 n = 1; }');
    const payload = hex('000a000a031a017810cf0f');
    const unknown = { '@unknown': { 2: [{ varint: '1999' }], 'lines[1].3': [{ bytes: 'eA==' }] } };
    expect(JSON.parse(older.toRow(payload).rest!)).toEqual(unknown);
    expect(JSON.parse(older.toJson(payload))).toEqual({ lines: [{ n: 0 }, { n: 0 }], ...unknown });
    expect(older.toRow(hex('000a00')).rest).toBeUndefined();
  });

  it('have the default of an unset proto2 field, except in a oneof', () => {
    const text = `syntax = "proto2"; enum E { X = 0; Y = 1; } message A { optional int32 a = 1 [default = 1];
      optional E e = 2 [default = Y]; optional int32 b = 3; oneof o { int32 c = 4 [default = 1]; } }`;
    expect(schemaOf('PROTOBUF', text).toRow(hex('00')).fields).toEqual([1, 'Y', null, null]);
  });

  it('show an Any of an unknown type as bytes', () => {
    const withAny = proto('import "google/protobuf/any.proto"; message A { google.protobuf.Any a = 1; }');
    expect(withAny.toJson(hex('000a090a03782f5912020801'))).toBe('{"a":{"value":"CAE=","@type":"x/Y"}}');
  });

  it('become rows with zeros for fields without presence, and native times', () => {
    const typed = proto(`import "google/protobuf/timestamp.proto"; import "google/protobuf/wrappers.proto";
      message A { int32 a = 1; optional int32 b = 2; google.protobuf.Timestamp at = 3; google.protobuf.BoolValue w = 4; A self = 5; }`);
    const { shape, fields } = typed.toRow(
      typed.fromJson('{"at":"1969-12-31T23:59:59.000001999Z","w":false,"self":{"b":1}}'),
    );
    expect(fields).toEqual([0, null, -999_999, false, '{"a":0,"b":1}']);
    expect(shape.fields[2]).toEqual({ name: 'at', keys: ['#A:3'], shape: { kind: 'value', type: 'timestamptz' } });
  });
});
