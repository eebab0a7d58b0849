/**
 * Applies the delete files of other engines. Position deletes identify rows by file and row number. Equality deletes
 * match values in older files of the same partition, or of all partitions if they are unpartitioned.
 */
import type { LoadedTable } from '../../../iceberg/catalog.ts';
import type { ScanEntry } from '../../../iceberg/manifest.ts';
import { TableError } from '../../../iceberg/table-error.ts';
import { currentSchema } from '../../../iceberg/table-metadata.ts';
import type { Environment } from '../../../std/environment.ts';
import { type ColumnValues, readColumns, type WantedColumn } from './read-columns.ts';

/** The parts of a manifest entry that determine which deletes apply. */
export interface ScannedFile {
  readonly path: string;
  readonly sequenceNumber: number;
  /** The spec id and partition values. Undefined if unpartitioned. */
  readonly partition: string | undefined;
}

interface DeletedValues {
  readonly by: ScannedFile;
  readonly columns: readonly WantedColumn[];
  readonly values: ReadonlySet<string>;
}

const PLACES = 1;
/** Iceberg's reserved field ids for position delete files. */
const POSITION_COLUMNS = [
  { id: 2_147_483_546, name: 'file_path' },
  { id: 2_147_483_545, name: 'pos' },
] as const;

export class DeletedRows {
  readonly #table: LoadedTable;
  readonly #machine: Pick<Environment, 'timers'>;
  readonly #places = new Map<string, number[]>();
  readonly #values: DeletedValues[] = [];

  constructor(table: LoadedTable, machine: Pick<Environment, 'timers'>) {
    this.#table = table;
    this.#machine = machine;
  }

  async add(file: ScannedFile, { content, file_format, equality_ids = [] }: ScanEntry['data_file']): Promise<void> {
    if (file_format.toUpperCase() !== 'PARQUET') {
      throw new TableError('unsupported', `Cannot read delete file ${file.path}: only Parquet is supported`);
    }
    if (content === PLACES) return this.#addPlaces(file.path);
    const { fields } = currentSchema(this.#table.metadata);
    const columns = equality_ids.map((id) => {
      const field = fields.find((each) => each.id === id);
      if (field !== undefined) return field;
      throw new TableError('unsupported', `${file.path} deletes rows by column ${id}, which the table does not have`);
    });
    const values = new Set<string>();
    for await (const read of readColumns(this.#table, { path: file.path, columns }, this.#machine)) {
      for (const row of read[0]?.keys() ?? []) values.add(keyOf(read, row));
    }
    this.#values.push({ by: file, columns, values });
  }

  /** Returns the extra columns to read from a file, and a test that uses their values to find deleted rows. */
  of(file: ScannedFile): {
    readonly columns: readonly WantedColumn[];
    isDeleted(place: number, values: readonly ColumnValues[], row: number): boolean;
  } {
    const places = new Set(this.#places.get(file.path));
    const byValues = this.#values.filter(
      ({ by }) =>
        by.sequenceNumber > file.sequenceNumber && (by.partition === undefined || by.partition === file.partition),
    );
    return {
      columns: byValues.flatMap(({ columns }) => columns),
      isDeleted(place, values, row) {
        if (places.has(place)) return true;
        let at = 0;
        return byValues.some(({ columns, values: deleted }) => {
          at += columns.length;
          return deleted.has(keyOf(values.slice(at - columns.length, at), row));
        });
      },
    };
  }

  async #addPlaces(path: string): Promise<void> {
    for await (const [files, places] of readColumns(this.#table, { path, columns: POSITION_COLUMNS }, this.#machine)) {
      for (const [row, file] of files!.entries()) {
        const name = Buffer.from(file as Uint8Array).toString();
        const known = this.#places.get(name);
        if (known === undefined) this.#places.set(name, [Number(places![row])]);
        else known.push(Number(places![row]));
      }
    }
  }
}

/** Null equals null here. */
function keyOf(values: readonly ColumnValues[], row: number): string {
  return JSON.stringify(
    values.map((column) => {
      const value = column[row] ?? null;
      return value === null ? null : value instanceof Uint8Array ? Buffer.from(value).toString('latin1') : `${value}`;
    }),
  );
}
