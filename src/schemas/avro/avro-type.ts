/** A parsed Avro schema. Names are resolved, so a recursive record contains itself. */
import type { Decimal } from '../../std/column-types.ts';
import { isNumber, type Json, type JsonObject } from '../exact-json.ts';

export const PRIMITIVES = ['null', 'boolean', 'int', 'long', 'float', 'double', 'bytes', 'string'] as const;

interface Attributed {
  /** Everything that the specification does not require, such as `doc` and `logicalType`. */
  readonly attributes: JsonObject;
}

interface Named extends Attributed {
  /** With its namespace, like the aliases. */
  readonly name: string;
  readonly aliases: readonly string[];
  /** A reference defines it. */
  readonly isImported: boolean;
}

export interface AvroField extends Attributed {
  readonly name: string;
  readonly aliases: readonly string[];
  readonly type: AvroType;
  readonly default: Json | undefined;
}

export interface AvroRecord extends Named {
  readonly kind: 'record';
  readonly isError: boolean;
  readonly fields: readonly AvroField[];
}

export interface AvroEnum extends Named {
  readonly kind: 'enum';
  readonly symbols: readonly string[];
  readonly default: string | undefined;
}

export interface AvroUnion extends Attributed {
  readonly kind: 'union';
  /** Unique within the schema. */
  readonly number: number;
  readonly branches: readonly AvroType[];
}

export type NamedType = AvroRecord | AvroEnum | (Named & { readonly kind: 'fixed'; readonly size: number });

export type AvroType =
  | (Attributed & { readonly kind: (typeof PRIMITIVES)[number] })
  | (Attributed & { readonly kind: 'array' | 'map'; readonly items: AvroType })
  | AvroUnion
  | NamedType;

/** The name that identifies a type within a union. */
export function branchName(type: AvroType): string {
  return 'name' in type ? type.name : type.kind;
}

export function simpleName(name: string): string {
  return name.slice(name.lastIndexOf('.') + 1);
}

export function namespaceOf(name: string): string {
  return name.slice(0, Math.max(0, name.lastIndexOf('.')));
}

/** The one branch of a union that is not null; undefined if it has none or several. */
export function onlyBranch({ branches }: AvroUnion): AvroType | undefined {
  const others = branches.filter(({ kind }) => kind !== 'null');
  return others.length === 1 ? others[0] : undefined;
}

/** What an int or long counts. */
export interface TimeMeaning {
  readonly kind: 'date' | 'time' | 'timestamp' | 'timestamptz';
  /** Digits of a second: 3 for milliseconds. 0 for a date. */
  readonly digits: 0 | 3 | 6 | 9;
}

/** By type and logical type, or by the `connect.name` that Kafka Connect and Debezium use instead. */
const TIMES = new Map<string, TimeMeaning>(
  (
    [
      ['int', 'date', 0, 'date', 'org.apache.kafka.connect.data.Date', 'io.debezium.time.Date'],
      ['int', 'time', 3, 'time-millis', 'org.apache.kafka.connect.data.Time', 'io.debezium.time.Time'],
      ['long', 'time', 6, 'time-micros', 'io.debezium.time.MicroTime'],
      ['long', 'timestamptz', 3, 'timestamp-millis', 'org.apache.kafka.connect.data.Timestamp'],
      ['long', 'timestamptz', 6, 'timestamp-micros'],
      ['long', 'timestamptz', 9, 'timestamp-nanos'],
      ['long', 'timestamp', 3, 'local-timestamp-millis', 'io.debezium.time.Timestamp'],
      ['long', 'timestamp', 6, 'local-timestamp-micros', 'io.debezium.time.MicroTimestamp'],
      ['long', 'timestamp', 9, 'local-timestamp-nanos', 'io.debezium.time.NanoTimestamp'],
    ] as const
  ).flatMap(([type, kind, digits, ...names]) => names.map((name) => [`${type} ${name}`, { kind, digits }] as const)),
);

export function timeMeaningOf({ kind, attributes }: AvroType): TimeMeaning | undefined {
  const name = attributes.logicalType ?? attributes['connect.name'];
  return typeof name === 'string' ? TIMES.get(`${kind} ${name}`) : undefined;
}

/** Far above any real one. It bounds the zeros that a value is padded with. */
const DECIMAL_DIGITS_MAX = 1000;

/** Undefined unless the type is a valid decimal. The specification says to ignore an invalid logical type. */
export function avroDecimalOf({ kind, attributes }: AvroType): Decimal | undefined {
  if (attributes.logicalType !== 'decimal' || (kind !== 'bytes' && kind !== 'fixed')) return undefined;
  const numberOf = (value: Json | undefined): number => (isNumber(value) ? Number(value.value) : Number.NaN);
  const precision = numberOf(attributes.precision);
  const scale = attributes.scale === undefined ? 0 : numberOf(attributes.scale);
  const isValid = Number.isInteger(precision) && Number.isInteger(scale) && scale >= 0 && scale <= precision;
  return isValid && precision >= 1 && precision <= DECIMAL_DIGITS_MAX ? { precision, scale } : undefined;
}
