/**
 * Merges files, or copies some rows of one. Rows keep their sort order. Columns are matched by field id and copied one
 * by one, so only one is uncompressed at a time.
 */

import type { TableSchema } from '../../../../iceberg/table-schema.ts';
import { assembleFile, type RowGroup } from '../../../../parquet/assemble-file.ts';
import type { ColumnReader } from '../../../../parquet/column-reader.ts';
import { ColumnWriter } from '../../../../parquet/column-writer.ts';
import { type Inside, type Leaf, leavesOf } from '../../../../parquet/columns.ts';
import { ParquetReader } from '../../../../parquet/parquet-reader.ts';
import { ROW_GROUP_BYTES_DEFAULT } from '../../../../parquet/parquet-writer.ts';
import type { EncodedFile, PickedRows } from '../encoder.ts';
import { decompressPage, pageCompression } from './page-codec.ts';
import { columnOf } from './table-columns.ts';
import { encodedFile, PARTITION_KEY } from './task-output.ts';

/** Rows of one input file that are consecutive in the output. */
interface Run {
  readonly file: number;
  /** Input rows to drop before the run. */
  readonly skipped: number;
  rowCount: number;
}

export function mergeFiles(schema: TableSchema, contents: readonly Uint8Array[]): EncodedFile {
  const readers = contents.map((content) => new ParquetReader(content, decompressPage));
  const [partition = '[]', ...others] = new Set(readers.map(({ metadata }) => metadata.get(PARTITION_KEY)));
  if (others.length > 0)
    throw new Error(`Files of partitions ${[partition, ...others].join(' and ')} cannot be merged`);
  return writeRuns({ schema, partition }, readers, runsOf(readers, readers[0]?.sortedBy ?? []));
}

export function pickRows(schema: TableSchema, content: Uint8Array, { runs, ids, converted }: PickedRows): EncodedFile {
  const reader = new ParquetReader(content, decompressPage);
  const taken: Run[] = [];
  for (let at = 0; at + 1 < runs.length; at += 2) {
    taken.push({ file: 0, skipped: runs[at]!, rowCount: runs[at + 1]! });
  }
  if (ids === undefined) {
    const partition = reader.metadata.get(PARTITION_KEY) ?? '[]';
    return writeRuns({ schema, partition, converted: new Map(converted) }, [reader], taken);
  }
  const sources = new Map(ids);
  return writeRuns({ schema, partition: '[]', sourceOf: (id) => sources.get(id) ?? -1 }, [reader], taken);
}

interface Target {
  readonly schema: TableSchema;
  readonly partition: string;
  /** See {@link PickedRows.converted}. */
  readonly converted?: ReadonlyMap<number, number>;
  /** Maps an output field id to its id in the input files. */
  readonly sourceOf?: (id: number) => number;
}

function writeRuns(
  { schema, partition, converted, sourceOf = (id) => converted?.get(id) ?? id }: Target,
  readers: readonly ParquetReader[],
  runs: readonly Run[],
): EncodedFile {
  const inFiles = new Set(readers.flatMap((reader) => reader.columns.map(({ id }) => id)));
  const columns = schema.fields.filter(({ id }) => inFiles.has(sourceOf(id))).flatMap((field) => columnOf(field) ?? []);
  const leaves = leavesOf(columns);
  const sortedBy = (readers[0]?.sortedBy ?? []).flatMap(
    (source) => leaves.find(({ id }) => sourceOf(id) === source)?.id ?? [],
  );
  const groups = rowGroupsOf(runs, readers);

  const chunks = leaves.map((leaf) => {
    const writer = new ColumnWriter(leaf, pageCompression);
    const values = readers.map((reader) => sourceIn(reader, leaf, sourceOf));
    return groups.map((runs) => {
      let row = 0;
      for (const { file, skipped, rowCount } of runs) {
        row += rowCount;
        const { reader, shared } = values[file] ?? {};
        reader?.skipRows(skipped);
        if (reader === undefined) writer.fillTo(row);
        else if (shared !== undefined) reader.copyStructure(writer, rowCount, shared);
        else if (converted?.has(leaf.id)) reader.copyAsDoubles(writer, rowCount);
        else reader.copyRows(writer, rowCount);
      }
      return writer.finish();
    });
  });
  const rowGroups = groups.map((runs, index): RowGroup => {
    const rowCount = runs.reduce((sum, run) => sum + run.rowCount, 0);
    return { rowCount, chunks: chunks.map((ofLeaf) => ofLeaf[index]!) };
  });
  const metadata = new Map([[PARTITION_KEY, partition]]);
  const merged = assembleFile(columns, rowGroups, { codec: pageCompression.codec, sortedBy, metadata });
  return encodedFile(merged, JSON.parse(partition) as EncodedFile['partition']);
}

