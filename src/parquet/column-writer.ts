/**
 * Writes the values of one leaf column as compressed pages, without allocating per value.
 *
 * An entry with repetition level 0 starts a row, and pages start at row boundaries. {@link ColumnWriter.fillTo} writes
 * nulls for skipped rows.
 */
import { crc32 } from 'node:zlib';
import { assert } from '../std/assert.ts';
import { toBigEndian } from '../std/big-endian.ts';
import type { Leaf } from './columns.ts';
import { DATA_PAGE, Encoding, type PageCompression } from './format.ts';
import { LevelEncoder } from './levels.ts';
import type { Storage } from './storage.ts';
import { storageOf, widthOf } from './storage.ts';
import { TextBounds } from './text-bounds.ts';
import { ThriftWriter } from './thrift-writer.ts';

/** A page ends at the first row boundary after this many bytes of values. */
const PAGE_BYTES = 1 << 20;
/** Below this size, a loop copies faster than `set`. */
const CALL_BYTES_MIN = 48;
const BYTES_FIRST = 64;
const UTF8 = new TextEncoder();

/** The values of one leaf in one row group. */
export interface ColumnChunk {
  /** Alternating headers and bodies. */
  readonly pages: readonly Uint8Array[];
  readonly sizeBytes: number;
  readonly uncompressedBytes: number;
  /** Nulls and empty lists included. */
  readonly valueCount: number;
  readonly nullCount: number;
  /** In the encoding of Parquet statistics. Undefined if there is no valid bound. */
  readonly lowerBound: Uint8Array | undefined;
  readonly upperBound: Uint8Array | undefined;
}

export class ColumnWriter {
  readonly leaf: Leaf;
  readonly #compression: PageCompression;
  readonly #definitions: LevelEncoder | undefined;
  readonly #repetitions: LevelEncoder | undefined;
  readonly #definitionMax: number;
  readonly #storage: Storage;
  readonly #width: number;
  /** Values of the current page. */
  #bytes = new Uint8Array(BYTES_FIRST);
  #view = new DataView(this.#bytes.buffer);
  #length = 0;
  /** Booleans of the current page: eight share a byte. */
  #booleans = 0;
  #pageEntries = 0;

  #pages: Uint8Array[] = [];
  #sizeBytes = 0;
  #uncompressedBytes = 0;
  #rows = 0;
  #entries = 0;
  #nulls = 0;

  #min = Number.POSITIVE_INFINITY;
  #max = Number.NEGATIVE_INFINITY;
  /** Bounds of the values outside the safe integer range, and of all fixed-size decimals. */
  #bigMin: bigint | undefined;
  #bigMax: bigint | undefined;
  #text: TextBounds | undefined;

  constructor(leaf: Leaf, compression: PageCompression) {
    this.leaf = leaf;
    this.#compression = compression;
    this.#storage = storageOf(leaf.type);
    this.#width = widthOf(leaf.type);
    this.#definitionMax = leaf.definitionMax;
    if (leaf.definitionMax > 0) this.#definitions = new LevelEncoder(leaf.definitionMax);
    if (leaf.repetitionMax > 0) this.#repetitions = new LevelEncoder(leaf.repetitionMax);
    this.#text = this.#newTextBounds();
  }

  /** Writes nulls for the unwritten rows before `row`. */
  fillTo(row: number): void {
    const missing = row - this.#rows;
    if (missing > 0) this.absent(0, 0, missing);
  }

