/** Writes the rows of one shape, with the time that partitions them. */
import { type Column, leavesOf, type ValueColumn } from '../../../../../parquet/columns.ts';
import type { ParquetWriter } from '../../../../../parquet/parquet-writer.ts';
import type { Datum } from '../../../../../schemas/row-shape.ts';
import type { DeclaredColumn } from '../../../../../std/table-settings.ts';
import { partitionValue } from './partition-time.ts';
import { rowWriter } from './row-writer.ts';
import type { Binding } from './typed-layout.ts';

export interface ShapeWriter {
  /** The value of the partition column. */
  timeOf(fields: readonly Datum[]): number | bigint | undefined;
  write(file: ParquetWriter, fields: readonly Datum[], time: number | bigint | undefined): void;
}

interface Target {
  readonly columns: readonly Column[];
  readonly firstLeaf: number;
  readonly timeColumn: ValueColumn | undefined;
  readonly declared: DeclaredColumn | undefined;
}

export function shapeWriter(binding: Binding, target: Target): ShapeWriter {
  const { timeOf, write } = viewWriter(binding, target);
  const { convert } = binding.row;
  if (convert === undefined) return { timeOf, write };
  return {
    timeOf: (fields) => timeOf(convert(fields) as Datum[]),
    write: (file, fields, time) => write(file, convert(fields) as Datum[], time),
  };
}

function viewWriter(binding: Binding, { columns, firstLeaf, timeColumn, declared }: Target): ShapeWriter {
  const write = rowWriter(columns, firstLeaf, binding);
  if (timeColumn === undefined) return { timeOf: () => undefined, write };
  const bound = binding.positions.get(timeColumn.id);
  const convert = binding.conversions.get(timeColumn.id) ?? ((datum) => datum);
  const writtenTime = (datums: readonly Datum[]): number | bigint | null =>
    bound === undefined || datums[bound] === null ? null : (convert(datums[bound]!) as number | bigint | null);
  const { fields } = binding.row;
  const position = fields.findIndex(({ name }) => name === declared?.field);
  if (position === -1 || position === bound) return { timeOf: (datums) => writtenTime(datums) ?? undefined, write };
  const timeIn = partitionValue(fields[position]!, timeColumn, declared?.unit);
  const timeLeaf = firstLeaf + leavesOf(columns.slice(0, columns.indexOf(timeColumn))).length;
  return {
    timeOf: (datums) => writtenTime(datums) ?? timeIn(datums[position]!),
    write(file, datums, time) {
      write(file, datums);
      // A field of another type has a column of its own, and the partition column gets its time.
      if (time !== undefined && writtenTime(datums) === null) file.leaf(timeLeaf).integer(time);
    },
  };
}
