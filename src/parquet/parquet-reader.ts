/** Reads files from `ParquetWriter`, and rejects all others. */
import { ColumnReader, type Value } from './column-reader.ts';
import { type Column, isNested, type Leaf, leavesOf } from './columns.ts';
import { type DecodedFooter, decodeFooter } from './decode-footer.ts';
import { type PageDecompress, ParquetError } from './format.ts';

/** Structs are objects, lists are arrays, and maps are arrays of `{ key, value }`. */
export type Cell = Value | null | readonly Cell[] | Row;

export interface Row {
  [name: string]: Cell;
}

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
    const read = (path: readonly Column[]): void => {
      const column = path.at(-1)!;
      if (isNested(column)) for (const child of column.children) read([...path, child]);
      else fill(rows, path, this.leaf(column.id)!);
    };
    for (const column of this.columns) read([column]);
    return rows;
  }
}

/** Adds the values of the leaf at the end of `path`, with the structs, lists and maps around them. */
function fill(rows: readonly Row[], path: readonly Column[], reader: ColumnReader): void {
  /** By repetition level: the current row, and the current item of each list or map. */
  const indexes = [-1];
  while (reader.next()) {
    indexes[reader.repetition]!++;
    indexes.length = reader.repetition + 1;
    let holder = rows[indexes[0]!] as Record<string | number, unknown> | undefined;
    if (holder === undefined) throw new ParquetError(`Column ${path[0]!.name} has too many rows`);
    let item: number | undefined;
    for (const [at, column] of path.entries()) {
      const key = item ?? column.name;
      const inside = reader.leaf.parents[at];
      const isRepeated = column.type === 'list' || column.type === 'map';
      if (inside === undefined || reader.definition < inside.definition - Number(isRepeated)) {
        holder[key] = reader.hasValue ? reader.value : null;
        break;
      }
      holder[key] ??= isRepeated ? [] : {};
      holder = holder[key] as Record<string | number, unknown>;
      if (reader.definition < inside.definition) break;
      if (isRepeated) indexes[inside.repetition] ??= 0;
      item = column.type === 'list' ? indexes[inside.repetition] : undefined;
      if (column.type !== 'map') continue;
      holder[indexes[inside.repetition]!] ??= {};
      holder = holder[indexes[inside.repetition]!] as Record<string, unknown>;
    }
  }
}
