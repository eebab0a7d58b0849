/** Iterates over a table's current data files, whose rows are read on demand. A missing table has none. */
import type { Catalog, LoadedTable, TableIdentifier } from '../../../iceberg/catalog.ts';
import type { Long } from '../../../iceberg/exact-json.ts';
import { inTurns } from '../../../iceberg/in-turns.ts';
import { DELETED, type ScanEntry, scanManifest } from '../../../iceberg/manifest.ts';
import type { ManifestFile } from '../../../iceberg/manifest-list.ts';
import { countRows, type RowCount } from '../../../iceberg/row-count.ts';
import { exportedSchema } from '../../../iceberg/schema-changes.ts';
import { manifestsOf } from '../../../iceberg/snapshot-writer.ts';
import { MAIN, snapshotOf } from '../../../iceberg/table-metadata.ts';
import type { Environment } from '../../../std/environment.ts';
import { DeletedRows, type ScannedFile } from './deleted-rows.ts';
import { initialColumns, rejectsColumns } from './encoding/initial-columns.ts';
import { type ColumnValues, readColumns, replaced } from './read-columns.ts';

export type { ColumnValues } from './read-columns.ts';

export interface LiveRows {
  /** One array of values for each requested column. */
  readonly columns: readonly ColumnValues[];
  /** Whether a delete file covers the row. */
  readonly isDeleted: (row: number) => boolean;
}

export interface LiveFile {
  readonly path: string;
  /** Includes deleted rows. */
  readonly recordCount: number;
  /** The sequence number of the snapshot being read. */
  readonly asOf: Long;
  /** The bounds of an integer column, if the manifest has them. `names` are alternatives. */
  boundsOf(names: readonly string[]): readonly [smallest: number, largest: number] | undefined;
  /** Reads columns in chunks of rows. Each column is given as alternative names, and the first match is used. */
  rows(names: readonly (readonly string[])[]): AsyncGenerator<LiveRows>;
}

type Machine = Pick<Environment, 'timers'>;

export async function* liveFiles(
  catalog: Catalog,
  identifier: TableIdentifier,
  machine: Machine,
): AsyncGenerator<LiveFile> {
  const table = await catalog.load(identifier, 'refs');
  if (table === undefined) return;
  const manifests = await manifestsOf(table);
  if (manifests === undefined) throw replaced(table);
  const deleted = new DeletedRows(table, machine);
  for (const manifest of manifests) {
    if (manifest.content === 0) continue;
    for await (const { file, data_file } of scan(table, manifest, machine)) await deleted.add(file, data_file);
  }
  // Find renamed columns by their original names.
  const names = [...initialColumns('json'), ...initialColumns('raw'), ...rejectsColumns()];
  const { fields } = exportedSchema(table.metadata, names);
  const fieldOf = (any: readonly string[]) =>
    any.map((name) => fields.find((field) => field.name === name)).find((field) => field !== undefined);
  const asOf = snapshotOf(table.metadata, MAIN)?.['sequence-number'] ?? 0;
  for (const manifest of manifests) {
    if (manifest.content !== 0) continue;
    for await (const { file, data_file } of scan(table, manifest, machine)) {
      const { path } = file;
      const { lower_bounds, upper_bounds } = data_file;
      yield {
        path,
        recordCount: Number(data_file.record_count),
        asOf,
        boundsOf(names) {
          const id = fieldOf(names)?.id ?? -1;
          const smallest = lower_bounds?.get(id);
          const largest = upper_bounds?.get(id);
          return smallest && largest && [integerIn(smallest), integerIn(largest)];
        },
        async *rows(names) {
          const wanted = names.map(fieldOf);
          const { columns, isDeleted } = deleted.of(file);
          let from = 0;
          for await (const values of readColumns(table, { path, columns: [...wanted, ...columns] }, machine)) {
            const first = from;
            const tested = values.slice(wanted.length);
            from += values[0]?.length ?? 0;
            yield {
              columns: values.slice(0, wanted.length),
              isDeleted: (row) => isDeleted(first + row, tested, row),
            };
          }
        },
      };
    }
  }
}

/** Reads only the manifest list, so it is cheap for a table of any size. */
export async function countTableRows(catalog: Catalog, identifier: TableIdentifier): Promise<RowCount> {
  const table = await catalog.load(identifier, 'refs');
  if (table === undefined) return { rows: 0, removed: 0, hasDeletes: false };
  const manifests = await manifestsOf(table);
  if (manifests === undefined) throw replaced(table);
  return countRows(table, manifests);
}

/** Yields the live entries of a manifest. */
async function* scan(
  table: LoadedTable,
  manifest: ManifestFile,
  machine: Machine,
): AsyncGenerator<{ readonly file: ScannedFile; readonly data_file: ScanEntry['data_file'] }> {
  const content = await table.files.read(manifest.manifest_path);
  if (content === undefined) throw replaced(table);
  const id = manifest.partition_spec_id;
  const spec = table.metadata['partition-specs'].find((each) => each['spec-id'] === id) ?? {
    'spec-id': id,
    fields: [],
  };
  for await (const entries of inTurns(manifest.manifest_path, () => scanManifest(content, spec), machine)) {
    for (const { status, sequence_number, data_file } of entries) {
      if (status === DELETED) continue;
      const partition =
        spec.fields.length === 0 ? undefined : `${id} ${JSON.stringify(data_file.partition, plainLong)}`;
      const sequenceNumber = Number(sequence_number ?? manifest.sequence_number);
      yield { file: { path: data_file.file_path, sequenceNumber, partition }, data_file };
    }
  }
}

/** Decodes Iceberg's single-value serialization. */
function integerIn(bytes: Uint8Array): number {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  return bytes.length === 4 ? view.getInt32(0, true) : Number(view.getBigInt64(0, true));
}

function plainLong(_: string, value: unknown): unknown {
  return typeof value === 'bigint' ? `${value}` : value;
}
