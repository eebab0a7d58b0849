/** Binary messages between brokers. Fields travel in the order of their declaration, without their names. */
import { ByteReader } from '../../kafka-protocol/byte-reader.ts';
import { ByteWriter } from '../../kafka-protocol/byte-writer.ts';
import type { GroupId } from '../../std/brands.ts';
import type { Codec } from './peer-service.ts';

export interface Layout<Value> {
  write(writer: ByteWriter, value: Value): void;
  read(reader: ByteReader): Value;
}

const VERSION = 0;

export function binary<Value>(layout: Layout<Value>): Codec<Value> {
  return {
    encode(value) {
      const writer = new ByteWriter();
      layout.write(writer, value);
      return Buffer.concat(writer.finish());
    },
    decode: (bytes) => layout.read(new ByteReader(bytes)),
  };
}

/** A message that starts with a version (int8). */
export function versioned<Value>(layout: Layout<Value>): Codec<Value> {
  return binary({
    write(writer, value) {
      writer.int8(VERSION);
      layout.write(writer, value);
    },
    read(reader) {
      const version = reader.int8();
      if (version !== VERSION) throw new Error(`Unsupported message version ${version}`);
      return layout.read(reader);
    },
  });
}

type Scalar = 'bool' | 'int32' | 'uint32' | 'int64' | 'uvarint' | 'uuid' | 'compactString';

function scalar<Kind extends Scalar>(kind: Kind): Layout<ReturnType<ByteReader[Kind]>> {
  return { write: (writer, value) => writer[kind](value as never), read: (reader) => reader[kind]() as never };
}

export const bool = scalar('bool');
export const int32 = scalar('int32');
export const uint32 = scalar('uint32');
export const int64 = scalar('int64');
export const uvarint = scalar('uvarint');
export const uuid = scalar('uuid');
export const compactString = scalar('compactString');
export const group = int64 as Layout<GroupId>;
export const nothing: Layout<void> = { write: () => undefined, read: () => undefined };
export const remainingBytes: Layout<Uint8Array> = {
  write: (writer, bytes) => writer.raw(bytes),
  read: (reader) => reader.view(reader.remaining),
};

export function struct<Value>(fields: { readonly [Name in keyof Value]: Layout<Value[Name]> }): Layout<Value> {
  const names = Object.keys(fields) as (keyof Value)[];
  return {
    write(writer, value) {
      for (const name of names) fields[name].write(writer, value[name]);
    },
    read(reader) {
      const value = {} as Value;
      for (const name of names) value[name] = fields[name].read(reader);
      return value;
    },
  };
}

/** A count (int32), and that many items. */
export function list<Item>(item: Layout<Item>): Layout<readonly Item[]> {
  return {
    write(writer, items) {
      writer.int32(items.length);
      for (const each of items) item.write(writer, each);
    },
    read: (reader) => Array.from({ length: reader.int32() }, () => item.read(reader)),
  };
}

/** Items up to the end of the message. */
export function repeated<Item>(item: Layout<Item>): Layout<readonly Item[]> {
  return {
    write(writer, items) {
      for (const each of items) item.write(writer, each);
    },
    read(reader) {
      const items: Item[] = [];
      while (reader.remaining > 0) items.push(item.read(reader));
      return items;
    },
  };
}

/** The byte 0 and a value, or only the byte 1. */
export function optional<Value>(layout: Layout<Value>): Layout<Value | undefined> {
  return {
    write(writer, value) {
      writer.bool(value === undefined);
      if (value !== undefined) layout.write(writer, value);
    },
    read: (reader) => (reader.bool() ? undefined : layout.read(reader)),
  };
}
