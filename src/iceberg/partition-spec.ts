/** The time-based partition specs that the exporter writes, and how it finds them among a table's specs. */
import { type AvroRecord, type AvroSchema, optional, record } from './avro-schema.ts';
import type { TableSchema } from './table-schema.ts';

export const TIME_TRANSFORMS = ['year', 'month', 'day', 'hour'] as const;
export type TimeTransform = (typeof TIME_TRANSFORMS)[number];

/** In Iceberg's JSON form. */
export interface PartitionSpec {
  readonly 'spec-id': number;
  readonly fields: readonly PartitionField[];
}

export interface PartitionField {
  readonly 'source-id': number;
  readonly 'field-id': number;
  readonly name: string;
  readonly transform: string;
}

export interface TimePartitioning {
  readonly transform: TimeTransform;
  /** A column of type `timestamptz`, `timestamp` or `date`. */
  readonly column: string;
  /** The column is yet to be added. Until then, files are not partitioned. */
  readonly isAwaited?: boolean;
}

export const FIRST_PARTITION_FIELD_ID = 1000;

/** The fields of a spec for `partitioning`; a field that the table has used before keeps its id. */
export function partitionFields(
  partitioning: TimePartitioning | undefined,
  { schema, specs, lastFieldId }: { schema: TableSchema; specs: readonly PartitionSpec[]; lastFieldId: number },
): readonly PartitionField[] {
  if (partitioning === undefined) return [];
  const { transform, column } = partitioning;
  const source = schema.fields.find(({ name }) => name === column);
  if (source === undefined && partitioning.isAwaited === true) return [];
  if (source === undefined) throw new RangeError(`There is no column ${column} to partition by`);
  // Iceberg's Java library cannot load a table in which a partition field shares its name.
  const taken = new Set([schema, ...specs].flatMap(({ fields }) => fields.map(({ name }) => name.toLowerCase())));
  let name = `${column}_${transform}`;
  for (let number = 2; taken.has(name.toLowerCase()); number++) name = `${column}_${transform}_${number}`;
  const used = specs
    .flatMap(({ fields }) => fields)
    .find((field) => field['source-id'] === source.id && field.transform === transform);
  return [used ?? { 'source-id': source.id, 'field-id': lastFieldId + 1, name, transform }];
}

export function isSamePartitioning(a: readonly PartitionField[], b: readonly PartitionField[]): boolean {
  const split = (fields: readonly PartitionField[]) =>
    fields.map((field) => `${field['source-id']} ${field.transform}`).join();
  return split(a) === split(b);
}

/** True for specs whose values are all integers that count years, months, days or hours. */
export function isTimeSpec({ fields }: PartitionSpec): boolean {
  return fields.every(({ transform }) => (TIME_TRANSFORMS as readonly string[]).includes(transform));
}

/** The `partition` record of a manifest. The spec must satisfy {@link isTimeSpec}. */
export function partitionRecord({ fields }: PartitionSpec): AvroRecord {
  return record(
    'r102',
    fields.map(({ 'field-id': id, name, transform }) => {
      const type: AvroSchema = transform === 'day' ? { type: 'int', logicalType: 'date' } : 'int';
      return optional(id, avroName(name), type);
    }),
  );
}

/** Avro allows letters, digits and `_`. Like Iceberg, escapes other characters as `_x` and their hex code. */
export function avroName(name: string): string {
  const letters = name.replace(/[^A-Za-z0-9_]/gu, (letter) => `_x${letter.codePointAt(0)!.toString(16).toUpperCase()}`);
  return /^[0-9]/.test(letters) ? `_${letters}` : letters;
}