/** The leaf's values in a file. A nested field that is newer than the file takes its nearest relative's structure. */
function sourceIn(
  file: ParquetReader,
  { id, parents }: Leaf,
  sourceOf: (id: number) => number,
): { reader: ColumnReader; shared?: Inside } | undefined {
  const reader = file.leaf(sourceOf(id));
  if (reader !== undefined) return { reader };
  for (const shared of parents.toReversed()) {
    const relative = file.leaves.find((leaf) => leaf.parents.some((parent) => parent.id === sourceOf(shared.id)));
    if (relative !== undefined) return { reader: file.leaf(relative.id)!, shared };
  }
  return undefined;
}

/** Merge-sorts the files if they have the same sort columns, and concatenates them otherwise. */
function runsOf(readers: readonly ParquetReader[], sortedBy: readonly number[]): Run[] {
  const isSorted = readers.every((reader) => String(reader.sortedBy) === String(sortedBy)) && sortedBy.length === 2;
  if (!isSorted) return readers.map(({ rowCount }, file) => ({ file, skipped: 0, rowCount }));
  const cursors = readers
    .map((reader, file) => new SortCursor(reader, sortedBy, file))
    .filter((cursor) => cursor.next());
  const runs: Run[] = [];
  while (cursors.length > 0) {
    cursors.sort(compareCursors);
    const [first, second] = cursors;
    const run: Run = { file: first!.file, skipped: 0, rowCount: 0 };
    runs.push(run);
    let hasNext = true;
    while (hasNext && (second === undefined || compareCursors(first!, second) <= 0)) {
      run.rowCount++;
      hasNext = first!.next();
    }
    if (!hasNext) cursors.shift();
  }
  return runs;
}

/** Iterates over the partitions and offsets of one file. */
class SortCursor {
  readonly file: number;
  partition = 0;
  offset = 0;
  readonly #next: () => boolean;

  constructor(reader: ParquetReader, [partitionId, offsetId]: readonly number[], file: number) {
    this.file = file;
    const partitions = reader.leaf(partitionId!)!;
    const offsets = reader.leaf(offsetId!)!;
    this.#next = () => {
      if (!partitions.next() || !offsets.next()) return false;
      this.partition = partitions.value as number;
      this.offset = offsets.value as number;
      return true;
    };
  }

  next(): boolean {
    return this.#next();
  }
}

function compareCursors(a: SortCursor, b: SortCursor): number {
  return a.partition - b.partition || a.offset - b.offset;
}

/** Splits the runs into row groups of the default size, assuming rows of equal size. */
function rowGroupsOf(runs: readonly Run[], readers: readonly ParquetReader[]): Run[][] {
  const uncompressedBytes = readers.reduce((sum, reader) => sum + reader.uncompressedBytes, 0);
  const rowCount = readers.reduce((sum, reader) => sum + reader.rowCount, 0);
  const rowsMax = Math.ceil(rowCount / Math.max(1, Math.ceil(uncompressedBytes / ROW_GROUP_BYTES_DEFAULT)));
  const groups: Run[][] = [];
  let room = 0;
  for (const run of runs) {
    let { skipped } = run;
    for (let left = run.rowCount; left > 0;) {
      if (room === 0) {
        groups.push([]);
        room = rowsMax;
      }
      const part = Math.min(left, room);
      groups.at(-1)!.push({ file: run.file, skipped, rowCount: part });
      skipped = 0;
      left -= part;
      room -= part;
    }
  }
  return groups;
}
