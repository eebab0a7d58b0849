/** Iterates over the values of one leaf column, through all pages and row groups. */
import { crc32 } from 'node:zlib';
import { fromBigEndian } from '../std/big-endian.ts';
import { isWidening } from '../std/column-types.ts';
import type { ColumnWriter } from './column-writer.ts';
import type { Inside, Leaf } from './columns.ts';
import type { ChunkPlace } from './decode-footer.ts';
import { DATA_PAGE, Encoding, type PageDecompress, ParquetError } from './format.ts';
import { decodeLevels } from './levels.ts';
import type { Storage } from './storage.ts';
import { storageOf, widthOf } from './storage.ts';
import { ThriftReader } from './thrift-reader.ts';

/** Uncompressed. One large value can take a page far beyond its usual size. */
const PAGE_BYTES_MAX = 2 ** 30;

export type Value = boolean | number | bigint | Uint8Array;

export class ColumnReader {
  readonly leaf: Leaf;
  readonly #storage: Storage;
  /** In bits for booleans. */
  readonly #width: number;
  readonly #file: Uint8Array;
  readonly #decompress: PageDecompress;
  readonly #chunks: ChunkPlace[];
  /** Where the next page of the chunk begins, and where the chunk ends. */
  #position = 0;
  #end = 0;
  #chunk: ChunkPlace | undefined;
  /** Entries in the chunk's unopened pages. */
  #entriesLeft = 0;

  #definitions: Uint8Array | undefined;
  #repetitions: Uint8Array | undefined;
  #entries = 0;
  /** The index of the current entry in its page. */
  #entry = -1;
  #bytes: Uint8Array = new Uint8Array(0);
  #view = new DataView(this.#bytes.buffer);
  /** The position after the current value: in bytes, or in bits for booleans. */
  #at = 0;
  #value = 0;
  #valueEnd = 0;

  constructor(leaf: Leaf, file: Uint8Array, chunks: readonly ChunkPlace[], decompress: PageDecompress) {
    this.leaf = leaf;
    this.#storage = storageOf(leaf.type);
    this.#width = leaf.type === 'boolean' ? 1 : widthOf(leaf.type);
    this.#file = file;
    this.#decompress = decompress;
    this.#chunks = [...chunks];
  }

