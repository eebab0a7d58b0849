/** The time that partitions a row, from a top-level field of any type that can hold one. */
import type { ValueColumn } from '../../../../../parquet/columns.ts';
import { type Datum, type Shape, type ShapeField, scaledLong } from '../../../../../schemas/row-shape.ts';
import type { ValueType } from '../../../../../std/column-types.ts';
import { DAY_MS, parseDate, parseTime } from '../../../../../std/parse-time.ts';
import { scaledNumber } from '../../../../../std/scaled-number.ts';
import { type DeclaredColumn, EPOCH_SCALES, type PartitionSpec } from '../../../../../std/table-settings.ts';
import { boundedTableTime } from '../time-unit.ts';

type Count = number | bigint;

const DAY_MICROS = DAY_MS * 1000;

/** The type of a new partition column. Iceberg cannot take the hour of a date. */
export function partitionTypeOf(shape: Shape, spec: PartitionSpec): ValueType {
  const type = shape.kind === 'value' ? (shape.nanosOf ?? shape.type) : undefined;
  if (type === 'date') return spec === 'hour' ? 'timestamp' : type;
  return type === 'timestamp' ? type : 'timestamptz';
}

/** Returns the function that gives the column's value for a datum of the field, or undefined if that is no time. */
export function partitionValue(
  { shape }: ShapeField,
  column: ValueColumn,
  unit: DeclaredColumn['unit'],
): (datum: Datum) => Count | undefined {
  const type = shape.kind === 'value' ? shape.type : undefined;
  const isNanos = shape.kind === 'value' && shape.nanosOf !== undefined;
  const microsOf = (datum: Datum): Count | undefined => {
    if (type === 'timestamp' || type === 'timestamptz') return datum as Count;
    if (isNanos) return (BigInt(datum as Count) - ((datum as Count) < 0 ? 999n : 0n)) / 1000n;
    if (type === 'int' || type === 'long') return scaledNumber(`${datum}`, EPOCH_SCALES[unit ?? 'millis'], 18)?.value;
    const days = type === 'date' ? (datum as number) : type === 'string' ? parseDate(datum as string) : undefined;
    if (days !== undefined) return scaledLong(days, DAY_MICROS);
    return type === 'string'
      ? (parseTime(datum as string, 'timestamptz') ?? parseTime(datum as string, 'timestamp'))
      : undefined;
  };
  return (datum) => {
    if (datum === null || type === column.type) return (datum as Count | null) ?? undefined;
    const micros = microsOf(datum);
    return micros !== undefined && column.type === 'date' ? floorOf(micros, DAY_MICROS) : micros;
  };
}

export function partitionTimeMs({ type }: ValueColumn, value: Count): number {
  return boundedTableTime(type === 'date' ? Number(value) * DAY_MS : floorOf(value, 1000));
}

function floorOf(value: Count, divisor: number): number {
  if (typeof value === 'number') return Math.floor(value / divisor);
  return Number((value < 0n ? value - BigInt(divisor - 1) : value) / BigInt(divisor));
}
