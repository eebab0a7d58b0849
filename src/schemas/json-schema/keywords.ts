/** The keywords of JSON Schema's drafts 4 to 2020-12, by the form of their values. */
import { isList, isNumber, isObject, type Json, type JsonObject } from '../exact-json.ts';

export type JsonSchema = JsonObject | boolean;

export const TYPE_NAMES = ['null', 'boolean', 'object', 'array', 'string', 'integer', 'number'] as const;

/** Their subschemas apply to the same value, so a circle of them never ends. */
export const IN_PLACE = ['allOf', 'anyOf', 'oneOf', 'not', 'if', 'then', 'else', 'dependencies', 'dependentSchemas'];

interface Form {
  /** Completes "It must be …". */
  readonly expected: string;
  accepts(value: Json): boolean;
  /** The values in it that are schemas, each with the step of the JSON pointer to it. */
  subschemas?(value: Json): (readonly [step: string, value: Json])[];
}

export function isSchema(value: Json | undefined): value is JsonSchema {
  return typeof value === 'boolean' || isObject(value);
}

const isTexts = (value: Json): boolean => isList(value) && value.every((item) => typeof item === 'string');
const isTypeName = (value: Json): boolean => TYPE_NAMES.some((name) => name === value);
const children = (value: Json): [string, Json][] =>
  Object.entries(value as JsonObject).map(([key, item]) => [`/${key}`, item!]);

const ONE: Form = { expected: 'a schema', accepts: isSchema, subschemas: (value) => [['', value]] };
const SOME: Form = {
  expected: 'a list of schemas',
  accepts: (value) => isList(value) && value.length > 0,
  subschemas: children,
};
const NAMED: Form = { expected: 'an object', accepts: isObject, subschemas: children };
const NUMBER: Form = { expected: 'a number', accepts: isNumber };
const COUNT: Form = { expected: 'a count', accepts: (value) => isNumber(value) && /^\d+(?:\.0+)?$/.test(value.value) };
const TEXT: Form = { expected: 'a string', accepts: (value) => typeof value === 'string' };

const each = (form: Form, ...keywords: string[]): [string, Form][] => keywords.map((keyword) => [keyword, form]);

/** Any other keyword is an annotation. */
export const KEYWORDS: ReadonlyMap<string, Form> = new Map([
  ...each(ONE, 'additionalProperties', 'additionalItems', 'unevaluatedProperties', 'unevaluatedItems'),
  ...each(ONE, 'propertyNames', 'contains', 'not', 'if', 'then', 'else'),
  ...each(SOME, 'allOf', 'anyOf', 'oneOf', 'prefixItems'),
  ...each(NAMED, 'properties', 'patternProperties', 'dependentSchemas', 'definitions', '$defs'),
  ...each(NUMBER, 'minimum', 'maximum', 'multipleOf'),
  ...each(COUNT, 'minLength', 'maxLength', 'minItems', 'maxItems', 'minProperties', 'maxProperties'),
  ...each(COUNT, 'minContains', 'maxContains'),
  ...each(TEXT, '$ref', '$dynamicRef', '$recursiveRef', 'pattern', 'format'),
  ...each(
    { expected: 'a number', accepts: (value) => isNumber(value) || typeof value === 'boolean' },
    'exclusiveMinimum',
    'exclusiveMaximum',
  ),
  [
    'items',
    {
      ...ONE,
      accepts: (value) => isSchema(value) || isList(value),
      subschemas: (value) => (isList(value) ? children(value) : [['', value]]),
    },
  ],
  ['dependencies', { ...NAMED, subschemas: (value) => children(value).filter(([, item]) => !isTexts(item)) }],
  [
    'dependentRequired',
    {
      expected: 'an object of lists of names',
      accepts: (value) => isObject(value) && children(value).every(([, item]) => isTexts(item)),
    },
  ],
  ['required', { expected: 'a list of names', accepts: isTexts }],
  ['uniqueItems', { expected: 'true or false', accepts: (value) => typeof value === 'boolean' }],
  ['enum', { expected: 'a list', accepts: isList }],
  ['const', { expected: 'a value', accepts: () => true }],
  [
    'type',
    {
      expected: `one or a list of ${TYPE_NAMES.join(', ')}`,
      accepts: (value) => (isList(value) ? value : [value]).every(isTypeName),
    },
  ],
]);

export function subschemasOf(schema: JsonObject, keyword: string): (readonly [step: string, value: Json])[] {
  const value = schema[keyword];
  return value === undefined ? [] : (KEYWORDS.get(keyword)?.subschemas?.(value) ?? []);
}
