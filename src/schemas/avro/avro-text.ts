/**
 * Writes an Avro schema so that equal schemas have equal texts. Unlike Avro's Parsing Canonical Form, it keeps `doc`,
 * defaults and all other attributes. The order of keys is that of Avro's Java library.
 */
import { type Json, type JsonObject, jsonText } from '../exact-json.ts';
import { type AvroField, type AvroType, type NamedType, namespaceOf, simpleName } from './avro-type.ts';

type Members = readonly (readonly [key: string, text: string | undefined])[];

/** With `inlinesImports`, the text needs no references. */
export function avroText(root: AvroType, inlinesImports: boolean): string {
  const written = new Set<string>();

  function write(type: AvroType, namespace: string): string {
    if (type.kind === 'union') return `[${type.branches.map((branch) => write(branch, namespace)).join(',')}]`;
    if ('name' in type) return writeNamed(type, namespace);
    const kind = JSON.stringify(type.kind);
    const own = ownMembers(type.attributes, []);
    if (!('items' in type)) return own.length === 0 ? kind : objectText([['type', kind], ...own]);
    return objectText([
      ['type', kind],
      [type.kind === 'array' ? 'items' : 'values', write(type.items, namespace)],
      ...own,
    ]);
  }

  function writeNamed(type: NamedType, outer: string): string {
    if (written.has(type.name) || (type.isImported && !inlinesImports)) return JSON.stringify(within(outer, type.name));
    written.add(type.name);
    const namespace = namespaceOf(type.name);
    // An alias without a namespace would inherit the type's.
    const aliases = type.aliases.map((alias) => within(namespace, alias, '.'));
    return objectText([
      ['type', JSON.stringify(type.kind === 'record' && type.isError ? 'error' : type.kind)],
      ['name', JSON.stringify(simpleName(type.name))],
      ['namespace', namespace === outer ? undefined : JSON.stringify(namespace)],
      ['doc', textOf(type.attributes.doc ?? undefined)],
      ...contentOf(type, namespace),
      ...ownMembers(type.attributes, ['doc']),
      ['aliases', listText(aliases)],
    ]);
  }

  function contentOf(type: NamedType, namespace: string): Members {
    if (type.kind === 'fixed') return [['size', `${type.size}`]];
    if (type.kind === 'record') return [['fields', `[${type.fields.map((field) => writeField(field, namespace))}]`]];
    return [
      ['symbols', JSON.stringify(type.symbols)],
      ['default', textOf(type.default)],
    ];
  }

  function writeField({ name, type, attributes, aliases, default: fallback }: AvroField, namespace: string): string {
    return objectText([
      ['name', JSON.stringify(name)],
      ['type', write(type, namespace)],
      ['doc', textOf(attributes.doc ?? undefined)],
      ['default', textOf(fallback)],
      ['order', attributes.order === 'ascending' ? undefined : textOf(attributes.order)],
      ['aliases', listText(aliases)],
      ...ownMembers(attributes, ['doc', 'order']),
    ]);
  }

  return write(root, '');
}

function within(namespace: string, name: string, withoutNamespace = ''): string {
  if (namespaceOf(name) === namespace) return simpleName(name);
  return name.includes('.') ? name : `${withoutNamespace}${name}`;
}

function ownMembers(attributes: JsonObject, except: readonly string[]): Members {
  const keys = Object.keys(attributes).filter((key) => !except.includes(key));
  return keys.sort().map((key) => [key, textOf(attributes[key])]);
}

function objectText(members: Members): string {
  return `{${members.flatMap(([key, text]) => (text === undefined ? [] : `${JSON.stringify(key)}:${text}`)).join(',')}}`;
}

function listText(names: readonly string[]): string | undefined {
  return names.length === 0 ? undefined : JSON.stringify([...new Set(names)].sort());
}

function textOf(json: Json | undefined): string | undefined {
  return json === undefined ? undefined : jsonText(json, true);
}
