/** Turns JSON into rows by its JSON Schema. Whatever the schema lacks or describes wrongly stays in the row's rest. */
import type { ValueType } from '../../std/column-types.ts';
import { parseDate, parseTime } from '../../std/parse-time.ts';
import { scaledNumber } from '../../std/scaled-number.ts';
import { isList, isNumber, isObject, type Json, jsonText, memberOf } from '../exact-json.ts';
import { type Datum, Expansion, type Row, type Shape, type ShapeField } from '../row-shape.ts';
import type { JsonSchema } from './keywords.ts';
import type { JsonSchemaDocument } from './parse-json-schema.ts';
import { itemOf, KINDS, type Kind, kindsOf, membersOf, otherPropertiesOf, type Parts, tupleOf } from './value-facts.ts';

/** `rest` is the part of the value that `datum` does not hold. */
type Split = readonly [datum: Datum, rest?: Json | undefined];

interface Splitter {
  readonly shape: Shape;
  /** Not called for null. */
  split(json: Json): Split;
  /** Further columns of the same field. */
  readonly siblings?: readonly Sibling[];
}

type Sibling = Splitter & Pick<ShapeField, 'isCopy'>;

/** A value passes all parts of at least one branch. */
type Branches = readonly Parts[];

/** Unions inside `allOf` multiply. Beyond this number of branches, a union is not looked into. */
const BRANCHES_MAX = 256;

const AS_TEXT = scalar('string', (json) => jsonText(json));
const BOOLEAN = scalar('boolean', (json) => (typeof json === 'boolean' ? json : undefined));
const LONG = scalar('long', longOf);
const DOUBLE: Splitter = { shape: { kind: 'value', type: 'double' }, split: splitDouble };
const DATE = parsed('date', parseDate);
const STRING = parsed('string', (text) => (/\p{Surrogate}/u.test(text) ? undefined : text));
/** For a union of strings with numbers or booleans, such as pydantic's `Decimal`. */
const UNQUOTED: Splitter = { ...STRING, split: (json) => (typeof json === 'string' ? STRING : AS_TEXT).split(json) };

export function jsonRows(document: JsonSchemaDocument): (json: Json) => Row {
  let hasLocalTimes = false;
  const time = parsed('timestamptz', (text) => {
    const micros = parseTime(text, 'timestamptz');
    if (micros !== undefined || localTimeOf(text) === undefined) return micros;
    hasLocalTimes = true;
    return null;
  });
  // Most producers always write a zone, so times get their siblings only when a value lacks one.
  const zoned = rowsOf(document, time);
  let local: typeof zoned | undefined;
  return (json) => {
    const row = hasLocalTimes ? undefined : zoned(json);
    if (!hasLocalTimes) return row!;
    local ??= rowsOf(document, { ...time, siblings: [parsed('timestamp', localTimeOf)] });
    return local(json);
  };
}

function rowsOf({ root, partsOf }: JsonSchemaDocument, time: Splitter): (json: Json) => Row {
  const expansion = new Expansion<unknown>();
  const unions = new Map<unknown, Branches>();

  /** Leaves out the branches that admit only null. */
  function branchesOf(schemas: readonly JsonSchema[]): Branches {
    const parts = [...new Set(schemas.flatMap(partsOf))];
    let branches: Branches = [parts];
    for (const part of parts) {
      if (!unions.has(part))
        unions.set(
          part,
          ((part.oneOf ?? part.anyOf ?? []) as JsonSchema[]).flatMap((each) => branchesOf([each])),
        );
      const options = unions.get(part)!;
      if (options.length === 0 || branches.length * options.length > BRANCHES_MAX) continue;
      branches = branches.flatMap((branch) => options.map((option) => [...new Set([...branch, ...option])]));
    }
    return branches.filter((branch) => valueKindsOf(branch).length > 0);
  }

  /** Each list has the schemas of a property or an item in one branch of its parent. */
  function splitterOf(lists: readonly (readonly JsonSchema[])[]): Splitter {
    const distinct = lists.filter(
      (list, at) =>
        at ===
        lists.findIndex((other) => other.length === list.length && other.every((each, index) => each === list[index])),
    );
    const branches = distinct.flatMap(branchesOf);
    if (branches.length > BRANCHES_MAX) return AS_TEXT;
    const having = (kind: Kind): Branches => branches.filter((branch) => valueKindsOf(branch).includes(kind));
    const kinds = KINDS.filter((kind) => having(kind).length > 0);
    if (kinds.length === 0 || kinds.length === KINDS.length - 1) return AS_TEXT;
    if (kinds.length === 1 || kinds.join() === 'integer,number') {
      const splitter = ofKind(kinds.at(-1)!, branches);
      // A table that has the union as JSON text goes on getting that.
      return branches.length > distinct.length ? withCopies(splitter, [AS_TEXT]) : splitter;
    }
    // The field may have had only one of these kinds in an earlier version.
    const copies = kinds.map((kind) => ofKind(kind, having(kind)));
    return withCopies(kinds.includes('object') || kinds.includes('array') ? AS_TEXT : UNQUOTED, copies);
  }

  function ofKind(kind: Kind, branches: Branches): Splitter {
    switch (kind) {
      case 'boolean':
        return BOOLEAN;
      case 'integer':
        return LONG;
      case 'number':
        return branches.every((parts) => kindsOf(parts).includes('number')) ? DOUBLE : withCopies(DOUBLE, [LONG]);
      case 'string': {
        const formats = branches.map((parts) => parts.find(({ format }) => format !== undefined)?.format);
        const splitters = [
          ...new Set(formats.map((format) => (format === 'date' ? DATE : format === 'date-time' ? time : STRING))),
        ];
        return splitters.length === 1 ? splitters[0]! : withCopies(STRING, splitters);
      }
      case 'array':
        return ofArray(branches) ?? AS_TEXT;
      default: {
        const groups = [...Map.groupBy(branches, isMap).values()].map((group) => ofObject(group) ?? AS_TEXT);
        return groups.length === 1 ? groups[0]! : withCopies(AS_TEXT, groups);
      }
    }
  }

  function ofArray(branches: Branches): Splitter | undefined {
    const listed = branches.map((parts) => parts.filter((part) => itemOf(part, 0) !== true));
    if (listed.some(({ length }) => length === 0) || branches.flat().some((part) => tupleOf(part).length > 0))
      return undefined;
    return expansion.enter(listed[0]![0], 1, () =>
      around(splitterOf(listed.map((parts) => parts.map((part) => itemOf(part, 0)))), ofList),
    );
  }

  /** The branches of a union share one struct, in which properties of the same name share a column. */
  function ofObject(branches: Branches): Splitter | undefined {
    const members = branches.flatMap((parts) => [
      ...Map.groupBy(
        parts.flatMap((part) => membersOf(part, 'properties')),
        ([name]) => name,
      ),
    ]);
    const properties = Map.groupBy(members, ([name]) => name);
    if (properties.size > 0) {
      const described = branches.flat().find((part) => part.properties !== undefined);
      return expansion.enter(described, properties.size, () =>
        ofStruct(
          new Map(
            Array.from(properties, ([name, each]) => [
              name,
              splitterOf(each.map(([, pairs]) => pairs.map(([, schema]) => schema))),
            ]),
          ),
        ),
      );
    }
    const values = branches.map((parts) => parts.map(otherPropertiesOf).filter(isObject));
    if (values.some(({ length }) => length === 0)) return undefined;
    return expansion.enter(values[0]![0], 1, () => around(splitterOf(values), ofMap));
  }

  const { shape, split, siblings = [] } = splitterOf([[root]]);
  const own = shape.kind === 'struct' ? shape.fields : [fieldOf('value', { shape })];
  const isValueTaken = shape.kind === 'struct' && own.some(({ name }) => name === 'value');
  const others = isValueTaken ? [] : siblings;
  const rowShape = { kind: 'struct', fields: [...own, ...others.map((each) => fieldOf('value', each))] } as const;
  return (json) => {
    const [datum, rest] = json === null ? [null] : split(json);
    const fields = shape.kind === 'struct' ? ((datum as Datum[] | null) ?? own.map(() => null)) : [datum];
    for (const sibling of others) fields.push(splitOrNull(sibling, json)[0]);
    return { shape: rowShape, fields, rest: rest === undefined ? undefined : jsonText(rest) };
  };
}

