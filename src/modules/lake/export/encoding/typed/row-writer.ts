/** Splits the values of a row into the entries of Parquet's leaves, each with its definition and repetition level. */
import type { ColumnWriter } from '../../../../../parquet/column-writer.ts';
import { type Column, isNested, leavesOf } from '../../../../../parquet/columns.ts';
import type { ParquetWriter } from '../../../../../parquet/parquet-writer.ts';
import type { Datum } from '../../../../../schemas/row-shape.ts';
import type { ValueType } from '../../../../../std/column-types.ts';
import type { Binding } from './typed-layout.ts';

type Write = (file: ParquetWriter, datum: Datum, repetition: number) => void;

/** Where a column stands: its first leaf, and the levels at which its parent has a place for it. */
interface Place {
  readonly leaf: number;
  readonly definition: number;
  readonly depth: number;
}

/** All columns but the keys of maps must be optional. `firstLeaf` is the index of their first leaf in the file. */
export function rowWriter(
  columns: readonly Column[],
  firstLeaf: number,
  binding: Binding,
): (file: ParquetWriter, fields: readonly Datum[]) => void {
  // A top-level column that a row does not write is null.
  const bound = fieldWriters(columns, { leaf: firstLeaf, definition: 0, depth: 0 }, binding).filter(
    ({ position }) => position !== undefined,
  );
  return (file, fields) => {
    for (const { position, write } of bound) if (fields[position!] !== null) write(file, fields[position!]!, 0);
  };
}

function fieldWriters(
  columns: readonly Column[],
  place: Place,
  binding: Binding,
): { position: number | undefined; write: Write }[] {
  let { leaf } = place;
  return columns.map((column) => {
    const write = writerOf(column, { ...place, leaf }, binding);
    leaf += leavesOf([column]).length;
    const position = binding.positions.get(column.id);
    const convert = binding.conversions.get(column.id);
    if (convert === undefined) return { position, write };
    return {
      position,
      write: (file, datum, repetition) => write(file, datum === null ? null : convert(datum), repetition),
    };
  });
}

function writerOf(column: Column, { leaf, definition, depth }: Place, binding: Binding): Write {
  if (!isNested(column)) {
    const write = valueWriter(column.type);
    return (file, datum, repetition) => {
      if (datum === null) file.leaf(leaf).absent(definition, repetition);
      else write(file.leaf(leaf), datum as never, repetition);
    };
  }
  const end = leaf + leavesOf([column]).length;
  const absent = (file: ParquetWriter, level: number, repetition: number): void => {
    for (let at = leaf; at < end; at++) file.leaf(at).absent(level, repetition);
  };
  if (column.type === 'struct') {
    const fields = fieldWriters(column.children, { leaf, definition: definition + 1, depth }, binding);
    return (file, datum, repetition) => {
      if (datum === null) return absent(file, definition, repetition);
      for (const { position, write } of fields)
        write(file, position === undefined ? null : (datum as Datum[])[position]!, repetition);
    };
  }
  // A map's datum alternates between its two children.
  const children = fieldWriters(column.children, { leaf, definition: definition + 2, depth: depth + 1 }, binding);
  const { length } = children;
  return (file, datum, repetition) => {
    const items = datum as readonly Datum[] | null;
    if (items === null || items.length === 0) return absent(file, definition + Number(items !== null), repetition);
    for (let at = 0; at < items.length; at++)
      children[at % length]!.write(file, items[at]!, at < length ? repetition : depth + 1);
  };
}

function valueWriter(type: ValueType): (column: ColumnWriter, value: never, repetition: number) => void {
  switch (type) {
    case 'boolean':
      return (column, value, repetition) => column.boolean(value, repetition);
    case 'float':
      return (column, value, repetition) => column.float(value, repetition);
    case 'double':
      return (column, value, repetition) => column.double(value, repetition);
    case 'string':
      return (column, value, repetition) => column.text(value, repetition);
    case 'binary':
      return (column, value: Uint8Array, repetition) => column.bytes(value, 0, value.length, repetition);
    default:
      return (column, value, repetition) => column.integer(value, repetition);
  }
}
