/** Compiles a schema into closures, once per message and version, so that the hot path does not interpret it. */
import { assert, violated } from '../std/assert.ts';
import { ByteReader } from './byte-reader.ts';
import { ByteWriter } from './byte-writer.ts';
import { ProtocolError } from './protocol-error.ts';
import {
  type AnyField,
  type Bytes,
  type Decoded,
  type Encodable,
  type Fields,
  type FieldType,
  includesVersion,
  type ScalarKind,
  type VersionRange,
} from './schema.ts';

/** The limit for `text` fields, in UTF-16 units. */
const TEXT_LENGTH_MAX = 1000;
/** V8 hashes a longer string by its length alone, so a Map with thousands of them takes minutes to fill. */
const HASHED_LENGTH_MAX = 16_383;
const UNHASHED_STRING_ELEMENTS = 1024;

type Read = (reader: ByteReader) => unknown;
type Write = (writer: ByteWriter, value: unknown) => void;

interface Codec {
  readonly read: Read;
  readonly write: Write;
  /** Fewest bytes a value can take; bounds array counts before anything is allocated. */
  readonly bytesMin: number;
}

interface Context {
  readonly version: number;
  readonly flexible: boolean;
  readonly isRequest: boolean;
}

/** Encodes and decodes all versions of one message. */
export class Message<F extends Fields> {
  readonly name: string;
  readonly fields: F;
  readonly versions: VersionRange;
  /** Versions with compact lengths and tagged fields. */
  readonly flexible: VersionRange;
  /** By version, compiled on first use. */
  readonly #codecs: Codec[] = [];
  readonly #isRequest: boolean;

  /** Requests have stricter element limits, because each element costs the broker work. */
  constructor(name: string, versions: VersionRange, flexible: VersionRange, fields: F, isRequest = false) {
    this.#isRequest = isRequest;
    this.name = name;
    this.versions = versions;
    this.flexible = flexible;
    this.fields = fields;
  }

  isFlexible(version: number): boolean {
    return includesVersion(this.flexible, version);
  }

  /** Reads one message and advances the reader. Throws {@link ProtocolError}. */
  read(reader: ByteReader, version: number): Decoded<F> {
    return this.#codec(version).read(reader) as Decoded<F>;
  }

  /** Ignores trailing bytes, as Kafka does. */
  decode(bytes: Uint8Array, version: number, position = 0): Decoded<F> {
    return this.read(new ByteReader(bytes, position), version);
  }

  /** Decodes trusted bytes from the broker's own log or checkpoint, without the element limit. */
  decodeOwn(bytes: Uint8Array, version: number): Decoded<F> {
    return this.read(new ByteReader(bytes, 0, bytes.length, Number.POSITIVE_INFINITY), version);
  }

  /** Fails an assertion if the version cannot represent the value, since that is the caller's bug. */
  write(writer: ByteWriter, value: Encodable<F>, version: number): void {
    this.#codec(version).write(writer, value);
  }

  encode(value: Encodable<F>, version: number): Uint8Array[] {
    const writer = new ByteWriter();
    this.write(writer, value, version);
    return writer.finish();
  }

  #codec(version: number): Codec {
    const known = this.#codecs[version];
    if (known !== undefined) return known;
    assert(includesVersion(this.versions, version), `${this.name} has no version ${version}`);
    const compiled = structCodec(this.fields, {
      version,
      flexible: this.isFlexible(version),
      isRequest: this.#isRequest,
    });
    this.#codecs[version] = compiled;
    return compiled;
  }
}

function compile(type: FieldType, nullable: boolean, context: Context): Codec {
  if (type.kind === 'struct') {
    const codec = structCodec(type.fields, context);
    return nullable ? nullableStructCodec(codec) : codec;
  }
  if (type.kind === 'array')
    return arrayCodec(
      compile(type.element, false, context),
      context.isRequest || isObject(type.element),
      nullable,
      context,
    );
  return scalarCodec(type.kind, nullable, context);
}

/** Whether a decoded value is an allocation of its own and counts towards the element limit. */
function isObject(type: FieldType): boolean {
  return (
    type.kind === 'struct' ||
    type.kind === 'array' ||
    type.kind === 'string' ||
    type.kind === 'text' ||
    type.kind === 'uuid'
  );
}

