/** Checks the keywords of a JSON Schema and resolves each `$ref` within it and its references. Nothing is fetched. */
import type { SchemaSource } from '../../std/schema-source.ts';
import type { Json, JsonObject } from '../exact-json.ts';
import { isList, memberOf, NESTING_MAX, parseExactJson, shortJson, tooDeep } from '../exact-json.ts';
import { SchemaError } from '../schema-error.ts';
import { IN_PLACE, isSchema, type JsonSchema, KEYWORDS, subschemasOf } from './keywords.ts';

/** The base of relative addresses in a schema without `$id`. */
const BASE = 'registry:///';
/** Stands for the schema `false`. */
const NOTHING: JsonObject = { type: [] };

export interface JsonSchemaDocument {
  readonly root: JsonSchema;
  /** The schemas that a value must all pass: `$ref` and `allOf` are followed, and have no meaning in the result. */
  partsOf(schema: JsonSchema): readonly JsonObject[];
}

interface Place {
  readonly base: string;
  readonly pointer: string;
  readonly depth: number;
  /** Up to draft 7, the keywords beside a `$ref` are ignored. */
  readonly ignoresSiblings: boolean;
}

export function parseJsonSchema({ text, imports }: Pick<SchemaSource, 'text' | 'imports'>): JsonSchemaDocument {
  const places = new Map<JsonObject, Place>();
  const addresses = new Map<string, JsonSchema>();
  const byName = new Map<string, JsonSchema>();
  const targets = new Map<JsonObject, JsonSchema>();
  const parts = new Map<JsonObject, readonly JsonObject[]>();

  function load(name: string, source: string, what: string): JsonSchema {
    const json = parseExactJson(source, what);
    const base = resolved(name, BASE);
    const ignoresSiblings = !/20\d\d-\d\d/.test(`${memberOf(json, '$schema')}`);
    addresses.set(base, json as JsonSchema);
    return visit(json, { base, pointer: `${name}#`, depth: 0, ignoresSiblings });
  }

  function visit(json: Json, outer: Place): JsonSchema {
    if (!isSchema(json))
      throw new SchemaError(`${outer.pointer} must be an object, true or false, not ${shortJson(json)}`);
    if (typeof json === 'boolean' || places.has(json)) return json;
    if (outer.depth > NESTING_MAX) throw tooDeep('The schema');
    const id = json.$id ?? json.id;
    const address = typeof id === 'string' ? resolved(id, outer.base).replace(/#$/, '') : undefined;
    const place = { ...outer, base: address?.split('#')[0] ?? outer.base };
    places.set(json, place);
    if (address !== undefined && !addresses.has(address)) addresses.set(address, json);
    const anchor = json.$anchor ?? json.$dynamicAnchor;
    if (typeof anchor === 'string') addresses.set(`${place.base}#${anchor}`, json);
    for (const [keyword, value] of Object.entries(json)) {
      const form = KEYWORDS.get(keyword);
      if (form?.accepts(value!) === false) {
        throw new SchemaError(`${place.pointer}/${keyword} must be ${form.expected}, not ${shortJson(value)}`);
      }
      for (const [step, inner] of subschemasOf(json, keyword)) {
        visit(inner, { ...place, pointer: `${place.pointer}/${keyword}${step}`, depth: place.depth + 1 });
      }
    }
    return json;
  }

  function targetOf(reference: string, place: Place): JsonSchema {
    const [name = '', fragment = ''] = reference.split('#');
    const address = name === '' ? place.base : resolved(name, place.base);
    const document = byName.get(name) ?? addresses.get(address);
    if (document === undefined) {
      throw new SchemaError(
        `${place.pointer} refers to ${shortJson(name)}, but has no reference of that name. The registry fetches nothing`,
      );
    }
    const home = places.get(document as JsonObject) ?? place;
    const isPointer = fragment === '' || fragment.startsWith('/');
    const target = isPointer ? follow(document, fragment) : addresses.get(`${home.base}#${fragment}`);
    if (target === undefined)
      throw new SchemaError(`${place.pointer} refers to ${shortJson(reference)}, which does not exist`);
    return visit(target, { ...home, pointer: reference, depth: 0 });
  }

  const heights = new Map<JsonObject, number>();
  /** The length of the longest chain of subschemas that apply to the same value. */
  function heightOf(schema: Json | undefined, depth: number): number {
    if (schema === undefined || typeof schema === 'boolean') return 0;
    const json = schema as JsonObject;
    const known = heights.get(json);
    if (known === -1) throw new SchemaError(`${places.get(json)!.pointer} refers to itself in a circle`);
    if (depth + (known ?? 0) > NESTING_MAX) throw tooDeep('The schema');
    if (known !== undefined) return known;
    heights.set(json, -1);
    const inner = [
      targets.get(json),
      ...IN_PLACE.flatMap((keyword) => subschemasOf(json, keyword).map(([, each]) => each)),
    ];
    const height = 1 + inner.reduce<number>((most, each) => Math.max(most, heightOf(each, depth + 1)), 0);
    heights.set(json, height);
    return height;
  }

  function partsOf(schema: JsonSchema): readonly JsonObject[] {
    if (typeof schema === 'boolean') return schema ? [] : [NOTHING];
    if (!parts.has(schema)) {
      const target = targets.get(schema);
      const isOnlyReference = target !== undefined && places.get(schema)!.ignoresSiblings;
      const own = isOnlyReference
        ? []
        : [schema, ...(isList(schema.allOf) ? (schema.allOf as JsonSchema[]) : []).flatMap(partsOf)];
      parts.set(schema, [...new Set([...own, ...partsOf(target ?? true)])]);
    }
    return parts.get(schema)!;
  }

  for (const each of imports) byName.set(each.name, load(each.name, each.text, `Reference ${each.name}`));
  const root = load('', text, 'The schema');
  // The map grows while it is read, if a pointer leads into a keyword that is not known.
  for (const [json, place] of places) if (typeof json.$ref === 'string') targets.set(json, targetOf(json.$ref, place));
  for (const json of places.keys()) heightOf(json, 0);
  return { root, partsOf };
}

function resolved(address: string, base: string): string {
  return URL.canParse(address, base) ? new URL(address, base).href : address;
}

function follow(document: Json, pointer: string): Json | undefined {
  return pointer
    .split('/')
    .slice(1)
    .map((step) => decoded(step).replaceAll('~1', '/').replaceAll('~0', '~'))
    .reduce<Json | undefined>((json, step) => (isList(json) ? json[Number(step)] : memberOf(json, step)), document);
}

function decoded(step: string): string {
  try {
    return decodeURIComponent(step);
  } catch {
    return step;
  }
}
