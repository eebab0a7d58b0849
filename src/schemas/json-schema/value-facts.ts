/** What is known about a value that passes all of some schemas. No function here claims more than is true. */
import { RE2JS } from 're2js';
import { scaledNumber } from '../../std/scaled-number.ts';
import { isList, isNumber, isObject, type Json, type JsonObject, jsonText, memberOf } from '../exact-json.ts';
import type { JsonSchema } from './keywords.ts';

/** Unlike in JSON Schema, the kinds do not overlap: a `number` is one with a fraction. */
export const KINDS = ['null', 'boolean', 'object', 'array', 'string', 'integer', 'number'] as const;

export type Kind = (typeof KINDS)[number];
export type Parts = readonly JsonObject[];

export interface Bound {
  /** Negated for an upper bound, so that a higher value is always stricter. */
  readonly value: bigint | number;
  readonly isExclusive: boolean;
}

const SCALE = 30;
const PATTERNS_KEPT = 100;
const compiled = new Map<string, RE2JS>();

export function kindsOf(parts: Parts): Kind[] {
  const values = valuesOf(parts);
  return KINDS.filter(
    (kind) =>
      (values?.some((value) => kindOf(value) === kind) ?? true) &&
      parts.every(
        ({ type }) =>
          type === undefined ||
          [type].flat().some((name) => name === kind || (name === 'number' && kind === 'integer')),
      ),
  );
}

export function kindOf(value: Json): Kind {
  if (value === null) return 'null';
  if (isNumber(value)) return Number.isInteger(Number(value.value)) ? 'integer' : 'number';
  return isList(value) ? 'array' : isObject(value) ? 'object' : (typeof value as 'string' | 'boolean');
}

/** Undefined unless `enum` or `const` lists them. */
export function valuesOf(parts: Parts): readonly Json[] | undefined {
  const lists = parts.flatMap((part) => [
    ...(isList(part.enum) ? [part.enum] : []),
    ...(part.const === undefined ? [] : [[part.const]]),
  ]);
  return lists.length === 0 ? undefined : lists.reduce((values, other) => among(values, other));
}

export function among(values: readonly Json[], others: readonly Json[], isWanted = true): Json[] {
  const keys = new Set(others.map(valueKey));
  return values.filter((value) => keys.has(valueKey(value)) === isWanted);
}

function valueKey(value: Json): string {
  return isNumber(value) ? `${exactly(value) ?? value.value}n` : jsonText(value, true);
}

/** The number times 10^30, if that is an integer of a reasonable size. */
export function exactly(value: Json | undefined): bigint | undefined {
  const scaled = isNumber(value) ? scaledNumber(value.value, SCALE, 400) : undefined;
  return scaled?.isExact === true ? BigInt(scaled.value) : undefined;
}

export function boundOf(value: Json, isUpper: boolean, isExclusive: boolean): Bound {
  const scaled = exactly(value) ?? Number(`${value}`) * 10 ** SCALE;
  return { value: isUpper ? -scaled : scaled, isExclusive };
}

/** The bounds that `minimum` and `exclusiveMinimum` set, or their counterparts. In draft 4, the second is a flag. */
export function numberBoundsOf(part: JsonObject, isUpper: boolean): Bound[] {
  const [plain, exclusive] = isUpper ? [part.maximum, part.exclusiveMaximum] : [part.minimum, part.exclusiveMinimum];
  return [
    ...(isNumber(plain) ? [boundOf(plain, isUpper, exclusive === true)] : []),
    ...(isNumber(exclusive) ? [boundOf(exclusive, isUpper, true)] : []),
  ];
}

export function isAsStrict(bound: Bound, other: Bound): boolean {
  return bound.value > other.value || (bound.value >= other.value && (bound.isExclusive || !other.isExclusive));
}

export function requiredOf(parts: Parts): string[] {
  return parts.flatMap(({ required }) => (required ?? []) as string[]);
}

export function membersOf(part: JsonObject, keyword: string): [string, JsonSchema][] {
  return Object.entries(part[keyword] ?? {}) as [string, JsonSchema][];
}

/** The schemas of one property. Undefined if that depends on a pattern that cannot be run. */
export function propertyOf(part: JsonObject, name: string): JsonSchema[] | undefined {
  const own = memberOf(part.properties, name) as JsonSchema | undefined;
  const schemas = own === undefined ? [] : [own];
  for (const [pattern, schema] of membersOf(part, 'patternProperties')) {
    const isMatch = matches(pattern, name);
    if (isMatch === undefined) return undefined;
    if (isMatch) schemas.push(schema);
  }
  return schemas.length > 0 ? schemas : [otherPropertiesOf(part)];
}

export function otherPropertiesOf(part: JsonObject): JsonSchema {
  return (part.additionalProperties ?? (isSimple(part) ? part.unevaluatedProperties : true) ?? true) as JsonSchema;
}

/** No other schema adds to the properties and items that this one evaluates. */
export function isSimple(part: JsonObject): boolean {
  const others = [
    '$ref',
    '$dynamicRef',
    '$recursiveRef',
    'allOf',
    'anyOf',
    'oneOf',
    'if',
    'dependentSchemas',
    'dependencies',
    'contains',
  ];
  return others.every((keyword) => part[keyword] === undefined);
}

export function tupleOf({ prefixItems, items }: JsonObject): readonly JsonSchema[] {
  return (prefixItems ?? (isList(items) ? items : [])) as JsonSchema[];
}

export function itemOf(part: JsonObject, index: number): JsonSchema {
  const rest = isList(part.items) ? part.additionalItems : part.items;
  return (tupleOf(part)[index] ?? rest ?? (isSimple(part) ? part.unevaluatedItems : true) ?? true) as JsonSchema;
}

/** In linear time. Undefined if the pattern needs more, as one with a look-ahead does. */
export function matches(pattern: string, text: string): boolean | undefined {
  try {
    if (compiled.size > PATTERNS_KEPT) compiled.clear();
    if (!compiled.has(pattern)) compiled.set(pattern, RE2JS.compile(pattern));
    return compiled.get(pattern)!.matcher(text).find();
  } catch {
    return undefined;
  }
}
