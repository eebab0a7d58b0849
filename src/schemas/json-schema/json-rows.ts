/** Turns JSON into rows by its JSON Schema. Whatever the schema lacks or describes wrongly stays in the row's rest. */
import type { ValueType } from '../../std/column-types.ts';
import { parseDate, parseTime } from '../../std/parse-time.ts';
import { scaledNumber } from '../../std/scaled-number.ts';
import { isList, isNumber, isObject, type Json, jsonText, memberOf } from '../exact-json.ts';
import { type Datum, Expansion, type Row, type Shape, singleColumn } from '../row-shape.ts';
import type { JsonSchema } from './keywords.ts';
import type { JsonSchemaDocument } from './parse-json-schema.ts';
import { itemOf, kindsOf, membersOf, otherPropertiesOf, type Parts, tupleOf } from './value-facts.ts';

/** `rest` is the part of the value that `datum` does not hold. */
type Split = readonly [datum: Datum, rest?: Json | undefined];

interface Splitter {
  readonly shape: Shape;
  /** Not called for null. */
  split(json: Json): Split;
}

const AS_TEXT = scalar('string', (json) => jsonText(json));

export function jsonRows({ root, partsOf }: JsonSchemaDocument): (json: Json) => Row {
  const expansion = new Expansion<unknown>();

  /** A union of null and one other schema is that schema. */
  function withoutNull(parts: Parts): Parts {
    return parts.flatMap((part) => {
      const branches = ((part.oneOf ?? part.anyOf ?? []) as JsonSchema[]).map(partsOf);
      const others = branches.filter((branch) => kindsOf(branch).some((kind) => kind !== 'null'));
      return others.length === 1 ? [part, ...withoutNull(others[0]!)] : [part];
    });
  }

  function splitterOf(schemas: readonly JsonSchema[]): Splitter {
    const parts = withoutNull(schemas.flatMap(partsOf));
    const kinds = kindsOf(parts).filter((kind) => kind !== 'null');
    const described = parts.find(({ properties }) => properties !== undefined);
    // Many schemas list properties without saying that the value is an object.
    switch (kinds.includes('object') && described !== undefined ? 'object' : kinds.join()) {
      case 'boolean':
        return scalar('boolean', (json) => (typeof json === 'boolean' ? json : undefined));
      case 'integer':
        return scalar('long', longOf);
      case 'number':
      case 'integer,number':
        return { shape: { kind: 'value', type: 'double' }, split: splitDouble };
      case 'string':
        return ofString(parts.find(({ format }) => format !== undefined)?.format);
      case 'array': {
        const listed = parts.filter((part) => itemOf(part, 0) !== true);
        if (listed.length === 0 || parts.some((part) => tupleOf(part).length > 0)) return AS_TEXT;
        return (
          expansion.enter(listed[0], 1, () => ofList(splitterOf(listed.map((part) => itemOf(part, 0))))) ?? AS_TEXT
        );
      }
      case 'object':
        return ofObject(parts, described) ?? AS_TEXT;
      default:
        return AS_TEXT;
    }
  }

  function ofObject(parts: Parts, described: unknown): Splitter | undefined {
    const properties = new Map<string, JsonSchema[]>();
    for (const [name, schema] of parts.flatMap((part) => membersOf(part, 'properties'))) {
      properties.set(name, [...(properties.get(name) ?? []), schema]);
    }
    if (properties.size > 0) {
      return expansion.enter(described, properties.size, () =>
        ofStruct(new Map(Array.from(properties, ([name, schemas]) => [name, splitterOf(schemas)]))),
      );
    }
    const values = parts.map(otherPropertiesOf).filter(isObject);
    return expansion.enter(values[0], Math.min(values.length, 1), () => ofMap(splitterOf(values)));
  }

  const { shape, split } = splitterOf([root]);
  const rowShape = shape.kind === 'struct' ? shape : singleColumn(shape);
  return (json) => {
    const [datum, rest] = json === null ? [null] : split(json);
    const fields = shape === rowShape ? ((datum as Datum[] | null) ?? shape.fields.map(() => null)) : [datum];
    return { shape: rowShape, fields, rest: rest === undefined ? undefined : jsonText(rest) };
  };
}