function scalarCodec(kind: ScalarKind, nullable: boolean, { flexible, isRequest }: Context): Codec {
  switch (kind) {
    case 'int8':
      return { bytesMin: 1, read: (reader) => reader.int8(), write: (writer, value) => writer.int8(value as number) };
    case 'int16':
      return { bytesMin: 2, read: (reader) => reader.int16(), write: (writer, value) => writer.int16(value as number) };
    case 'uint16':
      return {
        bytesMin: 2,
        read: (reader) => reader.uint16(),
        write: (writer, value) => writer.uint16(value as number),
      };
    case 'int32':
      return { bytesMin: 4, read: (reader) => reader.int32(), write: (writer, value) => writer.int32(value as number) };
    case 'int64':
      return { bytesMin: 8, read: (reader) => reader.int64(), write: (writer, value) => writer.int64(value as number) };
    case 'bound64':
      return {
        bytesMin: 8,
        read: (reader) => reader.bound64(),
        write: (writer, value) => writer.int64(value as number),
      };
    case 'float64':
      return {
        bytesMin: 8,
        read: (reader) => reader.float64(),
        write: (writer, value) => writer.float64(value as number),
      };
    case 'bool':
      return { bytesMin: 1, read: (reader) => reader.bool(), write: (writer, value) => writer.bool(value as boolean) };
    case 'uuid':
      return { bytesMin: 16, read: (reader) => reader.uuid(), write: (writer, value) => writer.uuid(value as string) };
    case 'string':
      return stringCodec(nullable, flexible, isRequest);
    case 'text':
      return textCodec(nullable, flexible);
    case 'bytes':
    case 'records':
      return bytesCodec(nullable, flexible);
  }
}

function stringCodec(nullable: boolean, flexible: boolean, isRequest = false): Codec {
  return {
    bytesMin: flexible ? 1 : 2,
    read(reader) {
      const length = flexible ? reader.compactLength() : reader.stringLength();
      if (isRequest && length > HASHED_LENGTH_MAX) reader.charge(UNHASHED_STRING_ELEMENTS);
      return length === -1 ? nullOf(nullable) : reader.utf8(length);
    },
    write(writer, value) {
      if (value === null) writeNull(nullable, flexible, writer, 2);
      else if (flexible) writer.compactString(value as string);
      else writer.string(value as string);
    },
  };
}

/** Truncates on encoding, so that an error message that quotes a long name cannot fail a response. */
function textCodec(nullable: boolean, flexible: boolean): Codec {
  const { bytesMin, read, write } = stringCodec(nullable, flexible);
  return { bytesMin, read, write: (writer, value) => write(writer, cut(value as string | null)) };
}

function cut(text: string | null): string | null {
  return text === null || text.length <= TEXT_LENGTH_MAX ? text : `${text.slice(0, TEXT_LENGTH_MAX)}…`;
}

function bytesCodec(nullable: boolean, flexible: boolean): Codec {
  return {
    bytesMin: flexible ? 1 : 4,
    read(reader) {
      const length = flexible ? reader.compactLength() : reader.bytesLength();
      return length === -1 ? nullOf(nullable) : reader.view(length);
    },
    write(writer, value) {
      if (value === null) {
        writeNull(nullable, flexible, writer, 4);
        return;
      }
      const bytes = value as Bytes;
      const pieces: readonly Uint8Array[] = bytes instanceof Uint8Array ? [bytes] : bytes;
      let length = 0;
      for (const piece of pieces) length += piece.length;
      if (flexible) writer.uvarint(length + 1);
      else writer.int32(length);
      for (const piece of pieces) writer.raw(piece);
    },
  };
}

function arrayCodec(element: Codec, counted: boolean, nullable: boolean, { flexible }: Context): Codec {
  const { read, write } = element;
  // A zero-size element would defeat the count check. No message has one.
  const elementBytesMin = Math.max(1, element.bytesMin);
  return {
    bytesMin: flexible ? 1 : 4,
    read(reader) {
      const count = flexible ? reader.compactArrayCount(elementBytesMin) : reader.arrayCount(elementBytesMin);
      if (count === -1) return nullOf(nullable);
      if (counted) reader.charge(count);
      const values: unknown[] = [];
      try {
        while (values.length < count) values.push(read(reader));
      } catch (error) {
        throw located(error, `[${values.length}]`);
      }
      return values;
    },
    write(writer, value) {
      if (value === null) {
        writeNull(nullable, flexible, writer, 4);
        return;
      }
      const values = value as readonly unknown[];
      if (flexible) writer.uvarint(values.length + 1);
      else writer.int32(values.length);
      for (const each of values) write(writer, each);
    },
  };
}

interface Slot {
  readonly name: string;
  readonly codec: Codec;
  readonly defaultValue: unknown;
  readonly tag: number;
  readonly isDefault: (value: unknown) => boolean;
}

type Values = Record<string, unknown>;

