/**
 * Reads and writes Avro's binary encoding with avsc. avsc generates code from names, so it gets a copy of the schema
 * that has the same encoding but none of the user's text. Its values look like this:
 *
 *     long    a number if that is exact, otherwise a bigint        enum   the index of the symbol
 *     record  { f0, f1, … }                                        map    [{ f0: key, f1: value }]
 *     union   null, or the value if only one branch is not null; otherwise see {@link branchOf}
 */
import avsc from 'avsc';
import { messageOf } from '../../std/message-of.ts';
import { SchemaError } from '../schema-error.ts';
import { type AvroType, type AvroUnion, onlyBranch } from './avro-type.ts';

/** avsc's cursor. Reading past the end only moves `pos` beyond it. */
interface Tap {
  readonly buf: Buffer;
  pos: number;
  readLong(): number;
}

interface Reading {
  _read(tap: Tap): unknown;
}

type Constructor<Instance> = new (schema: unknown, options: unknown) => Instance;

/** Nulls and empty records take no bytes, so a few bytes could state billions of values. */
const FREE_VALUES_MAX = 100_000;
const VALUES_PER_BYTE_MAX = 16;
/** Seven bytes of a varint always fit a number. */
const SAFE_VARINT_BYTES = 7;
const VARINT_BYTES_MAX = 10;

const ANY_LONG = avsc.types.LongType.__with(
  {
    fromBuffer: readLargeLong,
    toBuffer: writeLong,
    isValid: (value: unknown) => typeof value === 'bigint' || typeof value === 'number',
    fromJSON: BigInt,
    toJSON: Number,
    compare: (one: bigint, other: bigint) => Number(one > other) - Number(one < other),
  },
  true,
);
/** avsc would make a buffer for each long. */
const LONG: unknown = Object.create(ANY_LONG, {
  _read: { value: (tap: Tap) => readSafeLong(tap) ?? (ANY_LONG as unknown as Reading)._read(tap) },
});

export interface AvroCodec {
  /** Throws a {@link SchemaError} unless the bytes are exactly one value. */
  decode(bytes: Uint8Array): unknown;
  encode(value: unknown): Uint8Array;
}

export function avroCodec(root: AvroType): AvroCodec {
  // Confluent's serializers write a top-level `bytes` without its length.
  if (root.kind === 'bytes') return { decode: asBuffer, encode: (value) => value as Buffer };
  const budget = { values: 0 };
  const type = avsc.Type.forSchema(copyOf(root, new Map()) as avsc.Schema, { typeHook: boundedTypes(budget) });
  return {
    decode(bytes) {
      budget.values = FREE_VALUES_MAX + VALUES_PER_BYTE_MAX * bytes.length;
      try {
        return type.fromBuffer(asBuffer(bytes));
      } catch (error) {
        throw new SchemaError(`The bytes are not Avro of this schema: ${messageOf(error)}`);
      }
    },
    encode: (value) => type.toBuffer(value),
  };
}

/** Takes apart the value of a union with several branches that are not null. */
export function branchOf(value: object): readonly [index: number, value: unknown] {
  const [name, { f0 }] = Object.entries(value)[0] as [string, { f0: unknown }];
  return [Number(name.slice(name.indexOf('_') + 1)), f0];
}

export function inBranch(union: AvroUnion, index: number, value: unknown): unknown {
  if (value === null || onlyBranch(union) !== undefined) return value;
  return { [`U${union.number}_${index}`]: { f0: value } };
}