function scalar(type: ValueType, convert: (json: Json) => Datum | undefined): Splitter {
  return {
    shape: { kind: 'value', type },
    split(json) {
      const datum = convert(json);
      return datum === undefined ? [null, json] : [datum];
    },
  };
}

function longOf(json: Json): Datum | undefined {
  const scaled = isNumber(json) ? scaledNumber(json.value, 0, 19) : undefined;
  return scaled?.isExact === true && BigInt.asIntN(64, BigInt(scaled.value)) === BigInt(scaled.value)
    ? scaled.value
    : undefined;
}

/** A number with more digits than a double keeps is in the rest too. */
function splitDouble(json: Json): Split {
  const number = isNumber(json) ? Number(json.value) : Number.NaN;
  if (!Number.isFinite(number)) return [null, json];
  const digitsOf = (text: string): string => text.replace(/e.*|\D/gi, '').replace(/^0+|0+$/g, '');
  const text = `${json}`;
  const digits = text.length > 400 ? text : digitsOf(text);
  const isKept = digits === digitsOf(`${number}`) || digits === digitsOf(number.toPrecision(17));
  return isKept ? [number] : [number, json];
}

function ofString(format: Json | undefined): Splitter {
  const parsed = (type: ValueType, parse: (text: string) => Datum | undefined): Splitter =>
    scalar(type, (json) => (typeof json === 'string' ? parse(json) : undefined));
  if (format === 'date') return parsed('date', parseDate);
  if (format === 'date-time') return parsed('timestamptz', (text) => parseTime(text, 'timestamptz'));
  return parsed('string', (text) => (/\p{Surrogate}/u.test(text) ? undefined : text));
}

function splitOrNull({ split }: Splitter, json: Json | undefined): Split {
  return json === null || json === undefined ? [null] : split(json);
}

function ofList(element: Splitter): Splitter {
  return {
    shape: { kind: 'list', element: element.shape },
    split(json) {
      if (!isList(json)) return [null, json];
      const splits = json.map((item) => splitOrNull(element, item));
      const hasRest = splits.some(([, rest]) => rest !== undefined);
      return [splits.map(([datum]) => datum), hasRest ? splits.map(([, rest]) => rest ?? null) : undefined];
    },
  };
}

function ofMap(value: Splitter): Splitter {
  return {
    shape: { kind: 'map', key: 'string', value: value.shape },
    split(json) {
      if (!isObject(json)) return [null, json];
      const splits = Object.entries(json).map(([key, item]) => [key, splitOrNull(value, item)] as const);
      return [splits.flatMap(([key, [datum]]) => [key, datum]), restOf(splits.map(([key, [, rest]]) => [key, rest]))];
    },
  };
}

function ofStruct(fields: ReadonlyMap<string, Splitter>): Splitter {
  const entries = [...fields];
  return {
    shape: { kind: 'struct', fields: entries.map(([name, { shape }]) => ({ name, keys: [name], shape })) },
    split(json) {
      if (!isObject(json)) return [null, json];
      const splits = entries.map(([name, field]) => splitOrNull(field, memberOf(json, name)));
      const unknown = Object.entries(json).filter(([name]) => !fields.has(name));
      return [
        splits.map(([datum]) => datum),
        restOf([...splits.map(([, rest], at) => [entries[at]![0], rest] as const), ...unknown]),
      ];
    },
  };
}

function restOf(members: readonly (readonly [string, Json | undefined])[]): Json | undefined {
  const present = members.filter(([, rest]) => rest !== undefined);
  return present.length === 0 ? undefined : Object.fromEntries(present);
}
