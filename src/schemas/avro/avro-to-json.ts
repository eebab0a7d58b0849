/**
 * Shows a decoded Avro value as JSON. It is Avro's JSON encoding, except that an optional value is not wrapped in the
 * name of its type, a decimal is a number, and dates and timestamps are ISO 8601.
 */
import { fromBigEndian } from '../../std/big-endian.ts';
import { guidText } from '../../std/guid-text.ts';
import { SchemaError } from '../schema-error.ts';
import { branchOf } from './avro-codec.ts';
import type { AvroEnum, AvroType, TimeMeaning } from './avro-type.ts';
import { avroDecimalOf, branchName, onlyBranch, timeMeaningOf } from './avro-type.ts';

type Fields = Readonly<Record<string, unknown>>;

const SECONDS_MIN = -62_135_596_800n;
const SECONDS_MAX = 253_402_300_799n;

export function avroToJson(type: AvroType, value: unknown): string {
  if (value === null) return 'null';
  const member = (name: unknown, text: string): string => `${JSON.stringify(name)}:${text}`;
  switch (type.kind) {
    case 'record':
      return `{${type.fields.map((field, at) => member(field.name, avroToJson(field.type, (value as Fields)[`f${at}`])))}}`;
    case 'array':
      return `[${(value as unknown[]).map((item) => avroToJson(type.items, item))}]`;
    case 'map':
      return `{${(value as Fields[]).map(({ f0, f1 }) => member(f0, avroToJson(type.items, f1)))}}`;
    case 'union': {
      const only = onlyBranch(type);
      if (only !== undefined) return avroToJson(only, value);
      const [index, inner] = branchOf(value as object);
      return `{${member(branchName(type.branches[index]!), avroToJson(type.branches[index]!, inner))}}`;
    }
    case 'enum':
      return JSON.stringify(symbolOf(type, value as number));
    case 'bytes':
    case 'fixed': {
      const decimal = avroDecimalOf(type);
      if (decimal !== undefined) return decimalText(fromBigEndian(value as Buffer), decimal.scale);
      return JSON.stringify(uuidOf(type, value as Buffer) ?? (value as Buffer).toString('latin1'));
    }
    case 'int':
    case 'long':
      return timeText(
        timeMeaningOf(type),
        BigInt(type.kind === 'int' ? checkedInt(value as number) : (value as bigint)),
      );
    case 'float':
    case 'double':
      return floatText(value as number, type.kind === 'float');
    default:
      return JSON.stringify(value);
  }
}

export function symbolOf({ name, symbols }: AvroEnum, index: number): string {
  const symbol = symbols[index];
  if (symbol === undefined)
    throw new SchemaError(`The bytes are not Avro of this schema: ${name} has no symbol ${index}`);
  return symbol;
}

export function checkedInt(value: number): number {
  if (value !== (value | 0))
    throw new SchemaError('The bytes are not Avro of this schema: an int has more than 32 bits');
  return value;
}

export function isUuid(type: AvroType): boolean {
  return type.kind === 'fixed' && type.size === 16 && type.attributes.logicalType === 'uuid';
}

export function uuidOf(type: AvroType, bytes: Buffer): string | undefined {
  return isUuid(type) ? guidText(bytes) : undefined;
}

export function decimalText(unscaled: bigint, scale: number): string {
  const digits = `${unscaled < 0n ? -unscaled : unscaled}`.padStart(scale + 1, '0');
  const point = digits.length - scale;
  return `${unscaled < 0n ? '-' : ''}${digits.slice(0, point)}${scale > 0 ? '.' : ''}${digits.slice(point)}`;
}

/** Outside the years 1 to 9999, it stays a number. */
function timeText(meaning: TimeMeaning | undefined, count: bigint): string {
  if (meaning === undefined || meaning.kind === 'time') return `${count}`;
  const unit = 10n ** BigInt(meaning.digits);
  const fraction = ((count % unit) + unit) % unit;
  const seconds = meaning.kind === 'date' ? count * 86_400n : (count - fraction) / unit;
  if (seconds < SECONDS_MIN || seconds > SECONDS_MAX) return `${count}`;
  const iso = new Date(Number(seconds) * 1000).toISOString();
  if (meaning.kind === 'date') return `"${iso.slice(0, 10)}"`;
  return `"${iso.slice(0, 20)}${`${fraction}`.padStart(meaning.digits, '0')}${meaning.kind === 'timestamptz' ? 'Z' : ''}"`;
}

/** With the fewest digits that give the same float again. */
function floatText(value: number, isSingle: boolean): string {
  if (!Number.isFinite(value)) return `"${value}"`;
  if (Object.is(value, -0)) return '-0.0';
  for (let digits = 1; isSingle && digits <= 9; digits++) {
    const short = Number(value.toPrecision(digits));
    if (Math.fround(short) === value) return `${short}`;
  }
  return `${value}`;
}
