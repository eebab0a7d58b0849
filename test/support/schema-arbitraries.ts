/** Generates schemas from a small vocabulary, so that two of them often differ in one place only. */
import * as fc from 'fast-check';

type Draw = <Item>(...items: Item[]) => Item;

/** Two schemas from the same choices, of which a few are changed for the second. */
export function pairsOf<Schema>(build: (draw: Draw) => Schema): fc.Arbitrary<[Schema, Schema]> {
  const choices = fc.array(fc.noBias(fc.nat(9_999)), { minLength: 120, maxLength: 120 });
  const changes = fc.array(fc.tuple(fc.noBias(fc.nat(24)), fc.nat(9_999)), { minLength: 1, maxLength: 2 });
  const from = (numbers: number[]) => {
    let at = 0;
    return build((...items) => items[(numbers[at++] ?? 0) % items.length]!);
  };
  return fc
    .tuple(choices, changes)
    .map(([numbers, changed]) => [from(numbers), from(numbers.map((each, at) => new Map(changed).get(at) ?? each))]);
}

const PRIMITIVES = ['null', 'boolean', 'int', 'long', 'float', 'double', 'bytes', 'string'];
const LOGICAL = [
  { type: 'int', logicalType: 'date' },
  { type: 'long', logicalType: 'timestamp-millis' },
  { type: 'long', logicalType: 'timestamp-nanos' },
  { type: 'long', logicalType: 'local-timestamp-micros' },
  { type: 'bytes', logicalType: 'decimal', precision: 30, scale: 2 },
];

export function drawAvro(draw: Draw): unknown {
  const defined: string[] = [];
  const open: string[] = [];
  const naming = (kind: string) => {
    const name = `${draw('a', 'a', 'a', 'b')}.${kind}${draw('X', 'X', 'X', 'Y')}${defined.length}`;
    defined.push(name);
    return { name, ...draw({}, {}, { aliases: [`a.${kind}X${defined.length - 1}`] }) };
  };
  const record = (depth: number) => {
    const head = naming('R');
    open.push(head.name);
    const names = draw(['a'], ['a', 'b'], ['a', 'b', 'c'], ['b', 'a'], ['a', 'd'], []);
    const fields = names.map((name) => ({
      name,
      ...(name === 'd' ? draw({}, { aliases: ['b'] }) : {}),
      ...draw({}, { default: null }),
      type: type(depth + 1, true),
    }));
    open.pop();
    return { type: 'record', ...head, fields };
  };
  function type(depth: number, mayBeUnion: boolean): unknown {
    const simple = ['primitive', 'primitive', 'logical', 'enum', 'fixed'];
    const nested = depth > 3 ? [] : ['record', 'array', 'map', ...(mayBeUnion ? ['union', 'union', 'self'] : [])];
    switch (draw(...simple, ...nested)) {
      case 'primitive':
        return draw(...PRIMITIVES);
      case 'logical':
        return draw(...LOGICAL);
      case 'enum':
        return {
          type: 'enum',
          ...naming('E'),
          symbols: draw(['A'], ['A', 'B'], ['B', 'A', 'C']),
          ...draw({}, { default: 'A' }),
        };
      case 'fixed':
        return { type: 'fixed', ...naming('F'), size: draw(2, 4) };
      case 'record':
        return record(depth);
      case 'array':
        return { type: 'array', items: type(depth + 1, true) };
      case 'map':
        return { type: 'map', values: type(depth + 1, true) };
      case 'self':
        return ['null', draw(...open)];
      default: {
        const branches = [...draw([], ['null']), type(depth + 1, false), ...draw([], [], ['string'], ['long'])];
        const keyOf = (branch: unknown) => Object(branch).name ?? Object(branch).type ?? branch;
        return branches.filter((branch, at) => branches.findIndex((other) => keyOf(other) === keyOf(branch)) === at);
      }
    }
  }
  return record(0);
}

export function drawJsonSchema(draw: Draw): object {
  function schema(depth: number, isInside: boolean): unknown {
    const same = () => schema(depth + 1, isInside);
    const inner = () => schema(depth + 1, true);
    const simple: (() => unknown)[] = [
      () => draw<unknown>(true, {}, false),
      () => ({
        type: draw<unknown>('string', 'integer', 'number', 'boolean', ['string', 'null'], ['integer', 'string']),
      }),
      () => ({
        type: draw('integer', 'number'),
        ...draw({}, { minimum: 0 }, { exclusiveMinimum: 0 }, { maximum: 2 }, { multipleOf: 2 }, { multipleOf: 0.5 }),
      }),
      () => ({ type: 'string', ...draw({}, { minLength: 1 }, { maxLength: 1 }, { pattern: '^a' }) }),
      () => draw<object>({ enum: ['a', 'b'] }, { enum: ['a', 1, null] }, { const: 'a' }, { const: 2 }),
    ];
    const object = () => ({
      ...draw({ type: 'object' }, { type: 'object' }, {}),
      additionalProperties: draw<() => unknown>(
        () => undefined,
        () => false,
        () => false,
        inner,
      )(),
      required: draw(undefined, ['a'], ['a', 'b']),
      properties: Object.fromEntries(draw(['a'], ['a', 'b'], ['b'], ['a', 'bb']).map((name) => [name, inner()])),
      patternProperties: draw<() => unknown>(
        () => undefined,
        () => undefined,
        () => ({ [draw('^b', 'b$')]: inner() }),
      )(),
    });
    const nested = [
      object,
      object,
      () => ({ type: 'array', ...draw({}, { minItems: 1 }, { maxItems: 1 }, { uniqueItems: true }), items: inner() }),
      () => ({ type: 'array', items: [inner()], additionalItems: inner() }),
      () => ({ [draw('anyOf', 'oneOf', 'allOf')]: draw([1, 2], [1], [1, 2, 3]).map(same) }),
      () => ({ not: same() }),
      () => ({ dependencies: { [draw('a', 'b')]: draw<unknown>(['a'], ['b'], same()) } }),
      () => (isInside ? { $ref: '#' } : {}),
    ];
    return depth === 0 ? object() : draw(...simple, ...(depth > 2 ? [] : nested))();
  }
  return JSON.parse(JSON.stringify(schema(0, false)));
}

/** Values that the schemas of {@link drawJsonSchema} tell apart. */
export const jsonValues: fc.Arbitrary<unknown> = fc.letrec((tie) => ({
  value: fc.oneof(
    { maxDepth: 3 },
    fc.constantFrom(null, true, -1, 0, 0.5, 0.25, 1, 2, 3, '', 'a', 'b', 'ab'),
    fc.constantFrom('a', 2),
    fc.array(tie('value'), { maxLength: 2 }),
    tie('object'),
  ),
  object: fc.dictionary(fc.constantFrom('a', 'a', 'b', 'bb', 'cb', 'c'), tie('value'), {
    maxKeys: 3,
    noNullPrototype: true,
  }),
})).object;