  next(): boolean {
    while (this.#entry + 1 >= this.#entries) if (!this.#nextPage()) return false;
    this.#entry++;
    if (this.hasValue) this.#take();
    return true;
  }

  get definition(): number {
    return this.#definitions?.[this.#entry] ?? 0;
  }

  get repetition(): number {
    return this.#repetitions?.[this.#entry] ?? 0;
  }

  get hasValue(): boolean {
    return this.definition === this.leaf.definitionMax;
  }

  /** Requires {@link hasValue}. A 64-bit integer is a number if that is exact. Decimals are unscaled. */
  get value(): Value {
    const at = this.#value;
    switch (this.#storage) {
      case 'boolean':
        return ((this.#bytes[at >>> 3]! >>> (at & 7)) & 1) === 1;
      case 'int':
        return this.#view.getInt32(at, true);
      case 'long': {
        const number = this.#view.getInt32(at + 4, true) * 0x1_0000_0000 + this.#view.getUint32(at, true);
        return Number.isSafeInteger(number) ? number : this.#view.getBigInt64(at, true);
      }
      case 'float':
        return this.#view.getFloat32(at, true);
      case 'double':
        return this.#view.getFloat64(at, true);
      case 'fixed':
        return fromBigEndian(this.#bytes.subarray(at, this.#valueEnd));
      default:
        return this.#bytes.subarray(at, this.#valueEnd);
    }
  }

  skipRows(rows: number): void {
    this.#eachEntry(rows, () => {});
  }

  /**
   * Writes nulls for a leaf that this file lacks, in the structs, lists and maps that the next rows have. `shared` is
   * the innermost column that is around both leaves.
   */
  copyStructure(writer: ColumnWriter, rows: number, shared: Inside): void {
    this.#eachEntry(rows, () => {
      if (this.repetition <= shared.repetition)
        writer.absent(Math.min(this.definition, shared.definition), this.repetition);
    });
  }

  /** Copies the next rows to `writer`, whose type may be wider. Throws {@link ParquetError} on a mismatch. */
  copyRows(writer: ColumnWriter, rows: number): void {
    const { type, definitionMax, repetitionMax, parents } = this.leaf;
    const target = writer.leaf;
    if (type !== target.type && !isWidening(type, target.type)) {
      throw new ParquetError(
        `Column ${target.path.join('.')} has type ${type} in the file, but ${target.type} in the table`,
      );
    }
    if (repetitionMax !== target.repetitionMax || (parents.length > 0 && definitionMax !== target.definitionMax)) {
      throw new ParquetError(`Column ${target.path.join('.')} has a different structure in the file`);
    }
    this.#eachEntry(rows, () => this.#copyEntry(writer));
  }

  /** Copies the next rows of a top-level integer column as the nearest doubles. */
  copyAsDoubles(writer: ColumnWriter, rows: number): void {
    this.#eachEntry(rows, () => (this.hasValue ? writer.double(Number(this.value)) : writer.absent()));
  }

  /** A page never ends inside a row. */
  #eachEntry(rows: number, visit: () => void): void {
    for (let left = rows; left > 0; left--) {
      if (!this.next()) throw new ParquetError(`Column ${this.leaf.path.join('.')} has too few rows`);
      visit();
      while ((this.#repetitions?.[this.#entry + 1] ?? 0) > 0 && this.next()) visit();
    }
  }

  #copyEntry(writer: ColumnWriter): void {
    const { repetition } = this;
    if (!this.hasValue) return writer.absent(this.definition, repetition);
    if (this.#storage === 'binary') return writer.bytes(this.#bytes, this.#value, this.#valueEnd, repetition);
    const { value } = this;
    if (typeof value === 'boolean') writer.boolean(value, repetition);
    else if (writer.leaf.type === 'float') writer.float(value as number, repetition);
    else if (writer.leaf.type === 'double') writer.double(value as number, repetition);
    else writer.integer(value as number | bigint, repetition);
  }

  /** Finds where the value of the current entry begins and ends. */
  #take(): void {
    this.#value = this.#at;
    const isBoolean = this.#storage === 'boolean';
    if (this.#storage === 'binary') {
      if (this.#at + 4 > this.#bytes.length) throw cut();
      this.#value = this.#at + 4;
      this.#at = this.#value + this.#view.getUint32(this.#at, true);
    } else {
      this.#at += this.#width;
    }
    this.#valueEnd = this.#at;
    if (this.#at > (isBoolean ? this.#bytes.length * 8 : this.#bytes.length)) throw cut();
  }

  #nextPage(): boolean {
    while (this.#position >= this.#end) {
      if (this.#entriesLeft !== 0) throw cut();
      this.#chunk = this.#chunks.shift();
      if (this.#chunk === undefined) return false;
      this.#position = this.#chunk.start;
      this.#end = this.#position + this.#chunk.sizeBytes;
      this.#entriesLeft = this.#chunk.valueCount;
    }
    const reader = new ThriftReader(this.#file.subarray(0, this.#end), this.#position);
    const header = reader.struct();
    const data = header.number(1) === DATA_PAGE ? header.struct(5) : undefined;
    if (data?.number(2) !== Encoding.plain) throw new ParquetError('A page has an unsupported type or encoding');
    const sizeBytes = header.number(2);
    const compressedBytes = header.number(3);
    const body = this.#file.subarray(reader.position, reader.position + compressedBytes);
    this.#position = reader.position + compressedBytes;
    if (compressedBytes < 0 || this.#position > this.#end || sizeBytes < 0 || sizeBytes > PAGE_BYTES_MAX) throw cut();
    if ((crc32(body) | 0) !== header.number(4)) throw new ParquetError('A page does not match its checksum');
    const entries = data.number(1);
    this.#entriesLeft -= entries;
    if (entries < 0 || this.#entriesLeft < 0) throw cut();
    const page = this.#decompress(this.#chunk!.codec, body, sizeBytes);
    if (page.length !== sizeBytes) throw cut();
    this.#open(page, entries);
    return true;
  }

  #open(page: Uint8Array, entries: number): void {
    const { definitionMax, repetitionMax } = this.leaf;
    let at = 0;
    const levels = (max: number): Uint8Array | undefined => {
      if (max === 0) return undefined;
      if (at + 4 > page.length) throw cut();
      const length = new DataView(page.buffer, page.byteOffset + at, 4).getUint32(0, true);
      at += 4 + length;
      return decodeLevels(page.subarray(at - length, at), max, entries);
    };
    this.#repetitions = levels(repetitionMax);
    this.#definitions = levels(definitionMax);
    this.#bytes = page.subarray(at);
    this.#view = new DataView(this.#bytes.buffer, this.#bytes.byteOffset, this.#bytes.byteLength);
    this.#entries = entries;
    this.#entry = -1;
    this.#at = 0;
  }
}

function cut(): ParquetError {
  return new ParquetError('A page is truncated');
}
