/** How the values of a schema become the rows of a table, whatever the schema's format. */
import type { ValueType } from '../std/column-types.ts';

export interface ShapeField {
  readonly name: string;
  /** What identifies the field across versions: its name and then its aliases, or `#MESSAGE:NUMBER` in Protobuf. */
  readonly keys: readonly string[];
  readonly shape: Shape;
  /** The name and aliases of its Avro record. All fields of the record share this list. */
  readonly record?: readonly string[];
  /** It repeats the field with the same keys in another type, and is written only if the table has such a column. */
  readonly isCopy?: boolean;
}

interface Named {
  /** What identifies an Avro type as a branch of a union: its name and then its aliases. */
  readonly names?: readonly string[];
}

export interface StructShape extends Named {
  readonly kind: 'struct';
  /** At least one. */
  readonly fields: readonly ShapeField[];
  /** The fields are the branches of an Avro union, so all but one are null. */
  readonly isUnion?: boolean;
}

interface ValueShape extends Named {
  readonly kind: 'value';
  readonly type: ValueType;
  /** Set for a `long` that is a time in nanoseconds. */
  readonly nanosOf?: 'timestamp' | 'timestamptz';
}

export type Shape =
  | ValueShape
  | StructShape
  | (Named & { readonly kind: 'list'; readonly element: Shape })
  | (Named & { readonly kind: 'map'; readonly key: ValueType; readonly value: Shape });

/**
 * A value that fits its shape. A struct is the list of its fields, and a map alternates keys and values. Decimals are
 * unscaled, dates count days, and timestamps count microseconds.
 */
export type Datum = null | boolean | number | bigint | string | Uint8Array | readonly Datum[];

export interface Row {
  /** Rows share it: a schema has only a few, such as one for each Protobuf message. */
  readonly shape: StructShape;
  readonly fields: readonly Datum[];
  /** JSON text with the values that fit no column. */
  readonly rest: string | undefined;
}

/** A shape, with the function that converts decoded values to it. */
export interface Conversion<Value = never> {
  readonly shape: Shape;
  convert(value: Value): Datum;
}

/** A type that is used in many places multiplies, so beyond these limits a struct becomes JSON text. */
const DEPTH_MAX = 16;
const STRUCT_FIELDS_MAX = 2_000;

/** Decides which types become structs while a schema is walked. */
export class Expansion<Type> {
  readonly #open: Type[] = [];
  #fields = 0;

  /** Undefined if the type contains itself or a limit is reached. */
  enter<Result>(type: Type, fields: number, expand: () => Result): Result | undefined {
    const isTooLarge = this.#open.length >= DEPTH_MAX || (this.#open.length > 0 && this.#fields > STRUCT_FIELDS_MAX);
    if (fields === 0 || isTooLarge || this.#open.includes(type)) return undefined;
    this.#fields += fields;
    this.#open.push(type);
    const result = expand();
    this.#open.pop();
    return result;
  }
}

/** Collects the values that their column cannot hold, such as a timestamp beyond the year 294,000. */
export class Misfits {
  readonly #found = new Map<string, string[]>();

  add(path: string, json: string): null {
    const texts = this.#found.get(path);
    if (texts === undefined) this.#found.set(path, [json]);
    else texts.push(json);
    return null;
  }

  /** Returns them as JSON text, and forgets them. A path inside a list or map has a list of values. */
  take(): string | undefined {
    if (this.#found.size === 0) return undefined;
    const members = Array.from(this.#found, ([path, texts]) => {
      return `${JSON.stringify(path)}:${path.includes('[]') ? `[${texts.join(',')}]` : texts[0]}`;
    });
    this.#found.clear();
    return `{${members.join(',')}}`;
  }
}

export function valueConversion<Value>(type: ValueType, convert: (value: Value) => Datum): Conversion<Value> {
  return { shape: { kind: 'value', type }, convert };
}

/** The field of a union's struct for a shape that has names. */
export function branchField(shape: Shape): ShapeField {
  return { name: shape.names![0]!.split('.').at(-1)!, keys: shape.names!, shape };
}

/** The row of a value that is no record. */
export function singleColumn(shape: Shape): StructShape {
  return { kind: 'struct', fields: [{ name: 'value', keys: ['value'], shape }] };
}

/** `value` times `factor`, or undefined if that needs more than 64 bits. */
export function scaledLong(value: number | bigint, factor: number, added = 0): number | bigint | undefined {
  const product = Number(value) * factor;
  if (Number.isSafeInteger(product) && Number.isSafeInteger(product + added)) return product + added;
  const exact = BigInt(value) * BigInt(factor) + BigInt(added);
  return BigInt.asIntN(64, exact) === exact ? exact : undefined;
}
