/**
 * Encodes and decodes Avro values. Decoding matches fields by id, because engines name and order manifest fields
 * differently and add their own.
 */
import type { AvroField, AvroRecord, AvroSchema, AvroUnion } from './avro-schema.ts';
import type { ByteSink, ByteSource } from './byte-sink.ts';
import type { Long } from './exact-json.ts';

export type Encode = (value: unknown, sink: ByteSink) => void;
export type Decode = (source: ByteSource) => unknown;

/** A record is an object keyed by field name. An array with the `logicalType` map is a Map. */
export function compileEncoder(schema: AvroSchema): Encode {
  if (isUnion(schema)) return unionEncoder(schema);
  const type = typeof schema === 'string' ? schema : schema.type;
  switch (type) {
    case 'null':
      return () => {};
    case 'boolean':
      return (value, sink) => sink.byte(value === true ? 1 : 0);
    case 'int':
    case 'long':
      return (value, sink) => sink.long(value as Long);
    case 'float':
      return (value, sink) => sink.float(value as number);
    case 'double':
      return (value, sink) => sink.double(value as number);
    case 'bytes':
      return (value, sink) => sink.bytes(value as Uint8Array);
    case 'string':
      return (value, sink) => sink.string(value as string);
  }
  const complex = schema as Exclude<AvroSchema, string | AvroUnion>;
  if (complex.type === 'record') return recordEncoder(complex);
  if (complex.type === 'array') {
    const item = compileEncoder(complex.items);
    const toItems = complex.logicalType === 'map' ? entriesOf : (value: unknown) => value as unknown[];
    return (value, sink) => {
      const items = toItems(value);
      if (items.length > 0) {
        sink.long(items.length);
        for (const each of items) item(each, sink);
      }
      sink.long(0);
    };
  }
  throw new TypeError(`Writing Avro type ${complex.type} is not supported`);
}

function unionEncoder(schema: AvroUnion): Encode {
  const [none, some] = schema;
  if (schema.length !== 2 || none !== 'null')
    throw new TypeError('Only Avro unions of null and one type can be written');
  const encode = compileEncoder(some!);
  return (value, sink) => {
    if (value === undefined || value === null) return sink.long(0);
    sink.long(1);
    encode(value, sink);
  };
}

function recordEncoder(schema: AvroRecord): Encode {
  const fields = schema.fields.map(({ name, type }) => ({ name, encode: compileEncoder(type) }));
  return (value, sink) => {
    const object = value as Record<string, unknown>;
    for (const { name, encode } of fields) encode(object[name], sink);
  };
}

function entriesOf(value: unknown): unknown[] {
  return [...(value as ReadonlyMap<number, unknown>)].map(([key, entry]) => ({ key, value: entry }));
}

/**
 * Projects data from the `written` schema onto `wanted`, by field id. Other fields are skipped, and null becomes
 * undefined. Without `wanted`, all fields are kept under the writer's names.
 */
export function compileDecoder(
  written: AvroSchema,
  wanted?: AvroSchema,
  names = new Map<string, AvroSchema>(),
): Decode {
  if (isUnion(written)) {
    const some = wanted !== undefined && isUnion(wanted) ? wanted.find((type) => type !== 'null') : wanted;
    const branches = written.map((type) => compileDecoder(type, some, names));
    return (source) => branchOf(branches, source.count())(source);
  }
  if (wanted !== undefined && isUnion(wanted)) wanted = wanted.find((type) => type !== 'null');
  const type = typeof written === 'string' ? written : written.type;
  switch (type) {
    case 'null':
      return () => undefined;
    case 'boolean':
      return (source) => source.byte() === 1;
    case 'int':
    case 'long':
      return (source) => source.long();
    case 'float':
      return (source) => source.float();
    case 'double':
      return (source) => source.double();
    case 'bytes':
      return (source) => source.bytes();
    case 'string':
      return (source) => source.string();
  }
  if (typeof written === 'string') {
    const named = names.get(written);
    if (named === undefined) throw new TypeError(`Avro schema names an unknown type ${written}`);
    return compileDecoder(named, wanted, names);
  }
  const complex = written as Exclude<AvroSchema, string | AvroUnion>;
  switch (complex.type) {
    case 'record':
      names.set(complex.name, complex);
      return recordDecoder(complex, wanted as AvroRecord | undefined, names);
    case 'array': {
      const isMap = complex.logicalType === 'map';
      const wantedItems =
        wanted !== undefined && typeof wanted === 'object' && 'items' in wanted ? wanted.items : undefined;
      const item = compileDecoder(complex.items, wantedItems, names);
      return (source) => {
        const items = readBlocks(source, item);
        return isMap ? new Map(items.map((entry) => [(entry as Entry).key, (entry as Entry).value])) : items;
      };
    }
    case 'map': {
      const value = compileDecoder(complex.values, undefined, names);
      return (source) => new Map(readBlocks(source, () => [source.string(), value(source)]) as [string, unknown][]);
    }
    case 'fixed':
      names.set(complex.name, complex);
      return (source) => source.raw(complex.size);
    case 'enum':
      names.set(complex.name, complex);
      return (source) => complex.symbols[source.count()];
    default:
      throw new TypeError(`Avro schema has an unknown type ${JSON.stringify(complex)}`);
  }
}

interface Entry {
  readonly key: unknown;
  readonly value: unknown;
}

function recordDecoder(written: AvroRecord, wanted: AvroRecord | undefined, names: Map<string, AvroSchema>): Decode {
  const wantedById = new Map<number, AvroField>(wanted?.fields.map((field) => [field['field-id'], field]));
  const fields = written.fields.map((field) => {
    const target = wantedById.get(field['field-id']);
    return {
      name: wanted === undefined ? field.name : target?.name,
      decode: compileDecoder(field.type, target?.type, names),
    };
  });
  return (source) => {
    const object: Record<string, unknown> = {};
    for (const { name, decode } of fields) {
      const value = decode(source);
      if (name !== undefined && value !== undefined) object[name] = value;
    }
    return object;
  };
}

function readBlocks(source: ByteSource, item: Decode): unknown[] {
  const items: unknown[] = [];
  for (let count = source.count(); count !== 0; count = source.count()) {
    // A negative count is followed by the block's size in bytes.
    if (count < 0) source.long();
    for (let i = Math.abs(count); i > 0; i--) items.push(item(source));
  }
  return items;
}

function branchOf(branches: readonly Decode[], index: number): Decode {
  const branch = branches[index];
  if (branch === undefined)
    throw new RangeError(`An Avro file selects branch ${index} of a union with ${branches.length} branches`);
  return branch;
}

function isUnion(schema: AvroSchema): schema is AvroUnion {
  return Array.isArray(schema);
}
