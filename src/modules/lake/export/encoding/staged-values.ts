/** Converts the fields of a scanned object to column types. They are staged, as writes to pages cannot be undone. */

import type { ParquetWriter } from '../../../../parquet/parquet-writer.ts';
import type { Decimal } from '../../../../std/column-types.ts';
import { DAY_MS, parseDate, parseTime } from '../../../../std/parse-time.ts';
import { JSON_NUMBER, scaledNumber } from '../../../../std/scaled-number.ts';
import { EPOCH_SCALES } from '../../../../std/table-settings.ts';
import type { Target } from './json-layout.ts';
import { isDouble, isInt64, keepsDigits, parseDecimal, parseInteger, textOf } from './json-number.ts';
import { JsonKind, type JsonObjectScanner } from './json-object-scanner.ts';

/**
 * - `nearest`: the column takes the nearest value that it can hold, such as the text of a number.
 * - `wider`: the column must be widened first.
 * - `fraction`: an integer column cannot take it, but a double column could.
 */
export type Fit = 'exact' | 'nearest' | 'wider' | 'fraction' | 'none';

const Write = { nothing: 0, boolean: 1, integer: 2, bigInteger: 3, float: 4, double: 5, text: 6, string: 7 } as const;
const FLOAT_MAX = 2 ** 128 - 2 ** 104;
/** A float keeps every decimal number with this many digits. */
const FLOAT_DIGITS = 6;
const BELOW_MICROSECONDS = /\.\d{6}0*[1-9]/;
/** The years 1 to 9999, in microseconds. A number outside of them is most likely in another unit. */
const TIMES = { from: -62_135_596_800e6, to: 253_402_300_800e6, digits: 18 };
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

  stage(index: number, target: Target): Fit {
    const { type, leaf, decimal, declared } = target;
    const kind = this.#scanner.kinds[index]!;
    this.#leaves[index] = leaf;
    if (leaf === -1) return 'none';
    if (type === 'string') return this.#stageText(index, kind, declared !== undefined);
    if (decimal !== undefined) return this.#stageDecimal(index, decimal);
    if (type === 'date' || type === 'timestamptz' || type === 'timestamp') return this.#stageTime(index, target);
    if (kind === JsonKind.integer || kind === JsonKind.decimal) return this.#stageNumber(index, kind, target);
    if (kind === JsonKind.string && declared !== undefined) return this.#stageQuotedNumber(index, target);
    if (type !== 'boolean' || (kind !== JsonKind.true && kind !== JsonKind.false)) return 'none';
    return this.#set(index, Write.boolean, kind === JsonKind.true ? 1 : 0);
  }

  unstage(index: number): void {
    this.#writes[index] = Write.nothing;
  }

  has(target: Target): boolean {
    return this.#indexOf(target) !== -1;
  }

  /** The value of a date or time column in milliseconds, rounded down. */
  timeMsOf(target: Target): number | undefined {
    const index = this.#indexOf(target);
    if (index === -1) return undefined;
    if (target.type === 'date') return this.#numbers[index]! * DAY_MS;
    const micros = BigInt(this.#writes[index] === Write.integer ? this.#numbers[index]! : this.#others[index]!);
    return Number((micros < 0n ? micros - 999n : micros) / 1000n);
  }

  #indexOf({ leaf }: Target): number {
    for (let index = 0; index < this.#scanner.count; index++) {
      if (this.#writes[index] !== Write.nothing && this.#leaves[index] === leaf) return index;
    }
    return -1;
  }

  write(writer: ParquetWriter): void {
    const { count, bytes, starts, ends } = this.#scanner;
    for (let index = 0; index < count; index++) {
      const write = this.#writes[index]!;
      if (write === Write.nothing) continue;
      const leaf = writer.leaf(this.#leaves[index]!);
      const number = this.#numbers[index]!;
      if (write === Write.text) leaf.bytes(bytes, starts[index]!, ends[index]!);
      else if (write === Write.integer) leaf.integer(number);
      else if (write === Write.double) leaf.double(number);
      else if (write === Write.boolean) leaf.boolean(number === 1);
      else if (write === Write.float) leaf.float(number);
      else if (write === Write.bigInteger) leaf.integer(this.#others[index] as bigint);
      else leaf.bytes(Buffer.from(this.#others[index] as string));
    }
  }

  #set(index: number, write: number, value: number | bigint | string, isExact = true): Fit {
    this.#writes[index] = typeof value === 'bigint' ? Write.bigInteger : write;
    if (typeof value === 'number') this.#numbers[index] = value;
    else this.#others[index] = value;
    return isExact ? 'exact' : 'nearest';
  }

  #stageText(index: number, kind: number, isDeclared: boolean): Fit {
    if (kind === JsonKind.escapedString) {
      const text = this.#stringAt(index);
      return this.#set(index, Write.string, text, !LONE_SURROGATE.test(text));
    }
    this.#writes[index] = Write.text;
    return isDeclared || kind === JsonKind.string || kind === JsonKind.object || kind === JsonKind.array
      ? 'exact'
      : 'nearest';
  }

  #stageNumber(index: number, kind: number, target: Target): Fit {
    const { type } = target;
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
    if (typeof value === 'bigint') target.hasUnsafeIntegers = true;
    return this.#stageInteger(index, value, isExact, type);
  }

  #stageInteger(index: number, value: number | bigint, isExact: boolean, type: 'int' | 'long'): Fit {
    if (typeof value === 'bigint' && !isInt64(value)) return 'none';
    if (typeof value === 'number' && !(isExact && Number.isSafeInteger(value))) return 'fraction';
    this.#set(index, Write.integer, value);
    return type === 'long' || value === (Number(value) | 0) ? 'exact' : 'wider';
  }

  #stageFloat(index: number, value: number, isExact: boolean): Fit {
    const float = Math.fround(value);
    const isKept = float === value || Number(float.toPrecision(FLOAT_DIGITS)) === value;
    const fit = this.#set(index, Write.float, value, isExact && isKept);
    return Math.abs(value) > FLOAT_MAX ? 'wider' : fit;
  }

  #stageQuotedNumber(index: number, target: Target): Fit {
    const text = this.#stringAt(index);
    if (!JSON_NUMBER.test(text)) return 'none';
    return this.#stageNumber(index, /[.e]/i.test(text) ? JsonKind.decimal : JsonKind.integer, target);
  }

  #stageDecimal(index: number, { scale, precision }: Decimal): Fit {
    const scaled = scaledNumber(this.#stringAt(index), scale, precision);
    return scaled === undefined ? 'none' : this.#set(index, Write.integer, scaled.value, scaled.isExact);
  }

  #stageTime(index: number, { type, declared }: Target): Fit {
    const text = this.#stringAt(index);
    const value = type === 'date' ? parseDate(text) : parseTime(text, type);
    if (value !== undefined) return this.#set(index, Write.integer, value, !BELOW_MICROSECONDS.test(text));
    if (type === 'date' || declared === undefined) return 'none';
    const micros = scaledNumber(text, EPOCH_SCALES[declared.unit ?? 'millis'], TIMES.digits);
    if (micros === undefined || micros.value < TIMES.from || micros.value >= TIMES.to) return 'none';
    return this.#set(index, Write.integer, micros.value, micros.isExact);
  }

  #stringAt(index: number): string {
    const { bytes, kinds, starts, ends } = this.#scanner;
    if (kinds[index] !== JsonKind.escapedString) return textOf(bytes, starts[index]!, ends[index]!);
    return JSON.parse(textOf(bytes, starts[index]! - 1, ends[index]! + 1)) as string;
  }
}