/** Many schemas list properties without saying that the value is an object. */
function valueKindsOf(parts: Parts): Kind[] {
  const kinds = kindsOf(parts).filter((kind) => kind !== 'null');
  return kinds.includes('object') && parts.some(({ properties }) => properties !== undefined) ? ['object'] : kinds;
}

function isMap(parts: Parts): boolean {
  return (
    parts.every((part) => membersOf(part, 'properties').length === 0) && parts.map(otherPropertiesOf).some(isObject)
  );
}

function withCopies(splitter: Splitter, copies: readonly Splitter[]): Splitter {
  const isText = ({ shape }: Splitter): boolean => shape.kind === 'value' && shape.type === 'string';
  const others = copies
    .flatMap((copy) => [copy, ...(copy.siblings ?? [])])
    .filter((copy) => !(isText(copy) && isText(splitter)));
  return {
    ...splitter,
    siblings: [...(splitter.siblings ?? []), ...others.map((copy) => ({ ...copy, isCopy: true }))],
  };
}

/** The siblings of an item become siblings of its list or map. */
function around(item: Splitter, collect: (item: Splitter) => Splitter): Splitter {
  return { ...collect(item), siblings: (item.siblings ?? []).map((sibling) => ({ ...sibling, ...collect(sibling) })) };
}

function fieldOf(name: string, { shape, isCopy = false }: Pick<Sibling, 'shape' | 'isCopy'>): ShapeField {
  return { name, keys: [name], shape, isCopy };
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

function parsed(type: ValueType, parse: (text: string) => Datum | undefined): Splitter {
  return scalar(type, (json) => (typeof json === 'string' ? parse(json) : undefined));
}

function localTimeOf(text: string): Datum | undefined {
  return /(?:z|[+-]\d\d:\d\d)$/i.test(text) ? undefined : parseTime(text, 'timestamp');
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
  const siblings = entries.flatMap(([name, field]) =>
    (field.siblings ?? []).map((sibling) => [name, sibling] as const),
  );
  return {
    shape: { kind: 'struct', fields: [...entries, ...siblings].map(([name, field]) => fieldOf(name, field)) },
    split(json) {
      if (!isObject(json)) return [null, json];
      const splits = entries.map(([name, field]) => splitOrNull(field, memberOf(json, name)));
      const unknown = Object.entries(json).filter(([name]) => !fields.has(name));
      const datums = splits.map(([datum]) => datum);
      for (const [name, sibling] of siblings) datums.push(splitOrNull(sibling, memberOf(json, name))[0]);
      return [datums, restOf([...splits.map(([, rest], at) => [entries[at]![0], rest] as const), ...unknown])];
    },
  };
}

function restOf(members: readonly (readonly [string, Json | undefined])[]): Json | undefined {
  const present = members.filter(([, rest]) => rest !== undefined);
  return present.length === 0 ? undefined : Object.fromEntries(present);
}
