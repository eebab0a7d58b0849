/** Converts the fields of a scanned object to column types. They are staged, as writes to pages cannot be undone. */

import type { ParquetWriter } from '../../../../parquet/parquet-writer.ts';
import type { Target } from './json-layout.ts';
import { isDouble, isInt64, keepsDigits, parseDecimal, parseInteger, textOf } from './json-number.ts';
import { isString, JsonKind, type JsonObjectScanner } from './json-object-scanner.ts';
import { parseDate, parseTime } from './json-time.ts';

/**
 * - `nearest`: the column takes the nearest value that it can hold, such as the text of a number.
 * - `wider`: the column must be widened first.
 * - `fraction`: an integer column cannot take it, but a double column could.
 */
export type Fit = 'exact' | 'nearest' | 'wider' | 'fraction' | 'none';

const Write = { nothing: 0, boolean: 1, int: 2, long: 3, bigLong: 4, float: 5, double: 6, text: 7, string: 8 } as const;
const FLOAT_MAX = 2 ** 128 - 2 ** 104;
/** A float keeps every decimal number with this many digits. */
const FLOAT_DIGITS = 6;
const BELOW_MICROSECONDS = /\.\d{6}0*[1-9]/;
const LONE_SURROGATE = /\p{Cs}/u;

export class StagedValues {
  readonly #scanner: JsonObjectScanner;
  /** These are indexed by field. */
  #writes = new Uint8Array(0);
  #leaves = new Int32Array(0);
  #numbers = new Float64Array(0);
  readonly #others: (bigint | string)[] = [];

  constructor(scanner: JsonObjectScanner) {
    this.#scanner = scanner;
  }

  /** Call after each scan. */
  begin(): void {
    const { count, kinds } = this.#scanner;
    if (count > this.#writes.length) {
      this.#writes = new Uint8Array(kinds.length);
      this.#leaves = new Int32Array(kinds.length);
      this.#numbers = new Float64Array(kinds.length);
    }
    this.#writes.fill(Write.nothing, 0, count);
  }

  stage(index: number, { type, leaf }: Target): Fit {
    const kind = this.#scanner.kinds[index]!;
    this.#leaves[index] = leaf;
    if (type === 'string') return this.#stageText(index, kind);
    if (kind === JsonKind.integer || kind === JsonKind.decimal) return this.#stageNumber(index, kind, type);
    if (isString(kind) && (type === 'date' || type === 'timestamptz')) return this.#stageTime(index, type);
    if (type !== 'boolean' || (kind !== JsonKind.true && kind !== JsonKind.false)) return 'none';
    return this.#set(index, Write.boolean, kind === JsonKind.true ? 1 : 0);
  }

  unstage(index: number): void {
    this.#writes[index] = Write.nothing;
  }

  has({ leaf }: Target): boolean {
    const writes = this.#writes.subarray(0, this.#scanner.count);
    return writes.some((write, index) => write !== Write.nothing && this.#leaves[index] === leaf);
  }

  write(writer: ParquetWriter): void {
    const { count, bytes, starts, ends } = this.#scanner;
    for (let index = 0; index < count; index++) {
      const write = this.#writes[index]!;
      if (write === Write.nothing) continue;
      const leaf = writer.leaf(this.#leaves[index]!);
      const number = this.#numbers[index]!;
      if (write === Write.text) leaf.bytes(bytes, starts[index]!, ends[index]!);
      else if (write === Write.long) leaf.long(number);
      else if (write === Write.double) leaf.double(number);
      else if (write === Write.boolean) leaf.boolean(number === 1);
      else if (write === Write.int) leaf.int(number);
      else if (write === Write.float) leaf.float(number);
      else if (write === Write.bigLong) leaf.bigLong(this.#others[index] as bigint);
      else leaf.bytes(Buffer.from(this.#others[index] as string));
    }
  }

  #set(index: number, write: number, value: number | bigint | string, isExact = true): Fit {
    this.#writes[index] = typeof value === 'bigint' ? Write.bigLong : write;
    if (typeof value === 'number') this.#numbers[index] = value;
    else this.#others[index] = value;
    return isExact ? 'exact' : 'nearest';
  }

  #stageText(index: number, kind: number): Fit {
    if (kind === JsonKind.escapedString) {
      const text = this.#stringAt(index);
      return this.#set(index, Write.string, text, !LONE_SURROGATE.test(text));
    }
    this.#writes[index] = Write.text;
    return kind === JsonKind.string || kind === JsonKind.object || kind === JsonKind.array ? 'exact' : 'nearest';
  }

  #stageNumber(index: number, kind: number, type: string): Fit {
    const { bytes, starts, ends } = this.#scanner;
    const start = starts[index]!;
    const end = ends[index]!;
    const value = kind === JsonKind.integer ? parseInteger(bytes, start, end) : parseDecimal(bytes, start, end);
    const number = Number(value);
    if (!Number.isFinite(number)) return 'none';
    const isExact =
      typeof value === 'bigint' ? isDouble(value) : kind === JsonKind.integer || keepsDigits(value, bytes, start, end);
    if (type === 'double') return this.#set(index, Write.double, number, isExact);
    if (type === 'float') return this.#stageFloat(index, number, isExact);
    if (type !== 'long' && type !== 'int') return 'none';
    return this.#stageInteger(index, value, isExact, type);
  }

  #stageInteger(index: number, value: number | bigint, isExact: boolean, type: 'int' | 'long'): Fit {
    if (typeof value === 'bigint' && !isInt64(value)) return 'none';
    if (typeof value === 'number' && !(isExact && Number.isSafeInteger(value))) return 'fraction';
    if (type === 'int' && value === (Number(value) | 0)) return this.#set(index, Write.int, value);
    this.#set(index, Write.long, value);
    return type === 'long' ? 'exact' : 'wider';
  }

  #stageFloat(index: number, value: number, isExact: boolean): Fit {
    const float = Math.fround(value);
    const isKept = float === value || Number(float.toPrecision(FLOAT_DIGITS)) === value;
    const fit = this.#set(index, Write.float, value, isExact && isKept);
    return Math.abs(value) > FLOAT_MAX ? 'wider' : fit;
  }

  #stageTime(index: number, type: 'date' | 'timestamptz'): Fit {
    const text = this.#stringAt(index);
    const value = type === 'date' ? parseDate(text) : parseTime(text);
    if (value === undefined) return 'none';
    return this.#set(index, type === 'date' ? Write.int : Write.long, value, !BELOW_MICROSECONDS.test(text));
  }

  #stringAt(index: number): string {
    const { bytes, starts, ends } = this.#scanner;
    return JSON.parse(textOf(bytes, starts[index]! - 1, ends[index]! + 1)) as string;
  }
}
