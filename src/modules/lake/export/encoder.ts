/**
 * Turns record batches into Parquet files. It is called from an event loop that must not be held up, so the implementation for
 * brokers works in a thread of its own.
 */
import type { DataFile } from '../../../iceberg/data-file.ts';
import type { TableSchema } from '../../../iceberg/table-schema.ts';

export type TableMode = 'raw' | 'json';

/** How records are spread over files, by their timestamp or not at all. */
export type PartitionSpec = 'none' | 'year' | 'month' | 'day' | 'hour';

/** Offsets `from` to `to` (exclusive) of a partition. */
export interface RecordSlice {
  readonly partition: number;
  readonly from: number;
  readonly to: number;
  /** Compaction removed offsets between the batches. Without this, an offset that no batch covers is an error. */
  readonly hasGaps?: boolean;
  /**
   * Whole record batches back to back, as the log has them, in pieces of any size; may begin before `from` and end behind `to`. They are
   * only read, so that the same task can be given again. Pieces on a `SharedArrayBuffer` are not copied on their way to another thread.
   */
  readonly batches: readonly Uint8Array[];
}

export interface EncodeTask {
  readonly mode: TableMode;
  readonly schema: TableSchema;
  readonly partitionSpec: PartitionSpec;
  readonly slices: readonly RecordSlice[];
  /** Fingerprints of records that are among the rejects already, and must not get into this table whatever its schema is by now. */
  readonly rejected: ReadonlySet<string>;
}

export interface OffsetRange {
  readonly from: number;
  /** Exclusive. */
  readonly to: number;
}

export interface EncodedFile extends Omit<DataFile, 'path'> {
  readonly content: readonly Uint8Array[];
}

/** A record that does not fit its table, or a batch that nobody can read: its first offset, with the whole batch as the value. */
export interface Reject {
  readonly partition: number;
  readonly offset: number;
  readonly timestampMs: number;
  readonly reason: string;
  readonly key: Uint8Array | null;
  /** As records have them, see `RecordCursor.headerBytes`; null for a batch. */
  readonly headers: Uint8Array | null;
  readonly value: Uint8Array | null;
}

/**
 * A column that the records need: a new one, or a wider type of one that there is. A string column takes all values, those that are no
 * strings as their JSON text.
 */
export interface ColumnChange {
  readonly name: string;
  readonly type: 'boolean' | 'long' | 'double' | 'string';
}

export type EncodeResult =
  /** Nothing was written: the table has to change first, then the same task is given again with its new schema. */
  | { readonly kind: 'schema'; readonly changes: readonly ColumnChange[] }
  /**
   * Nothing was written: the records belong to more files than one task may write (1,000, fewer with many columns), or there are too many rejects.
   * Fewer offsets are to be given at once; a task of one record is never too large.
   */
  | { readonly kind: 'split' }
  | {
      readonly kind: 'files';
      readonly files: readonly EncodedFile[];
      readonly rejects: readonly Reject[];
      /** Records that are no data: control batches. */
      readonly skipped: number;
    };

/** Some rows of a file. */
export interface PickedRows {
  /** Numbers of rows that are left out and taken, in turn. */
  readonly runs: readonly number[];
  /**
   * For a table without partitions whose columns have ids of their own: those of its leaves, and what they are in the old file. Undefined:
   * it is for the same table.
   */
  readonly ids?: readonly (readonly [id: number, source: number])[];
}

export interface Encoder {
  /**
   * Rejects with a `TableError` of kind `unsupported` if records can not be written to such a table, and with another error if bytes of
   * the log are damaged or offsets are missing. Each offset of the slices is in a file, a reject, `skipped`, compacted, or was rejected before; a
   * batch that its producer wrote unreadably is one reject, at its first offset.
   */
  encode(task: EncodeTask): Promise<EncodeResult>;
  /** The file of records that did not fit, for a table with the columns of `rejectsColumns()`. */
  encodeRejects(schema: TableSchema, rejects: readonly Reject[]): Promise<EncodedFile>;
  /** One file with the rows of several of the same partition, which it wrote itself; columns that a file lacks are null. */
  merge(schema: TableSchema, files: readonly Uint8Array[]): Promise<EncodedFile>;
  /** A file with some of the rows of one that it wrote itself. */
  pick(schema: TableSchema, file: Uint8Array, picked: PickedRows): Promise<EncodedFile>;
  close(): Promise<void>;
}
