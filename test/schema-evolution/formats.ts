/** The model's schemas and values in each format. The exporter decodes with other libraries than these encoders use. */
import protobuf from 'protobufjs';
import type { SchemaType } from '../../src/std/schema-source.ts';
import { branchesOf, type ModelField, type ModelType, recordsIn, type Version } from './versions.ts';

export interface Value {
  /** Never a union. */
  readonly type: ModelType;
  /** What a scalar holds, as a number or as its digits. No two values of a chain have the same. */
  readonly serial: number;
  /** A record's fields, or the items of a list or map. The key of an item is `k` and its position. */
  readonly parts: readonly (Value | null)[];
  /** The record has its serial in a field that its schema lacks. */
  readonly hasUnknown: boolean;
}

export const UNKNOWN_NUMBER = 9_999;

interface Format {
  /** `earlier` has the versions before it. */
  text(version: Version, earlier: readonly Version[]): string;
  encode(version: Version, value: Value): Uint8Array;
}

export const FORMATS: Readonly<Record<SchemaType, Format>> = {
  AVRO: {
    text: (version) => JSON.stringify(avroSchema(rootOf(version))),
    encode: (version, value) => Uint8Array.from(avroBytes(rootOf(version), value)),
  },
  JSON: {
    text: (version) => JSON.stringify(jsonSchema(rootOf(version))),
    encode: (_, value) => Buffer.from(JSON.stringify(jsonValue(value))),
  },
  PROTOBUF: {
    text(version, earlier) {
      // A compatible file keeps the messages that it no longer uses.
      const records = [...version, ...[version, ...earlier.toReversed()].flat().flatMap(recordsIn)];
      const messages = records
        .filter(({ name }, at) => records.findIndex((other) => other.name === name) === at)
        .map(({ name, fields }) => `message ${name} { ${fields.map(protoField).join(' ')} }`);
      return ['syntax = "proto3";', ...messages].join('\n');
    },
    encode(version, value) {
      const index = (version as ModelType[]).indexOf(value.type);
      return Buffer.concat([index === 0 ? Buffer.of(0) : Buffer.of(2, 2 * index), protoBytes(value)]);
    },
  },
};

function rootOf(version: Version): ModelType {
  return version.length === 1 ? version[0]! : { kind: 'union', branches: version };
}

function avroSchema(type: ModelType): unknown {
  if (type.kind === 'union') return type.branches.map(avroSchema);
  if (type.kind === 'list') return { type: 'array', items: avroSchema(type.type) };
  if (type.kind === 'map') return { type: 'map', values: avroSchema(type.type) };
  if (type.kind !== 'record') return type.kind;
  const fields = type.fields.map(({ name, aliases, type }) => ({
    name,
    aliases,
    type: ['null', ...branchesOf(type).map(avroSchema)],
    default: null,
  }));
  return { type: 'record', name: type.name, aliases: type.aliases, fields };
}

function avroBytes(type: ModelType, value: Value): number[] {
  const long = (number: number): number[] => [...protobuf.Writer.create().sint32(number).finish()];
  const string = (text: string): number[] => [...long(text.length), ...Buffer.from(text)];
  const { serial, parts } = value;
  switch (type.kind) {
    case 'union':
      return [...long(type.branches.indexOf(value.type)), ...avroBytes(value.type, value)];
    case 'record':
      return parts.flatMap((part, at) =>
        part === null
          ? [0]
          : [...long(1 + branchesOf(type.fields[at]!.type).indexOf(part.type)), ...avroBytes(part.type, part)],
      );
    case 'list':
    case 'map': {
      const items = parts.flatMap((part, at) => [
        ...(type.kind === 'map' ? string(`k${at}`) : []),
        ...avroBytes(type.type, part!),
      ]);
      return parts.length === 0 ? [0] : [...long(parts.length), ...items, 0];
    }
    case 'float':
    case 'double':
      return [...protobuf.Writer.create()[type.kind](serial).finish()];
    default:
      return isText(type) ? string(`${serial}`) : long(serial);
  }
}

function jsonSchema(type: ModelType): object {
  if (type.kind === 'union') return { anyOf: type.branches.map(jsonSchema) };
  if (type.kind === 'list') return { type: 'array', items: jsonSchema(type.type) };
  if (type.kind === 'map') return { type: 'object', additionalProperties: jsonSchema(type.type) };
  if (type.kind !== 'record') return { type: isText(type) ? 'string' : type.kind === 'int' ? 'integer' : 'number' };
  const properties = Object.fromEntries(type.fields.map((field) => [field.name, jsonSchema(field.type)]));
  return { type: 'object', properties, additionalProperties: false };
}

function jsonValue({ type, serial, parts, hasUnknown }: Value): unknown {
  const items = parts.map((part) => (part === null ? undefined : jsonValue(part)));
  if (type.kind === 'list') return items;
  if (type.kind !== 'record' && type.kind !== 'map') return isText(type) ? `${serial}` : serial;
  const members = items.map((item, at) => [type.kind === 'record' ? type.fields[at]!.name : `k${at}`, item]);
  return Object.fromEntries([...members, ...(hasUnknown ? [[UNKNOWN_NUMBER, serial]] : [])]);
}

function protoField({ id, name, type }: ModelField): string {
  const single = 'type' in type ? type.type : type;
  const word = single.kind === 'record' ? single.name : single.kind.replace('int', 'int32').replace('long', 'int64');
  return `${type.kind === 'map' ? `map<string, ${word}>` : `${type.kind === 'list' ? 'repeated' : 'optional'} ${word}`} ${name} = ${id};`;
}

function protoBytes({ type, serial, parts, hasUnknown }: Value): Uint8Array {
  const writer = protobuf.Writer.create();
  const write = (number: number, value: Value): void => {
    const tag = (wireType: number): protobuf.Writer => writer.uint32(8 * number + wireType);
    const { kind } = value.type;
    if (kind === 'list') for (const item of value.parts) write(number, item!);
    else if (kind === 'map') {
      for (const [at, item] of value.parts.entries()) {
        tag(2).fork().uint32(10).string(`k${at}`);
        write(2, item!);
        writer.ldelim();
      }
    } else if (kind === 'record') tag(2).bytes(protoBytes(value));
    else if (kind === 'float' || kind === 'double') tag(kind === 'float' ? 5 : 1)[kind](value.serial);
    else if (isText(value.type)) tag(2).string(`${value.serial}`);
    else tag(0).int32(value.serial);
  };
  for (const [at, part] of parts.entries())
    if (part !== null && type.kind === 'record') write(type.fields[at]!.id, part);
  if (hasUnknown) writer.uint32(8 * UNKNOWN_NUMBER).int32(serial);
  return writer.finish();
}

function isText({ kind }: ModelType): boolean {
  return kind === 'string' || kind === 'bytes';
}