function copyOf(type: AvroType, names: Map<AvroType, string>): unknown {
  const record = (name: string | undefined, types: readonly unknown[]): object => ({
    type: 'record',
    name,
    fields: types.map((each, index) => ({ name: `f${index}`, type: each })),
  });
  switch (type.kind) {
    case 'long':
      return LONG;
    case 'enum':
      return 'int';
    case 'fixed':
      return { type: 'fixed', size: type.size };
    case 'array':
      return { type: 'array', items: copyOf(type.items, names) };
    case 'map':
      return { type: 'array', items: record(undefined, ['string', copyOf(type.items, names)]) };
    case 'union': {
      const isPlain = onlyBranch(type) !== undefined;
      const branches = type.branches.map((branch, index) => {
        const copy = copyOf(branch, names);
        return isPlain || branch.kind === 'null' ? copy : record(`U${type.number}_${index}`, [copy]);
      });
      return branches.length === 0 ? ['null'] : branches;
    }
    case 'record': {
      if (names.has(type)) return names.get(type);
      const name = `R${names.size}`;
      names.set(type, name);
      return record(
        name,
        type.fields.map((field) => copyOf(field.type, names)),
      );
    }
    default:
      return type.kind;
  }
}

/** avsc trusts the counts in the data. These types stop at the end of the bytes or of the budget. */
function boundedTypes(budget: { values: number }): avsc.ForSchemaOptions['typeHook'] {
  const spend = (tap: Tap, values: number): void => {
    budget.values -= values;
    if (tap.pos > tap.buf.length) throw new Error('truncated buffer');
    if (!(budget.values >= 0)) throw new Error('it states more values than its size allows');
  };
  type Items = Reading & { itemsType: Reading };
  class BoundedArray extends (avsc.types.ArrayType as unknown as Constructor<Items>) {
    override _read(tap: Tap): unknown[] {
      const items: unknown[] = [];
      for (let count = tap.readLong(); count !== 0; count = tap.readLong()) {
        // A negative count is followed by the size of the block.
        if (count < 0) tap.readLong();
        spend(tap, Math.abs(count));
        for (let left = Math.abs(count); left > 0; left--) items.push(this.itemsType._read(tap));
      }
      return items;
    }
  }
  type Fields = { fields: unknown[]; _createReader(): Reading['_read'] };
  class BoundedRecord extends (avsc.types.RecordType as unknown as Constructor<Fields>) {
    override _createReader(): Reading['_read'] {
      const read = super._createReader();
      const count = this.fields.length;
      return (tap) => {
        spend(tap, count);
        return read(tap);
      };
    }
  }
  return (schema, options) => {
    const { type } = schema as { type?: unknown };
    const Bounded = type === 'array' ? BoundedArray : type === 'record' ? BoundedRecord : undefined;
    return Bounded && (new Bounded(schema, options) as unknown as avsc.Type);
  };
}

/** Undefined, without moving the cursor, if the varint is longer or cut off. */
function readSafeLong(tap: Tap): number | undefined {
  const { buf, pos } = tap;
  const end = Math.min(buf.length, pos + SAFE_VARINT_BYTES);
  for (let at = pos, zigzag = 0, factor = 1; at < end; at++, factor *= 128) {
    zigzag += (buf[at]! & 0x7f) * factor;
    if (buf[at]! >= 0x80) continue;
    tap.pos = at + 1;
    return (buf[pos]! & 1) === 0 ? zigzag / 2 : -(zigzag + 1) / 2;
  }
  return undefined;
}

function readLargeLong(varint: Buffer): number | bigint {
  const isTooLong = varint.length > VARINT_BYTES_MAX || (varint[VARINT_BYTES_MAX - 1] ?? 0) > 1;
  if (isTooLong) throw new Error('a long has more than 64 bits');
  const zigzag = varint.reduceRight((sum, byte) => (sum << 7n) | BigInt(byte & 0x7f), 0n);
  const value = (zigzag >> 1n) ^ -(zigzag & 1n);
  return Number.isSafeInteger(Number(value)) ? Number(value) : value;
}

function writeLong(value: number | bigint): Buffer {
  const bytes: number[] = [];
  let zigzag = (BigInt(value) << 1n) ^ (BigInt(value) >> 63n);
  for (; zigzag > 0x7fn; zigzag >>= 7n) bytes.push(Number(zigzag & 0x7fn) | 0x80);
  return Buffer.from([...bytes, Number(zigzag)]);
}

function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
}
