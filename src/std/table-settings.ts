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

export interface TableSettings {
  /** The levels of the namespace, if given, and then the name. */
  readonly table?: readonly string[] | undefined;
  readonly mode: TableMode;
  /** In schema mode, its latest version reads the values that name no schema. */
  readonly schemaSubject?: string | undefined;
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
