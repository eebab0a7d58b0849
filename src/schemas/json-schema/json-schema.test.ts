import { Validator } from '@cfworker/json-schema';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { drawJsonSchema, jsonValues, pairsOf } from '../../../test/support/schema-arbitraries.ts';
import { problemsOf, SIDES, schemaOf } from '../../../test/support/schema-helpers.ts';
import { SchemaError } from '../schema-error.ts';

const json = (schema: unknown, imports = {}) => schemaOf('JSON', schema, imports);
const open = (properties: object, more = {}) => ({ type: 'object', properties, ...more });
const closed = (properties: object, more = {}) => open(properties, { additionalProperties: false, ...more });
const [text, integer] = [{ type: 'string' }, { type: 'integer' }];

describe('a JSON Schema', () => {
  it('depends on the order of its keys unless it is normalized', () => {
    const [one, other] = [
      json('{ "type": "integer", "maximum": 9223372036854775807 }'),
      json('{"maximum":9223372036854775807,"type":"integer"}'),
    ];
    expect(one.texts(false).exact).toBe('{"type":"integer","maximum":9223372036854775807}');
    expect(one.texts(true).exact).toBe(other.texts(false).exact);
  });

  it.each([
    [{ $ref: 'https://example.com/a.json' }, /no reference of that name. The registry fetches nothing/],
    [{ $ref: '#/definitions/a' }, /does not exist/],
    [{ $ref: '#' }, /in a circle/],
    [{ $defs: { a: { anyOf: [{ $ref: '#/$defs/b' }] }, b: { $ref: '#/$defs/a' } } }, /in a circle/],
    [open({ a: { type: 'text' } }), /#\/properties\/a\/type must be one or a list of/],
    [open({ a: 'string' }), /#\/properties\/a must be an object, true or false/],
    [`${'{"not":'.repeat(150)}{}${'}'.repeat(150)}`, /nested more than 100/],
  ])('is rejected with a reason (%#)', (schema, reason) => expect(() => json(schema)).toThrow(reason));

  it('finds references by name, address and anchor', () => {
    const schema = {
      $id: 'https://example.com/order.json',
      ...open({ a: { $ref: 'a.json#/$defs/n' }, b: { $ref: 'b.json#here' } }),
    };
    const imports = {
      'a.json': { $defs: { n: integer } },
      b: { $id: 'https://example.com/b.json', $defs: { x: { $anchor: 'here', ...text } } },
    };
    expect(json(schema, imports).toRow(Buffer.from('{"a":1,"b":"x"}'))).toMatchObject({
      fields: [1, 'x'],
      rest: undefined,
    });
  });

  it('validates what is produced', () => {
    const schema = json(closed({ a: { $ref: 'a.json' } }), { 'a.json': integer });
    expect(Buffer.from(schema.fromJson('{ "a": 9223372036854775807 }')).toString()).toBe('{"a":9223372036854775807}');
    expect(() => schema.fromJson('{"a":"x"}')).toThrow(/^a: .*integer/);
    expect(() => schema.fromJson('{"b":1}')).toThrow(/"b"/);
  });

  it.each([
    [{ $schema: 'http://json-schema.org/draft-06/schema#' }, {}],
    [
      { $schema: 'http://json-schema.org/draft-07/schema#' },
      { $schema: 'https://json-schema.org/draft/2020-12/schema' },
    ],
    [{ $id: 'https://example.com/shop/order.json' }, { $id: 'https://example.com/other.json' }],
    [{ $id: 'order' }, { $id: 'a.json' }],
  ])('validates with %j and a reference with %j', (root, imported) => {
    const schema = json({ ...closed({ a: { $ref: 'a.json' } }), ...root }, { 'a.json': { ...integer, ...imported } });
    expect(() => schema.fromJson('{"a":1}')).not.toThrow();
    expect(() => schema.fromJson('{"a":"x"}')).toThrow(/^a: .*integer/);
  });

  it('keeps in the rest what its columns cannot hold', () => {
    const schema = json(
      open({
        id: integer,
        n: { type: 'number' },
        items: { type: 'array', items: open({ at: { ...text, format: 'date' } }) },
      }),
    );
    const value =
      '{"id":9223372036854775807,"n":0.12345678901234567891,"items":[{"at":"1970-01-02"},{"at":5,"x":1}],"y":null}';
    expect(schema.toRow(Buffer.from(value))).toMatchObject({
      fields: [2n ** 63n - 1n, expect.closeTo(0.123456789), [[1], [null]]],
      rest: '{"n":0.12345678901234567891,"items":[null,{"at":5,"x":1}],"y":null}',
    });
  });
});

describe('the compatibility of JSON Schemas', () => {
  const event = (kind: string, more = {}) => closed({ kind: { const: kind }, ...more }, { required: ['kind'] });
  const tree = (more: object) => closed({ children: { type: 'array', items: { $ref: '#' } }, ...more });

  it.each([
    [closed({ a: text, b: text }), closed({ a: text })],
    [open({}), open({ a: text }, { required: ['a'] })],
    [
      { type: 'number', minimum: 0 },
      { type: 'integer', exclusiveMinimum: 0 },
    ],
    [{ enum: ['a', 'b'], maxLength: 1 }, { const: 'a' }],
    [{ oneOf: [{ type: 'null' }, text] }, text],
    [{ type: ['null', 'string'] }, { oneOf: [{ type: 'null' }, text] }],
    [{ oneOf: [event('a', { x: text }), event('b'), event('c')] }, { oneOf: [event('a'), event('b')] }],
    [tree({ a: text }), tree({})],
    [{ not: { ...text, title: 'new' }, description: 'd' }, { not: text }],
  ])('holds if the reader accepts more (%#)', (reader, writer) =>
    expect(problemsOf('JSON', reader, writer)).toEqual([]),
  );

  it.each([
    [open({ a: text }), open({}), 'a can be anything in version 1, but the new schema restricts it'],
    [closed({}), closed({ a: text }), 'a is allowed in version 1, but not in the new schema'],
    [open({}, { required: ['a'] }), open({}), 'a is required in the new schema, but not in version 1'],
    [open({ a: open({ b: integer }) }), open({ a: open({ b: { type: 'number' } }) }), 'a.b can be of type number'],
    [{ enum: ['a'] }, { enum: ['a', 'b'] }, 'can be "b" in version 1'],
    ['{"maximum":9223372036854775806}', '{"maximum":9223372036854775807}', 'has "maximum"'],
    [{ oneOf: [open({ a: text }), open({ b: text })] }, open({ a: text }), 'may match several branches'],
  ])('names the property that breaks it (%#)', (reader, writer, reason) => {
    expect(problemsOf('JSON', reader, writer)).toEqual([expect.stringContaining(reason)]);
  });

  it.each([
    [{ not: integer }, { not: { type: 'number' } }],
    [{ not: integer }, text],
    [{ dependencies: { a: ['b'] } }, { dependencies: { a: ['b', 'c'], d: ['a'] } }],
    [{ dependencies: { a: open({ b: { type: 'number' } }) } }, { dependencies: { a: open({ b: integer }) } }],
    [{ dependentSchemas: { a: { required: ['b'] } } }, { dependentSchemas: { a: { required: ['b', 'c'] } } }],
    [closed({ a: text, b: text }, { dependentRequired: { b: ['a'] } }), closed({ a: text })],
  ])('takes %j for looser than %j', (looser, stricter) => {
    expect(problemsOf('JSON', looser, stricter)).toEqual([]);
    expect(problemsOf('JSON', stricter, looser)).not.toEqual([]);
  });

  it('ends a recursion through "not"', () => {
    const negated = (b: object) => open({ a: { not: { $ref: '#' } }, b });
    expect(problemsOf('JSON', negated({ type: 'number' }), negated(integer))).toEqual([
      expect.stringContaining('"not"'),
    ]);
  });

  it('names each place where a changed definition is used', () => {
    const order = (zip: object) =>
      open({ from: { $ref: '#/$defs/a' }, to: { $ref: '#/$defs/a' } }, { $defs: { a: open({ zip }) } });
    const places = problemsOf('JSON', order(integer), order(text)).map((problem) => problem.split(' ')[0]);
    expect(places).toEqual(['from.zip', 'to.zip']);
  });

  it('does not give up on definitions that all refer to each other', () => {
    const names = [...'abcdefghijkl'];
    const links = Object.fromEntries(names.map((name) => [name, { $ref: `#/$defs/${name}` }]));
    const graph = (id: object) => ({ $defs: Object.fromEntries(names.map((name) => [name, open({ ...links, id })])) });
    const reader = open({ graph: { anyOf: [links.a, open({})] } }, graph(integer));
    expect(problemsOf('JSON', reader, open({ graph: links.a }, graph(text)))).toEqual([]);
  });

  it('looks into references', () => {
    const [reader, writer] = [integer, text].map((a) => json(open({ a: { $ref: 'a.json' } }), { 'a.json': a }));
    expect(reader!.canRead(writer!, SIDES).problems).toHaveLength(1);
  });

  it('is never claimed if a value passes only the writer', async () => {
    const values = await fc.sample(jsonValues, { numRuns: 400, seed: 1 });
    let proven = 0;
    await fc.assert(
      fc.property(pairsOf(drawJsonSchema), ([reader, writer]) => {
        expect(problemsOf('JSON', writer, writer)).toEqual([]);
        if (JSON.stringify(reader) === JSON.stringify(writer) || problemsOf('JSON', reader, writer).length > 0) return;
        proven++;
        const [read, written] = [reader, writer].map(
          (schema) => new Validator(structuredClone(schema), { defaultDraft: '7' }),
        );
        expect(values.filter((value) => written!.validate(value).valid && !read!.validate(value).valid)).toEqual([]);
      }),
      { numRuns: Number(process.env.SCHEMA_RUNS ?? 600) },
    );
    expect(proven).toBeGreaterThan(20);
  });
});

it('a recursive schema with patterns is compared with one that has other patterns', () => {
  const tree = (pattern: string) => ({
    patternProperties: { [pattern]: { anyOf: [{ type: 'integer' }, { $ref: '#' }] } },
    additionalProperties: { anyOf: [{ type: 'integer' }, { $ref: '#' }] },
  });
  expect(problemsOf('JSON', tree('^a'), tree('^b'))).toEqual([]);
});

it('a schema that the validator cannot load refuses values with a SchemaError', () => {
  const twins = { a: { $id: 'same', type: 'string' }, b: { $id: 'same', type: 'integer' } };
  expect(() => schemaOf('JSON', { definitions: twins }).fromJson('1')).toThrow(SchemaError);
});

it.each(['draft-04/schema#', 'draft-06/schema#', 'draft-07/schema#', 'draft/2020-12/schema'])(
  'values are validated against a schema of %s',
  (draft) => {
    const schema = schemaOf('JSON', { $schema: `http://json-schema.org/${draft}`, type: 'integer' });
    expect(() => schema.fromJson('1')).not.toThrow();
    expect(() => schema.fromJson('"one"')).toThrow(/integer/);
  },
);
