/** Reads columns of a data file from any engine, in chunks of rows. */
import type { AsyncBuffer } from 'hyparquet';
import { yieldToEventLoop } from '../../../iceberg/attempts.ts';
import type { LoadedTable } from '../../../iceberg/catalog.ts';
import { TableError } from '../../../iceberg/table-error.ts';
import type { Value } from '../../../parquet/column-reader.ts';
import { ParquetReader } from '../../../parquet/parquet-reader.ts';
import { fromBigEndian } from '../../../std/big-endian.ts';
import type { Environment } from '../../../std/environment.ts';
import { decompressPage } from './encoding/page-codec.ts';
import { isOwnFile } from './own-file.ts';

export type ColumnValues = readonly (Value | null)[];

/** Matched by id, or by name in imported files that have no field ids. */
export interface WantedColumn {
  readonly id: number;
  readonly name: string;
}

/** Small enough not to stall the event loop. */
const ROWS_AT_ONCE = 4096;

/** An undefined column, or one that the file lacks, is null in every row. */
export async function* readColumns(
  table: LoadedTable,
  { path, columns }: { readonly path: string; readonly columns: readonly (WantedColumn | undefined)[] },
  machine: Pick<Environment, 'timers'>,
): AsyncGenerator<readonly ColumnValues[]> {
  const read = isOwnFile(path) ? readOwn : readOther;
  for await (const values of read(table, path, columns)) {
    yield values;
    await yieldToEventLoop(machine);
  }
}

type Columns = readonly (WantedColumn | undefined)[];

async function* readOwn(table: LoadedTable, path: string, columns: Columns): AsyncGenerator<readonly ColumnValues[]> {
  const bytes = await table.files.read(path);
  if (bytes === undefined) throw replaced(table);
  const content = new ParquetReader(bytes, decompressPage);
  const readers = columns.map((column) => column && content.leaf(column.id));
  for (let from = 0; from < content.rowCount; from += ROWS_AT_ONCE) {
    const rows = Math.min(ROWS_AT_ONCE, content.rowCount - from);
    yield readers.map((reader) => {
      const values = new Array<Value | null>(rows).fill(null);
      if (reader === undefined) return values;
      for (let row = 0; row < rows && reader.next(); row++) if (reader.hasValue) values[row] = reader.value;
      return values;
    });
  }
}

/** Files of other engines may be large, so only the wanted columns are fetched, one row group at a time. */
async function* readOther(table: LoadedTable, path: string, columns: Columns): AsyncGenerator<readonly ColumnValues[]> {
  const { compressors, parquetMetadataAsync, parquetScan } = await import('./foreign-parquet.ts');
  const sizeBytes = await table.files.sizeOf(path);
  if (sizeBytes === undefined) throw replaced(table);
  const file: AsyncBuffer = {
    byteLength: sizeBytes,
    slice: async (from, to = sizeBytes) => {
      const bytes = await table.files.read(path, { from, to });
      if (bytes === undefined) throw replaced(table);
      return new Uint8Array(bytes).buffer;
    },
  };
  const metadata = await parquetMetadataAsync(file);
  const hasIds = metadata.schema.some(({ field_id }) => field_id !== undefined);
  const names = columns.map(
    (column) =>
      column &&
      metadata.schema.find(({ field_id, name }) => (hasIds ? field_id === column.id : name === column.name))?.name,
  );
  // The library would round decimals to doubles.
  const decimals = metadata.schema.filter(
    ({ converted_type, logical_type }) => (converted_type ?? logical_type?.type) === 'DECIMAL',
  );
  for (const element of decimals) Object.assign(element, { converted_type: undefined, logical_type: undefined });
  const scan = await parquetScan({
    file,
    metadata,
    compressors,
    columns: names.filter((name) => name !== undefined),
    utf8: false,
    parsers: {
      dateFromDays: (days) => days,
      timestampFromMicroseconds: (micros) => micros,
      stringFromBytes: (bytes) => bytes,
    },
  });
  for (const range of scan.ranges) {
    const values: ColumnValues[] = [];
    const rows = range.rowEnd - range.rowStart;
    for (const column of names) {
      const read =
        column === undefined ? new Array<null>(rows).fill(null) : await scan.readColumn({ ...range, column });
      const all = [...(read as Iterable<Value | null>)];
      values.push(decimals.some(({ name }) => name === column) ? all.map(unscaled) : all);
    }
    for (let from = 0; from < rows; from += ROWS_AT_ONCE)
      yield values.map((all) => all.slice(from, from + ROWS_AT_ONCE));
  }
}

function unscaled(value: Value | null): Value | null {
  return value instanceof Uint8Array ? fromBigEndian(value) : value;
}

/** Concurrent maintenance replaced the files. A retry finds the new ones. */
export function replaced({ metadata }: LoadedTable): TableError {
  return new TableError('unavailable', `Files of ${metadata.location} were replaced while they were being read`);
}
