/** A topic's `iceberg.*` configs, as the export uses them. */
import type { ValueType } from './column-types.ts';

export type TableMode = 'raw' | 'json' | 'schema';

/** The unit of time by which files are partitioned. */
export type PartitionSpec = 'none' | 'year' | 'month' | 'day' | 'hour';

/** By unit, the power of ten that turns a time since 1970 into microseconds. */
export const EPOCH_SCALES = { seconds: 6, millis: 3, micros: 0, nanos: -3 } as const;

export interface DeclaredColumn {
  readonly field: string;
  readonly type: ValueType;
  /** How to read a number in a time column. The default is `millis`. */
  readonly unit?: keyof typeof EPOCH_SCALES | undefined;
  /** Only `iceberg.partition.spec` names the field, so a schema may give it another type. */
  readonly isImplied?: boolean;
}

/** How records are decoded in schema mode. */
export interface SchemaSettings {
  /** The subject that reads the values that name no schema. */
  readonly schemaSubject?: string | undefined;
  /** The version of that subject that wrote them. */
  readonly schemaVersion?: number | undefined;
  /** The Protobuf messages of records without indexes. */
  readonly messageNames?: { readonly key?: string | undefined; readonly value?: string | undefined };
  readonly decodesKeys?: boolean;
  /** If this is undefined, a table goes on as it was created. */
  readonly hasDebeziumTypes?: boolean | undefined;
}

export interface TableSettings extends SchemaSettings {
  /** The levels of the namespace, if given, and then the name. */
  readonly table?: readonly string[] | undefined;
  readonly mode: TableMode;
  /** Includes {@link partitionField}. */
  readonly declared?: readonly DeclaredColumn[] | undefined;
  readonly partitionSpec: PartitionSpec;
  /** Without it, files are partitioned by the record's timestamp. */
  readonly partitionField?: string | undefined;
  readonly commitIntervalMs: number;
  readonly isPaused: boolean;
}

/** The namespace levels and the name of a topic's table. */
export function tablePath(
  namespace: readonly string[],
  topic: string,
  table: TableSettings['table'],
): readonly string[] {
  return table !== undefined && table.length > 1 ? table : [...namespace, table?.[0] ?? topic];
}
