/** Assembles column chunks into a file, and computes the file's statistics for its manifest entry. */

import { fromBigEndian, toBigEndian } from '../std/big-endian.ts';
import { decimalOf, type ValueType } from '../std/column-types.ts';
import type { ColumnChunk } from './column-writer.ts';
import { type Column, leavesOf } from './columns.ts';
import { encodeFooter, type FooterRowGroup } from './encode-footer.ts';
import { type CodecName, MAGIC } from './format.ts';
import { storageOf } from './storage.ts';

/** Small pages are joined into pieces of about this size. */
const PIECE_BYTES = 1 << 20;

export interface RowGroup {
  readonly rowCount: number;
  /** One for each leaf of the columns. */
  readonly chunks: readonly ColumnChunk[];
}

export interface FileOptions {
  readonly codec: CodecName;
  /** Ids of the leaves by which the rows are sorted, ascending; none of them has nulls. */
  readonly sortedBy?: readonly number[];
  /** Key-value metadata for the footer. */
  readonly metadata?: ReadonlyMap<string, string>;
}

export interface ParquetFile {
  /** Each piece owns its buffer. */
  readonly content: readonly Uint8Array[];
  readonly sizeBytes: number;
  readonly rowCount: number;
  /** By the field id of each leaf column. */
  readonly columns: ReadonlyMap<number, ColumnTotals>;
  /** Where row groups begin. */
  readonly splitOffsets: readonly number[];
}

/** The bounds are in the encoding of Iceberg's manifests, which differs from Parquet's for decimals. */
export type ColumnTotals = Omit<ColumnChunk, 'pages' | 'uncompressedBytes'>;

export function assembleFile(
  columns: readonly Column[],
  rowGroups: readonly RowGroup[],
  options: FileOptions,
): ParquetFile {
  const { codec, sortedBy = [], metadata = new Map() } = options;
  const leaves = leavesOf(columns);
  const pieces = new Pieces();
  pieces.add(MAGIC);
  const placed = rowGroups.map(({ rowCount, chunks }): FooterRowGroup => {
    const start = pieces.sizeBytes;
    for (const { pages } of chunks) for (const page of pages) pieces.add(page);
    return { rowCount, start, chunks };
  });
  const footer = encodeFooter({
    columns,
    leaves,
    codec,
    rowGroups: placed,
    sortedBy: sortedBy.map((id) => leaves.findIndex((leaf) => leaf.id === id)).filter((index) => index !== -1),
    metadata,
  });
  const size = new Uint8Array(4);
  new DataView(size.buffer).setUint32(0, footer.length, true);
  for (const bytes of [footer, size, MAGIC]) pieces.add(bytes);
  return {
    content: pieces.finish(),
    sizeBytes: pieces.sizeBytes,
    rowCount: rowGroups.reduce((sum, { rowCount }) => sum + rowCount, 0),
    columns: new Map(
      leaves.map(({ id, type }, index) => [
        id,
        totals(
          rowGroups.map(({ chunks }) => chunks[index]!),
          type,
        ),
      ]),
    ),
    splitOffsets: placed.map(({ start }) => start),
  };
}

function totals(chunks: readonly ColumnChunk[], type: ValueType): ColumnTotals {
  const sum = (of: (chunk: ColumnChunk) => number) => chunks.reduce((total, chunk) => total + of(chunk), 0);
  // An all-null row group has no bounds, and does not invalidate those of the others.
  const withValues = chunks.filter(({ valueCount, nullCount }) => valueCount > nullCount);
  const bound = (of: (chunk: ColumnChunk) => Uint8Array | undefined, sign: number): Uint8Array | undefined => {
    const bounds = withValues.map(of);
    if (bounds.length === 0 || bounds.includes(undefined)) return undefined;
    const outermost = (bounds as Uint8Array[]).reduce((best, next) =>
      sign * compareBounds(type, next, best) > 0 ? next : best,
    );
    return decimalOf(type) === undefined ? outermost : toBigEndian(integerOf(type, outermost));
  };
  return {
    sizeBytes: sum(({ sizeBytes }) => sizeBytes),
    valueCount: sum(({ valueCount }) => valueCount),
    nullCount: sum(({ nullCount }) => nullCount),
    lowerBound: bound(({ lowerBound }) => lowerBound, -1),
    upperBound: bound(({ upperBound }) => upperBound, 1),
  };
}

function integerOf(type: ValueType, bound: Uint8Array): bigint {
  return fromBigEndian(storageOf(type) === 'fixed' ? bound : bound.toReversed());
}

function compareBounds(type: ValueType, left: Uint8Array, right: Uint8Array): number {
  const [a, b] = [left, right].map((bytes) => new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength));
  switch (storageOf(type)) {
    case 'int':
    case 'long':
    case 'fixed':
      return Number(integerOf(type, left) - integerOf(type, right));
    case 'float':
      return a!.getFloat32(0, true) - b!.getFloat32(0, true);
    case 'double':
      return a!.getFloat64(0, true) - b!.getFloat64(0, true);
    default:
      return Buffer.compare(left, right);
  }
}

/** Copies bytes into dedicated buffers of similar size, which can be transferred to another thread. */
class Pieces {
  readonly #pieces: Uint8Array[] = [];
  #waiting: Uint8Array[] = [];
  #waitingBytes = 0;
  #doneBytes = 0;

  get sizeBytes(): number {
    return this.#doneBytes + this.#waitingBytes;
  }

  add(bytes: Uint8Array): void {
    this.#waiting.push(bytes);
    this.#waitingBytes += bytes.length;
    if (this.#waitingBytes >= PIECE_BYTES) this.#join();
  }

  finish(): readonly Uint8Array[] {
    if (this.#waitingBytes > 0) this.#join();
    return this.#pieces;
  }

  #join(): void {
    const piece = new Uint8Array(this.#waitingBytes);
    let at = 0;
    for (const bytes of this.#waiting) {
      piece.set(bytes, at);
      at += bytes.length;
    }
    this.#pieces.push(piece);
    this.#doneBytes += piece.length;
    this.#waiting = [];
    this.#waitingBytes = 0;
  }
}
