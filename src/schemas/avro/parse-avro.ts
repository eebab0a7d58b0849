/**
 * Resolves the names of an Avro schema and keeps all its attributes, which avsc drops. It checks neither namespaces
 * nor defaults, because schemas in use break both rules. The comparison checks the defaults that a reader needs.
 */
import type { SchemaSource } from '../../std/schema-source.ts';
import type { Json, JsonObject } from '../exact-json.ts';
import { isList, isNumber, isObject, NESTING_MAX, parseExactJson, shortJson, tooDeep } from '../exact-json.ts';
import { SchemaError } from '../schema-error.ts';
import type { AvroField, AvroType, NamedType } from './avro-type.ts';
import { branchName, namespaceOf, PRIMITIVES, simpleName } from './avro-type.ts';

const NAME = /^[\p{L}_][\p{L}\p{Nd}_]*$/u;
const NAMING = ['type', 'name', 'namespace', 'aliases'];

/** Where a type stands in its schema. */
interface Place {
  readonly path: string;
  readonly namespace: string;
  readonly depth: number;
}

type Naming = Pick<NamedType, 'name' | 'aliases' | 'isImported' | 'attributes'>;

export function parseAvro({ text, imports }: Pick<SchemaSource, 'text' | 'imports'>): AvroType {
  const parser = new AvroParser();
  for (const each of imports) parser.parse(each.text, `Reference ${each.name}`, true);
  return parser.parse(text, 'The schema', false);
}

class AvroParser {
  readonly #types = new Map<string, NamedType>();
  /** The names of the current text. Two references may define the same type. */
  readonly #defined = new Set<string>();
  #isImported = false;
  #unions = 0;

  parse(text: string, what: string, isImported: boolean): AvroType {
    this.#defined.clear();
    this.#isImported = isImported;
    return this.#type(parseExactJson(text, what), { path: what, namespace: '', depth: 0 });
  }

  #type(json: Json | undefined, outer: Place): AvroType {
    if (outer.depth > NESTING_MAX) throw tooDeep('The schema');
    const place = { ...outer, depth: outer.depth + 1 };
    if (typeof json === 'string') return this.#byName(json, {}, place);
    if (isList(json)) return this.#union(json, outer);
    if (!isObject(json) || typeof json.type !== 'string') {
      throw invalid(place, `has ${shortJson(json)} where a type belongs, such as "string" or {"type":"record",…}`);
    }
    switch (json.type) {
      case 'array':
      case 'map': {
        const key = json.type === 'array' ? 'items' : 'values';
        if (json[key] === undefined) throw invalid(place, `is of type ${json.type}, so it needs "${key}"`);
        return { kind: json.type, items: this.#type(json[key], place), attributes: without(json, ['type', key]) };
      }
      case 'record':
      case 'error':
        return this.#record(json, place);
      case 'enum':
        return this.#enum(json, place);
      case 'fixed': {
        const size = isNumber(json.size) ? Number(json.size.value) : -1;
        if (size !== (size | 0) || size < 0) throw invalid(place, 'is of type fixed, so it needs a "size" in bytes');
        return this.#define({ kind: 'fixed', ...this.#naming(json, place, ['size']), size });
      }
      default:
        return this.#byName(json.type, without(json, ['type']), place);
    }
  }

