/**
 * A table as its exporter sees it: a schema, a watermark, and appends that either happened or did not.
 *
 * The watermark is in the snapshot that adds the rows, so both appear or neither. A tag keeps that snapshot from being expired, and
 * every append asserts the tag: of two exporters that both think they are the one, the older loses.
 */
import type { DataFile } from './data-file.ts';
import type { Long } from './exact-json.ts';
import type { FileRewrite, FinishedRewrite, RewriteLimits } from './rewrite-files.ts';
import type { TableFiles } from './table-files.ts';
import type { TableSchema } from './table-schema.ts';

/**
 * Properties of the exporter, written with every append into the snapshot's summary and the table's properties, behind the prefix
 * that the table was opened with. An append replaces all of them.
 */
export type Watermark = ReadonlyMap<string, string>;

export interface NewColumn {
  readonly name: string;
  readonly type: 'boolean' | 'long' | 'double' | 'string';
}

/** A file of which some rows are not to be in the table any more. */
export interface ReducedFile {
  readonly path: string;
  /** With those that stay; undefined: none does. */
  readonly by: DataFile | undefined;
  /** Rows of it that others had deleted already, in a file of deletes. */
  readonly deleted: number;
  /** Number of the snapshot in which it was read: rows that are deleted later must not come back. */
  readonly asOf: Long;
}

export interface AppendRequest {
  /** May be empty: then only the watermark moves. */
  readonly files: readonly DataFile[];
  readonly watermark: Watermark;
  /** Then there are no {@link files}. */
  readonly reduced?: readonly ReducedFile[];
}

/**
 * `overtaken`: somebody else moved the watermark, or deleted one of the files, and nothing of this append is in the table: go on from
 * the watermark that it has now. The files may be deleted, except those that an append before was given which rejected: that one may
 * have happened since.
 */
export type AppendOutcome = 'appended' | 'overtaken';

export interface ExportTable {
  /** What readers open: a folder or a bucket's prefix. */
  readonly location: string;
  /** Where data files are put, read and deleted: `LOCATION/data/NAME`, with a name that was never used before. */
  readonly files: TableFiles;
  /** With the names that the table was opened with, also where somebody renamed a column. */
  readonly schema: TableSchema;
  /** Undefined before the first append. */
  readonly watermark: Watermark | undefined;
  /** Looks at the table again. An append that rejected may still happen behind this; then the next one is overtaken. */
  refresh(): Promise<void>;
  /**
   * Resolves once it is certain which of the two happened. Rejects with a {@link TableError} if that can not be told now: then the
   * watermark tells it, after a refresh.
   */
  append(request: AppendRequest): Promise<AppendOutcome>;
  /** Adds optional columns and widens types; columns that are there already are left alone. Refreshes. */
  changeColumns(columns: readonly NewColumn[]): Promise<void>;
}

/** The care that a table needs beside its exports; may run at the same time as they do, on any broker. */
export interface TableMaintenance {
  /** Does what is due: merges manifests, lets old snapshots expire, deletes what nothing names any more. */
  maintain(): Promise<void>;
  /** Data files that are better one. */
  planRewrites(limits: RewriteLimits): Promise<readonly FileRewrite[]>;
  /**
   * Replaces old files by the new ones that have their rows, all or none. `outdated`: somebody else changed the old ones; the new ones
   * are in no table and may be deleted. After a rejection they must not be.
   */
  rewrite(finished: readonly FinishedRewrite[]): Promise<'replaced' | 'outdated'>;
  /**
   * Replaces a file by others with some of its rows, or by none. `moved` of them are elsewhere now, all the others unless it is said; what is
   * left had been deleted by somebody else. `outdated`: the file is not in the table any more.
   */
  replaceRows(path: string, by: readonly DataFile[], moved?: number): Promise<'replaced' | 'outdated'>;
}
