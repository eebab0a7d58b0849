/** Turns record batches into Parquet files. Brokers do that in a worker thread, to keep the event loop free. */

import type { ColumnOrigins } from '../../../iceberg/column-origins.ts';
import type { DataFile } from '../../../iceberg/data-file.ts';
import type { NewColumn, PlannedColumns } from '../../../iceberg/export-table.ts';
import type { TableSchema } from '../../../iceberg/table-schema.ts';
import type { SchemaKey } from '../../../schemas/record-framing.ts';
import type { SchemaSource } from '../../../std/schema-source.ts';
import type { PartitionSpec, SchemaSettings, TableMode, TableSettings } from '../../../std/table-settings.ts';

/** Offsets `from` to `to` (exclusive) of a partition. */
export interface RecordSlice {
  readonly partition: number;
  readonly from: number;
  readonly to: number;
  /** Compaction removed offsets between the batches. Without this, an offset that no batch covers is an error. */
  readonly hasGaps?: boolean;
  /**
   * Consecutive whole batches, split into pieces of any size. They may extend beyond `from` and `to`. They are not
   * modified, so a task can be retried. Pieces on a `SharedArrayBuffer` reach the worker without a copy.
   */
  readonly batches: readonly Uint8Array[];
}

export type { PartitionSpec, TableMode };

/** How records become the rows and files of one table. */
export interface RowFormat extends SchemaSettings, Pick<TableSettings, 'mode' | 'declared' | 'partitionSpec'> {
  /** Without it, files are partitioned by the record's timestamp. */
  readonly partitionColumn?: string | undefined;
}

/** A registered schema, or why it cannot be used. */
export type RecordSchema =
  { readonly id: number | undefined; readonly source: SchemaSource } | { readonly problem: string };

export interface SubjectVersion {
  readonly version: number;
  readonly schema: RecordSchema;
}

export interface SubjectSchemas {
  /** The versions that may have written a value without a prefix, newest first. */
  readonly versions: readonly SubjectVersion[];
  /** The ids of all versions, if the values are Avro. No other id counts as a prefix then. */
  readonly avroIds?: ReadonlySet<SchemaKey>;
}

export interface EncodeTask extends RowFormat {
  readonly schema: TableSchema;
  readonly origins?: ColumnOrigins;
  readonly slices: readonly RecordSlice[];
  /** Fingerprints of records already in the dead-letter table. They are skipped even if they fit the schema now. */
  readonly rejected: ReadonlySet<string>;
  /** In schema mode: those that are fetched so far, and those of `schemaSubject`. */
  readonly schemas?: ReadonlyMap<SchemaKey, RecordSchema>;
  readonly subject?: SubjectSchemas | undefined;
}

export interface EncodedFile extends Omit<DataFile, 'path'> {
  readonly content: readonly Uint8Array[];
}

/** A record for the dead-letter table. An undecodable batch is one reject, with the whole batch as its value. */
export interface Reject {
  readonly partition: number;
  readonly offset: number;
  readonly timestampMs: number;
  readonly reason: string;
  readonly key: Uint8Array | null;
  /** In Kafka's encoding (`RecordCursor.headerBytes`). Null for a batch. */
  readonly headers: Uint8Array | null;
  readonly value: Uint8Array | null;
}

/** An undecodable batch. Only its first offset gets a reject, in this task or an earlier one. */
export interface UnreadableBatch {
  readonly partition: number;
  readonly otherOffsets: number;
}

export type EncodeResult =
  /** Nothing was written. Change the schema, then retry the task. */
  | { readonly kind: 'schema'; readonly changes: readonly NewColumn[] }
  | { readonly kind: 'columns'; readonly plan: PlannedColumns }
  /** Nothing was written. Retry with these schemas. */
  | { readonly kind: 'missing'; readonly schemas: readonly SchemaKey[] }
  /**
   * Nothing was written, because the task needs too many files (1,000, fewer with many columns) or has too many
   * rejects. Retry with fewer offsets. A single record is never too large.
   */
  | { readonly kind: 'split' }
  | {
      readonly kind: 'files';
      readonly files: readonly EncodedFile[];
      readonly rejects: readonly Reject[];
      /** The number of offsets in control batches. */
      readonly skipped: number;
      readonly unreadable: readonly UnreadableBatch[];
    };

export interface PickedRows {
  /** Alternating counts of rows to skip and rows to take. */
  readonly runs: readonly number[];
  /** Set when copying to another, unpartitioned table. Maps its field ids to those of the source file. */
  readonly ids?: readonly (readonly [id: number, source: number])[];
  /** Maps the ids of `double` columns to those of the `long` columns that they replace in the same table. */
  readonly converted?: readonly (readonly [id: number, source: number])[];
}

export interface Encoder {
  /**
   * Each offset of the slices becomes a row or a reject, or is `skipped`, compacted away, or already rejected. Throws
   * an `unsupported` `TableError` if the schema is incompatible, and another error if log data is corrupt or missing.
   */
  encode(task: EncodeTask): Promise<EncodeResult>;
  /** Writes a file for a dead-letter table, which has the columns of `rejectsColumns()`. */
  encodeRejects(schema: TableSchema, rejects: readonly Reject[]): Promise<EncodedFile>;
  /** Merges files of one partition that this encoder wrote. Columns that a file lacks become null. */
  merge(schema: TableSchema, files: readonly Uint8Array[]): Promise<EncodedFile>;
  /** Copies some rows of a file that this encoder wrote. */
  pick(schema: TableSchema, file: Uint8Array, picked: PickedRows): Promise<EncodedFile>;
  close(): Promise<void>;
}
