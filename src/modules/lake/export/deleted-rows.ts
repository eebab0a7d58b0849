/**
 * Rows that other engines deleted without writing their files anew. Files of deletes name them by their place in a data file, or by values
 * that they have; the latter are for files that were older, of the same partition unless theirs has none.
 */
import type { LoadedTable } from '../../../iceberg/catalog.ts';
import type { ScanEntry } from '../../../iceberg/manifest.ts';
import { TableError } from '../../../iceberg/table-error.ts';
import { currentSchema } from '../../../iceberg/table-metadata.ts';
import type { Environment } from '../../../std/environment.ts';
import { type ColumnValues, readColumns, type WantedColumn } from './read-columns.ts';

/** An entry of a manifest, with what tells to whom deletes belong. */
export interface ScannedFile {
  readonly path: string;
  readonly sequenceNumber: number;
  /** Of its spec and its values; undefined if the spec has no fields. */
  readonly partition: string | undefined;
}

interface DeletedValues {
  readonly by: ScannedFile;
  readonly columns: readonly WantedColumn[];
  readonly values: ReadonlySet<string>;
}

const PLACES = 1;
/** Ids that Iceberg keeps for files of deletes. */
const PLACE_COLUMNS = [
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
      throw new TableError('unsupported', `${file.path} says which rows are deleted, and can not be read`);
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

  /** What it takes to tell which rows of a file are deleted: columns to read besides, and a test for a row with their values. */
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
    for await (const [files, places] of readColumns(this.#table, { path, columns: PLACE_COLUMNS }, this.#machine)) {
      for (const [row, file] of files!.entries()) {
        const name = Buffer.from(file as Uint8Array).toString();
        const known = this.#places.get(name);
        if (known === undefined) this.#places.set(name, [Number(places![row])]);
        else known.push(Number(places![row]));
      }
    }
  }
}

/** Null is a value like others here. */
function keyOf(values: readonly ColumnValues[], row: number): string {
  return JSON.stringify(
    values.map((column) => {
      const value = column[row] ?? null;
      return value === null ? null : value instanceof Uint8Array ? Buffer.from(value).toString('latin1') : `${value}`;
    }),
  );
}
