/**
 * The exporter's view of a table: a schema, a watermark, and atomic appends.
 *
 * The watermark and the rows are in one commit. Every append asserts the head of the main branch at which it checked
 * the watermark, so only one of two concurrent exporters can commit.
 */

import type { ValueType } from '../std/column-types.ts';
import type { ColumnOrigin, ColumnOrigins } from './column-origins.ts';
import type { ColumnReplacement, TableInventory } from './column-replacement.ts';
import type { DataFile } from './data-file.ts';
import type { Long } from './exact-json.ts';
import type { FieldOrigin } from './field-origins.ts';
import type { FileRewrite, FinishedRewrite, RewriteLimits } from './rewrite-files.ts';
import type { TableFiles } from './table-files.ts';
import type { TableSchema } from './table-schema.ts';

/**
 * The exporter's properties. Each append replaces all of them, in the snapshot summary and the table properties, under
 * the prefix that the table was opened with.
 */
export type Watermark = ReadonlyMap<string, string>;

export interface NewColumn extends Pick<ColumnOrigin, 'isInferred' | 'splitReason'> {
  readonly name: string;
  readonly type: ValueType;
  /** The field that it is for, if that has another name. */
  readonly field?: string;
  /** The id of an integer column. If that is replaced by a `double` column, this one is not needed. */
  readonly siblingOf?: number;
}

/** The next schema of a table, at any depth. New columns have ids after those that the table has given out. */
export interface PlannedColumns {
  readonly schema: TableSchema;
  readonly lastColumnId: number;
  /** Undefined leaves the table's as they are. */
  readonly origins?: readonly FieldOrigin[];
}

/** A data file from which rows are to be removed. */
export interface ReducedFile {
  readonly path: string;
  /** The replacement with the remaining rows, if any remain. */
  readonly by: DataFile | undefined;
  /** How many of its rows were already covered by delete files. */
  readonly deleted: number;
  /** The sequence number at which it was read. Rows deleted after that must not reappear. */
  readonly asOf: Long;
}

export interface AppendRequest {
  /** If empty, only the watermark moves. */
  readonly files: readonly DataFile[];
  readonly watermark: Watermark;
  /** If set, {@link files} must be empty. */
  readonly reduced?: readonly ReducedFile[];
  /** If set, {@link reduced} must have a converted copy of every file. */
  readonly replacement?: ColumnReplacement;
}

/**
 * `overtaken`: nothing was committed, because another writer moved the watermark, deleted one of the files, or dropped
 * or renamed one of their columns. Resume from the current watermark. The files may be deleted, unless they were also
 * passed to an earlier append that threw, because that one may have committed since.
 */
export type AppendOutcome = 'appended' | 'overtaken';

export interface ExportTable {
  /** A folder or a bucket prefix. */
  readonly location: string;
  /** Data files belong in `DATA_LOCATION/data/NAME`. A name must never be reused. */
  readonly dataLocation: string;
  readonly files: TableFiles;
  /** Uses the column names that the table was opened with, even for columns renamed since. */
  readonly schema: TableSchema;
  /** The same object for as long as the columns are unchanged. */
  readonly origins: ColumnOrigins;
  /** Undefined before the first append. */
  readonly watermark: Watermark | undefined;
  /** Reloads the table. An append that threw may still commit afterwards, and then overtakes the next one. */
  refresh(): Promise<void>;
  /** Refreshes the table, and lists its data files unless there are more than `filesMax`. */
  inventory(filesMax: number): Promise<TableInventory>;
  /** Rejects with a {@link TableError} if the outcome is unknown. Check the watermark after a refresh then. */
  append(request: AppendRequest): Promise<AppendOutcome>;
  /**
   * Adds missing columns as optional, widens types, and refreshes the table. If the changes were planned for `basis`
   * and the schema is another one by now, it only refreshes.
   */
  changeColumns(columns: readonly NewColumn[], basis?: TableSchema): Promise<void>;
  /** Applies a plan made from this table's `schema` and `origins`. If those are outdated, it only refreshes. */
  replaceColumns(plan: PlannedColumns, basis: Pick<ExportTable, 'schema' | 'origins'>): Promise<void>;
}

/** Maintenance may run concurrently with exports, on any broker. */
export interface TableMaintenance {
  /** Merges manifests, expires snapshots and deletes their files, as far as these are due. */
  maintain(): Promise<void>;
  /** Chooses small data files to merge. */
  planRewrites(limits: RewriteLimits): Promise<readonly FileRewrite[]>;
  /**
   * Atomically replaces files with merged ones. `outdated`: another writer changed the old files, and the new ones may
   * be deleted. If the call throws, they must be kept.
   */
  rewrite(finished: readonly FinishedRewrite[]): Promise<'replaced' | 'outdated'>;
  /**
   * Replaces a file with zero or more files that have some of its rows. `moved` of the dropped rows (by default all)
   * are now in another table, and the rest had been deleted by other engines. `outdated`: the file has left the table.
   */
  replaceRows(path: string, by: readonly DataFile[], moved?: number): Promise<'replaced' | 'outdated'>;
}
