import type { TableSchema } from './table-schema.ts';

/** A manifest's description of one Parquet file. */
export interface DataFile {
  /** The full URI. */
  readonly path: string;
  readonly sizeBytes: number;
  readonly recordCount: number;
  /** One value for each field of the partition spec. Times are days, hours, … since 1970. */
  readonly partition: readonly (number | string | null)[];
  /** By the field id of each leaf column. */
  readonly columns: ReadonlyMap<number, ColumnMetrics>;
  /** For a new file. It is appended only while the table still has all these columns. */
  readonly writtenFor?: TableSchema;
  /** Where row groups begin. */
  readonly splitOffsets: readonly number[];
}

export interface ColumnMetrics {
  readonly sizeBytes: number;
  /** Nulls included. */
  readonly valueCount: number;
  readonly nullCount: number;
  /** In Iceberg's single-value serialization. Undefined if there is no valid bound. */
  readonly lowerBound?: Uint8Array | undefined;
  readonly upperBound?: Uint8Array | undefined;
}