  /** Writes `count` entries without a value: nulls or empty lists, depending on `definition`. */
  absent(definition = 0, repetition = 0, count = 1): void {
    // Build the message only on failure, because it costs more than the rest of this method.
    if (definition >= this.#definitionMax) assert(false, `Column ${this.leaf.path.join('.')} must have a value`);
    if (repetition === 0) {
      if (this.#length >= PAGE_BYTES) this.#endPage();
      this.#rows += count;
    }
    this.#repetitions?.add(repetition, count);
    this.#definitions?.add(definition, count);
    this.#pageEntries += count;
    this.#nulls += count;
  }

  boolean(value: boolean, repetition = 0): void {
    this.#begin(repetition);
    const bit = this.#booleans++ & 7;
    const at = bit === 0 ? this.#room(1) : this.#length - 1;
    this.#bytes[at] = (bit === 0 ? 0 : this.#bytes[at]!) | ((value ? 1 : 0) << bit);
    this.#count(value ? 1 : 0);
  }

  /** For the types int and date. */
  int(value: number, repetition = 0): void {
    this.#begin(repetition);
    const at = this.#room(4);
    this.#view.setInt32(at, value, true);
    this.#count(value);
  }

  /** For the type long, and times in microseconds; a safe integer. */
  long(value: number, repetition = 0): void {
    this.#begin(repetition);
    const at = this.#room(8);
    this.#view.setInt32(at, value >>> 0, true);
    this.#view.setInt32(at + 4, Math.floor(value / 0x1_0000_0000), true);
    this.#count(value);
  }

  /** Like {@link long}, for any 64-bit integer. */
  bigLong(value: bigint, repetition = 0): void {
    const number = Number(value);
    if (Number.isSafeInteger(number)) return this.long(number, repetition);
    this.#begin(repetition);
    const at = this.#room(8);
    this.#view.setBigInt64(at, value, true);
    this.#countBig(value);
  }

  /** For every type that is stored as an integer, including unscaled decimals. The value must fit. */
  integer(value: number | bigint, repetition = 0): void {
    if (this.#storage === 'int') return this.int(Number(value), repetition);
    if (this.#storage === 'long') {
      return typeof value === 'number' ? this.long(value, repetition) : this.bigLong(value, repetition);
    }
    this.#begin(repetition);
    const at = this.#room(this.#width);
    this.#bytes.set(toBigEndian(BigInt(value), this.#width), at);
    this.#countBig(BigInt(value));
  }

  float(value: number, repetition = 0): void {
    this.#begin(repetition);
    const at = this.#room(4);
    this.#view.setFloat32(at, value, true);
    this.#count(Math.fround(value));
  }

  double(value: number, repetition = 0): void {
    this.#begin(repetition);
    const at = this.#room(8);
    this.#view.setFloat64(at, value, true);
    this.#count(value);
  }

  /** For the types string, whose bytes must be UTF-8, and binary. */
  bytes(source: Uint8Array, start = 0, end = source.length, repetition = 0): void {
    this.#begin(repetition);
    const length = end - start;
    let at = this.#room(4 + length);
    this.#view.setInt32(at, length, true);
    at += 4;
    if (length < CALL_BYTES_MIN) {
      const bytes = this.#bytes;
      for (let from = start; from < end;) bytes[at++] = source[from++]!;
    } else {
      this.#bytes.set(length === source.length ? source : source.subarray(start, end), at);
    }
    this.#text?.add(source, start, end);
  }

  text(value: string, repetition = 0): void {
    this.#begin(repetition);
    const isShort = value.length < CALL_BYTES_MIN;
    const start = this.#room(4 + (isShort ? 3 * value.length : Buffer.byteLength(value))) + 4;
    const bytes = this.#bytes;
    let length = 0;
    for (; isShort && length < value.length && value.charCodeAt(length) < 0x80; length++)
      bytes[start + length] = value.charCodeAt(length);
    if (length < value.length) length = UTF8.encodeInto(value, bytes.subarray(start)).written;
    this.#length = start + length;
    this.#view.setInt32(start - 4, length, true);
    this.#text?.add(bytes, start, start + length);
  }

  /** Compresses the buffered values and frees their memory. Call it only between rows. */
  flush(): void {
    if (this.#pageEntries > 0) this.#endPage();
    this.#bytes = new Uint8Array(BYTES_FIRST);
    this.#view = new DataView(this.#bytes.buffer);
  }

  /** Returns everything written since the last call as one column chunk. */
  finish(): ColumnChunk {
    if (this.#pageEntries > 0) this.#endPage();
    const chunk: ColumnChunk = {
      pages: this.#pages,
      sizeBytes: this.#sizeBytes,
      uncompressedBytes: this.#uncompressedBytes,
      valueCount: this.#entries,
      nullCount: this.#nulls,
      lowerBound: this.#lowerBound(),
      upperBound: this.#upperBound(),
    };
    this.#pages = [];
    this.#sizeBytes = 0;
    this.#uncompressedBytes = 0;
    this.#rows = 0;
    this.#entries = 0;
    this.#nulls = 0;
    this.#min = Number.POSITIVE_INFINITY;
    this.#max = Number.NEGATIVE_INFINITY;
    this.#bigMin = undefined;
    this.#bigMax = undefined;
    this.#text = this.#newTextBounds();
    return chunk;
  }

  #begin(repetition: number): void {
    if (repetition === 0) {
      if (this.#length >= PAGE_BYTES) this.#endPage();
      this.#rows++;
    }
    this.#pageEntries++;
    this.#repetitions?.add(repetition);
    this.#definitions?.add(this.#definitionMax);
  }

  /** Updates the bounds. NaN fails both comparisons, and so is ignored. */
  #count(value: number): void {
    if (value < this.#min) this.#min = value;
    if (value > this.#max) this.#max = value;
  }

  #countBig(value: bigint): void {
    if (this.#bigMin === undefined || value < this.#bigMin) this.#bigMin = value;
    if (this.#bigMax === undefined || value > this.#bigMax) this.#bigMax = value;
  }

  /** Reserves `length` bytes and returns their position. May replace the buffer. */
  #room(length: number): number {
    const at = this.#length;
    this.#length = at + length;
    if (this.#length > this.#bytes.length) {
      const larger = new Uint8Array(Math.max(this.#length, this.#bytes.length * 2));
      larger.set(this.#bytes.subarray(0, at));
      this.#bytes = larger;
      this.#view = new DataView(larger.buffer);
    }
    return at;
  }

  #endPage(): void {
    const parts: Uint8Array[] = [];
    for (const levels of [this.#repetitions, this.#definitions]) {
      if (levels === undefined) continue;
      const bytes = levels.finish();
      const size = new Uint8Array(4);
      new DataView(size.buffer).setInt32(0, bytes.length, true);
      parts.push(size, bytes);
    }
    const values = this.#bytes.subarray(0, this.#length);
    const page = parts.length === 0 ? values : Buffer.concat([...parts, values]);
    const body = this.#compression.compress(page);
    const header = ThriftWriter.encode((writer) => {
      writer.i32(1, DATA_PAGE);
      writer.i32(2, page.length);
      writer.i32(3, body.length);
      writer.i32(4, crc32(body) | 0);
      writer.struct(5, () => {
        writer.i32(1, this.#pageEntries);
        writer.i32(2, Encoding.plain);
        writer.i32(3, Encoding.rle);
        writer.i32(4, Encoding.rle);
      });
    });
    this.#pages.push(header, body);
    this.#sizeBytes += header.length + body.length;
    this.#uncompressedBytes += header.length + page.length;
    this.#entries += this.#pageEntries;
    this.#pageEntries = 0;
    this.#length = 0;
    this.#booleans = 0;
  }

  /** Strings in lists and maps get no bounds, because readers do not use them. */
  #newTextBounds(): TextBounds | undefined {
    return this.leaf.type === 'string' && this.leaf.repetitionMax === 0 ? new TextBounds() : undefined;
  }

  #lowerBound(): Uint8Array | undefined {
    if (this.#text !== undefined) return this.#text.lower;
    // Some readers order −0 before +0, so a zero lower bound must be −0.
    const min = this.#min === 0 && this.#isFloating ? -0 : this.#min;
    return this.#bound(min, this.#bigMin !== undefined && this.#bigMin < 0n ? this.#bigMin : undefined, this.#bigMin);
  }

  #upperBound(): Uint8Array | undefined {
    if (this.#text !== undefined) return this.#text.upper;
    const max = this.#max === 0 ? 0 : this.#max;
    return this.#bound(max, this.#bigMax !== undefined && this.#bigMax > 0n ? this.#bigMax : undefined, this.#bigMax);
  }

  get #isFloating(): boolean {
    return this.leaf.type === 'float' || this.leaf.type === 'double';
  }

  /** `beyond` is a bigint that outranks every safe number. `big` is the fallback if there were only bigints. */
  #bound(number: number, beyond: bigint | undefined, big: bigint | undefined): Uint8Array | undefined {
    const integer = beyond ?? (Number.isFinite(number) ? undefined : big);
    if (integer === undefined && !Number.isFinite(number)) return undefined;
    const bytes = new Uint8Array(8);
    const view = new DataView(bytes.buffer);
    switch (this.#storage) {
      case 'fixed':
        return toBigEndian(integer!, this.#width);
      case 'boolean':
        return Uint8Array.of(number);
      case 'int':
        view.setInt32(0, number, true);
        return bytes.subarray(0, 4);
      case 'float':
        view.setFloat32(0, number, true);
        return bytes.subarray(0, 4);
      case 'double':
        view.setFloat64(0, number, true);
        return bytes;
      default:
        view.setBigInt64(0, integer ?? BigInt(number), true);
        return bytes;
    }
  }
}
