/**
 * Writes a Parquet file row by row: write each value to its leaf's writer, then end the row.
 *
 * A leaf that a row skips is null. A column that is never written is omitted from the file, and Iceberg readers treat
 * it as null, so unused columns cost nothing.
 */
import { assert } from '../std/assert.ts';
import { assembleFile, type FileOptions, type ParquetFile, type RowGroup } from './assemble-file.ts';
import { type ColumnChunk, ColumnWriter } from './column-writer.ts';
import { type Column, type Leaf, leavesOf } from './columns.ts';
import type { PageCompression } from './format.ts';

export interface ParquetWriterOptions extends Omit<FileOptions, 'codec'> {
  readonly compression: PageCompression;
  /** A row group ends once its finished pages have this many uncompressed bytes. */
  readonly rowGroupBytes?: number;
}

export const ROW_GROUP_BYTES_DEFAULT = 128 * 2 ** 20;

export class ParquetWriter {
  readonly #columns: readonly Column[];
  readonly #leaves: readonly Leaf[];
  readonly #options: ParquetWriterOptions;
  /** Wraps the codec to count the bytes of the current row group. */
  readonly #compression: PageCompression;
  #pageBytes = 0;
  readonly #writers: (ColumnWriter | undefined)[];
  readonly #rowGroups: { readonly rowCount: number; readonly chunks: (ColumnChunk | undefined)[] }[] = [];
  #row = 0;

  constructor(columns: readonly Column[], options: ParquetWriterOptions) {
    this.#columns = columns;
    this.#leaves = leavesOf(columns);
    this.#options = options;
    const { compression } = options;
    this.#compression = {
      codec: compression.codec,
      compress: (page) => {
        this.#pageBytes += page.length;
        return compression.compress(page);
      },
    };
    this.#writers = this.#leaves.map(() => undefined);
  }

  /** Returns the leaf's writer, positioned at the current row. It is the same object for the whole file. */
  leaf(index: number): ColumnWriter {
    let writer = this.#writers[index];
    if (writer === undefined) {
      writer = new ColumnWriter(this.#leaves[index]!, this.#compression);
      this.#writers[index] = writer;
    }
    writer.fillTo(this.#row);
    return writer;
  }

  endRow(): void {
    this.#row++;
    if (this.#pageBytes >= (this.#options.rowGroupBytes ?? ROW_GROUP_BYTES_DEFAULT)) this.#endRowGroup();
  }

  /** Ends all pages, so that no uncompressed values are kept. */
  flush(): void {
    for (const writer of this.#writers) writer?.flush();
  }

  finish(): ParquetFile {
    if (this.#row > 0) this.#endRowGroup();
    const used = this.#leaves.map((_, index) => this.#writers[index] !== undefined);
    let next = 0;
    const columns = this.#columns.filter((column) => {
      const count = leavesOf([column]).length;
      const isUsed = used.slice(next, next + count).includes(true);
      used.fill(isUsed, next, next + count);
      next += count;
      return isUsed;
    });
    assert(columns.length > 0, 'A file must have at least one value');
    const rowGroups = this.#rowGroups.map(({ rowCount, chunks }): RowGroup => {
      const inFile = this.#leaves.flatMap((_, index) =>
        used[index] ? [chunks[index] ?? this.#nulls(index, rowCount)] : [],
      );
      return { rowCount, chunks: inFile };
    });
    const { compression, rowGroupBytes: _, ...options } = this.#options;
    return assembleFile(columns, rowGroups, { ...options, codec: compression.codec });
  }

  #endRowGroup(): void {
    const rowCount = this.#row;
    const chunks = this.#writers.map((writer) => {
      writer?.fillTo(rowCount);
      return writer?.finish();
    });
    this.#rowGroups.push({ rowCount, chunks });
    this.#row = 0;
    this.#pageBytes = 0;
  }

  /** An all-null chunk, for a leaf that was first written in a later row group. */
  #nulls(index: number, rowCount: number): ColumnChunk {
    const writer = new ColumnWriter(this.#leaves[index]!, this.#options.compression);
    writer.fillTo(rowCount);
    return writer.finish();
  }
}
