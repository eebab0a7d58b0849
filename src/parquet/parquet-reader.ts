/** Reads files from `ParquetWriter`, and rejects all others. */
import { ColumnReader, type Value } from './column-reader.ts';
import { type Column, type Leaf, leavesOf } from './columns.ts';
import { type DecodedFooter, decodeFooter } from './decode-footer.ts';
import { type PageDecompress, ParquetError } from './format.ts';

/** Lists are arrays of objects. */
export type Row = Record<string, Value | null | readonly Record<string, Value | null>[]>;

export class ParquetReader {
  readonly leaves: readonly Leaf[];
  readonly #file: Uint8Array;
  readonly #footer: DecodedFooter;
  readonly #decompress: PageDecompress;

  /** Throws {@link ParquetError}, and so do the readers of its columns. */
  constructor(file: Uint8Array, decompress: PageDecompress) {
    this.#file = file;
    this.#footer = decodeFooter(file);
    this.#decompress = decompress;
    this.leaves = leavesOf(this.#footer.columns);
    for (const { rowCount, chunks } of this.#footer.rowGroups) {
      const isWhole = this.leaves.every(({ repetitionMax }, index) => {
        const count = chunks[index]?.valueCount ?? -1;
        return count === rowCount || (count > rowCount && repetitionMax > 0);
      });
      if (!isWhole || chunks.length !== this.leaves.length) {
        throw new ParquetError('A row group lacks values of a column');
      }
    }
  }

  get columns(): readonly Column[] {
    return this.#footer.columns;
  }

  get rowCount(): number {
    return this.#footer.rowGroups.reduce((sum, { rowCount }) => sum + rowCount, 0);
  }

  get uncompressedBytes(): number {
    const chunks = this.#footer.rowGroups.flatMap((rowGroup) => rowGroup.chunks);
    return chunks.reduce((sum, chunk) => sum + chunk.uncompressedBytes, 0);
  }

  /** Ids of the leaves by which the rows are sorted, ascending. */
  get sortedBy(): readonly number[] {
    return this.#footer.sortedBy.map((index) => this.leaves[index]!.id);
  }

  get metadata(): ReadonlyMap<string, string> {
    return this.#footer.metadata;
  }

  /** The values of the leaf with field id `id`; undefined if the file has none. */
  leaf(id: number): ColumnReader | undefined {
    const index = this.leaves.findIndex((leaf) => leaf.id === id);
    if (index === -1) return undefined;
    const chunks = this.#footer.rowGroups.map((rowGroup) => rowGroup.chunks[index]!);
    return new ColumnReader(this.leaves[index]!, this.#file, chunks, this.#decompress);
  }

  /** All rows as objects, for tests and tools. */
  rows(): Row[] {
    const rows = Array.from({ length: this.rowCount }, (): Row => ({}));
    for (const column of this.columns) {
      if (column.type !== 'list') this.#readValues(column.id, column.name, rows);
      else this.#readList(column, rows);
    }
    return rows;
  }

  #readValues(id: number, name: string, rows: readonly Row[]): void {
    const reader = this.leaf(id)!;
    for (const row of rows) {
      reader.next();
      row[name] = reader.hasValue ? reader.value : null;
    }
  }

  #readList(column: Extract<Column, { type: 'list' }>, rows: readonly Row[]): void {
    const emptyList = column.required ? 0 : 1;
    for (const field of column.fields) {
      const reader = this.leaf(field.id)!;
      let index = -1;
      let at = 0;
      while (reader.next()) {
        if (reader.repetition === 0) {
          index++;
          at = 0;
        }
        const row = rows[index];
        if (row === undefined) throw new ParquetError(`Column ${column.name} has too many rows`);
        if (reader.definition < emptyList) {
          row[column.name] = null;
          continue;
        }
        row[column.name] ??= [];
        if (reader.definition === emptyList) continue;
        const list = row[column.name] as Record<string, Value | null>[];
        list[at] ??= {};
        list[at++]![field.name] = reader.hasValue ? reader.value : null;
      }
    }
  }
}