  #byName(name: string, attributes: JsonObject, place: Place): AvroType {
    const kind = PRIMITIVES.find((each) => each === name);
    if (kind !== undefined) return { kind, attributes };
    const type = this.#types.get(fullName(name, place.namespace)) ?? this.#types.get(name);
    if (type !== undefined) return type;
    throw invalid(place, `has the unknown type ${shortJson(name)}. Define it before its first use, or add a reference`);
  }

  #union(json: readonly Json[], place: Place): AvroType {
    if (json.some(isList)) throw invalid(place, 'has a union directly inside a union');
    const branches = json.map((branch) => this.#type(branch, place));
    const twice = repeated(branches.map(branchName));
    if (twice !== undefined) throw invalid(place, `has a union with two branches of type ${twice}`);
    return { kind: 'union', number: this.#unions++, branches, attributes: {} };
  }

  #record(json: JsonObject, outer: Place): AvroType {
    const fields: AvroField[] = [];
    const naming = this.#naming(json, outer, ['fields']);
    const record = this.#define({ kind: 'record', ...naming, isError: json.type === 'error', fields });
    const place = { ...outer, path: `Record ${record.name}`, namespace: namespaceOf(record.name) };
    if (!isList(json.fields)) throw invalid(place, 'needs a list of "fields"');
    for (const field of json.fields) {
      if (!isObject(field)) throw invalid(place, `has ${shortJson(field)} where a field belongs`);
      const name = validName(field.name, place, 'a field');
      const own = { ...place, path: `Field ${simpleName(record.name)}.${name}` };
      fields.push({
        name,
        aliases: textsOf(field.aliases, own, 'aliases'),
        type: this.#type(field.type, own),
        default: field.default,
        attributes: without(field, ['name', 'aliases', 'type', 'default']),
      });
    }
    const twice = repeated(fields.map(({ name }) => name));
    if (twice !== undefined) throw invalid(place, `has two fields named ${twice}`);
    return record;
  }

  #enum(json: JsonObject, outer: Place): AvroType {
    const naming = this.#naming(json, outer, ['symbols', 'default']);
    const place = { ...outer, path: `Enum ${naming.name}` };
    if (json.symbols === undefined) throw invalid(place, 'needs a list of "symbols"');
    const symbols = textsOf(json.symbols, place, 'symbols').map((symbol) => validName(symbol, place, 'a symbol'));
    const twice = repeated(symbols);
    if (twice !== undefined) throw invalid(place, `has the symbol ${twice} twice`);
    const fallback = symbols.find((symbol) => symbol === json.default);
    if (fallback === undefined && (json.default ?? null) !== null) {
      throw invalid(place, `has the default ${shortJson(json.default)}, which is none of its symbols`);
    }
    return this.#define({ kind: 'enum', ...naming, symbols, default: fallback });
  }

  #naming(json: JsonObject, place: Place, keys: string[]): Naming {
    const given = typeof json.name === 'string' ? json.name : undefined;
    validName(given && simpleName(given), place, `a type of kind ${json.type}`);
    const name = fullName(given!, typeof json.namespace === 'string' ? json.namespace : place.namespace);
    if (PRIMITIVES.some((each) => each === name))
      throw invalid(place, `gives the name of a primitive, ${name}, to a type`);
    if (this.#defined.has(name)) throw invalid(place, `defines ${name} a second time. Refer to it by its name`);
    const aliases = textsOf(json.aliases, place, 'aliases').map((alias) => fullName(alias, namespaceOf(name)));
    return { name, aliases, isImported: this.#isImported, attributes: without(json, [...NAMING, ...keys]) };
  }

  #define<Type extends NamedType>(type: Type): Type {
    this.#types.set(type.name, type);
    this.#defined.add(type.name);
    return type;
  }
}

function fullName(name: string, namespace: string): string {
  if (name.includes('.')) return name.replace(/^\./, '');
  return namespace === '' ? name : `${namespace}.${name}`;
}

function validName(name: Json | undefined, place: Place, what: string): string {
  if (typeof name === 'string' && NAME.test(name)) return name;
  if (name === undefined) throw invalid(place, `has ${what} without a "name"`);
  throw invalid(place, `has ${what} named ${shortJson(name)}. Use letters, digits and _, and start with no digit`);
}

function textsOf(json: Json | undefined, place: Place, key: string): readonly string[] {
  if (json === undefined) return [];
  if (isList(json) && json.every((item) => typeof item === 'string')) return json;
  throw invalid(place, `needs a list of strings as "${key}"`);
}

function repeated(names: readonly string[]): string | undefined {
  const seen = new Set<string>();
  return names.find((name) => seen.size === seen.add(name).size);
}

function without(json: JsonObject, keys: readonly string[]): JsonObject {
  return Object.fromEntries(Object.entries(json).filter(([key]) => !keys.includes(key)));
}

function invalid({ path }: Place, what: string): SchemaError {
  return new SchemaError(`${path} ${what}`);
}