function structCodec(fields: Fields, context: Context): Codec {
  const { version, flexible } = context;
  const plain: Slot[] = [];
  const tagged: Slot[] = [];
  const refused: Slot[] = [];
  for (const [name, field] of Object.entries(fields)) {
    const present = includesVersion(field.versions, version);
    if (!present && field.ignorable) continue;
    const slot: Slot = {
      name,
      codec: present ? compile(field.type, includesVersion(field.nullable, version), context) : ABSENT,
      defaultValue: field.defaultValue,
      tag: field.tag ?? -1,
      isDefault: defaultTest(field),
    };
    if (!present) refused.push(slot);
    else if (field.tag === undefined) plain.push(slot);
    else tagged.push(slot);
  }
  tagged.sort((left, right) => left.tag - right.tag);
  // A decoded value has every field, with its default if the version does not send it.
  const readers = Object.entries(fields).map(([name, { defaultValue }]) => ({
    name,
    defaultValue,
    read: plain.find((slot) => slot.name === name)?.codec.read,
  }));

  return {
    bytesMin: plain.reduce((sum, slot) => sum + slot.codec.bytesMin, flexible ? 1 : 0),
    read(reader) {
      const values: Values = {};
      let at = 0;
      try {
        for (; at < readers.length; at++) {
          const { name, read, defaultValue } = readers[at]!;
          values[name] = read === undefined ? defaultValue : read(reader);
        }
      } catch (error) {
        throw located(error, readers[at]!.name);
      }
      if (flexible) {
        if (tagged.length === 0) reader.skipTaggedFields();
        else readTagged(reader, tagged, values);
      }
      return values;
    },
    write(writer, value) {
      const values = value as Values;
      for (const slot of refused) {
        const given = values[slot.name];
        if (!(given === undefined || slot.isDefault(given)))
          violated(`Field ${slot.name} does not exist in version ${version}`);
      }
      for (const slot of plain) {
        const given = values[slot.name];
        slot.codec.write(writer, given === undefined ? slot.defaultValue : given);
      }
      if (flexible) writeTagged(writer, tagged, values);
    },
  };
}

/** One byte precedes the struct: -1 for null, and 1 otherwise. */
function nullableStructCodec({ read, write }: Codec): Codec {
  return {
    bytesMin: 1,
    read: (reader) => (reader.int8() < 0 ? null : read(reader)),
    write(writer, value) {
      writer.int8(value === null ? -1 : 1);
      if (value !== null) write(writer, value);
    },
  };
}

/** Stands in for the codec of a field that the version does not have. */
const ABSENT: Codec = {
  bytesMin: 0,
  read: () => assert(false, 'An absent field is never read'),
  write: () => assert(false, 'An absent field is never written'),
};

/** Tagged section: uvarint count, then each (uvarint tag, uvarint size, payload). Unknown tags are skipped. */
function readTagged(reader: ByteReader, tagged: readonly Slot[], values: Values): void {
  let previous = -1;
  for (let left = reader.uvarint(); left > 0; left--) {
    const tag = reader.tag(previous);
    previous = tag;
    const size = reader.uvarint();
    const slot = tagged.find((each) => each.tag === tag);
    if (slot === undefined) {
      reader.skip(size);
      continue;
    }
    const { end } = reader;
    if (size > reader.remaining)
      throw new ProtocolError(`Length ${size} with ${reader.remaining} bytes left`, slot.name);
    reader.end = reader.position + size;
    try {
      values[slot.name] = slot.codec.read(reader);
    } catch (error) {
      throw located(error, slot.name);
    }
    if (reader.remaining !== 0) throw new ProtocolError(`${reader.remaining} bytes too many`, slot.name);
    reader.end = end;
  }
}

/** Fields that hold their default are left out, as every Kafka implementation does. */
function writeTagged(writer: ByteWriter, tagged: readonly Slot[], values: Values): void {
  if (tagged.length === 0) return writer.uvarint(0);
  const given = tagged.filter(({ name, isDefault }) => values[name] !== undefined && !isDefault(values[name]));
  writer.uvarint(given.length);
  for (const slot of given) {
    const payload = new ByteWriter();
    slot.codec.write(payload, values[slot.name]);
    writer.uvarint(slot.tag);
    writer.uvarint(payload.sizeBytes);
    for (const piece of payload.finish()) writer.raw(piece);
  }
}

function defaultTest({ type, defaultValue }: AnyField): (value: unknown) => boolean {
  if (defaultValue === null) return (value) => value === null;
  if (type.kind === 'array') return (value) => (value as readonly unknown[] | null)?.length === 0;
  if (type.kind === 'bytes' || type.kind === 'records')
    return (value) => value !== null && sizeOf(value as Bytes) === 0;
  if (type.kind !== 'struct') return (value) => value === defaultValue;
  const tests = Object.entries(type.fields).map(([name, field]) => ({ name, isDefault: defaultTest(field) }));
  return (value) =>
    tests.every(({ name, isDefault }) => {
      const given = (value as Values)[name];
      return given === undefined || isDefault(given);
    });
}

function sizeOf(bytes: Bytes): number {
  return bytes instanceof Uint8Array ? bytes.length : bytes.reduce((sum, piece) => sum + piece.length, 0);
}

function nullOf(nullable: boolean): null {
  if (!nullable) throw new ProtocolError('Null where the version allows none');
  return null;
}

function writeNull(nullable: boolean, flexible: boolean, writer: ByteWriter, prefixBytes: 2 | 4): void {
  assert(nullable, 'Null where the version allows none');
  if (flexible) writer.uvarint(0);
  else if (prefixBytes === 2) writer.int16(-1);
  else writer.int32(-1);
}

function located(error: unknown, segment: string): unknown {
  return error instanceof ProtocolError ? error.within(segment) : error;
}
