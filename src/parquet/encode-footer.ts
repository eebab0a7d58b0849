/** Encodes a file's footer: its schema, and the positions of its column chunks. */

import type { Decimal } from '../std/column-types.ts';
import { decimalOf } from '../std/column-types.ts';
import { VERSION } from '../std/version.ts';
import type { ColumnChunk } from './column-writer.ts';
import { type Column, isNested, type Leaf, REPEATED_GROUPS } from './columns.ts';
import {
  CODEC_NUMBER,
  type CodecName,
  ConvertedType,
  Encoding,
  LogicalType,
  MICROS,
  PHYSICAL_TYPE,
  Repetition,
} from './format.ts';
import { storageOf, widthOf } from './storage.ts';
import { ThriftWriter } from './thrift-writer.ts';

export interface FooterRowGroup {
  readonly rowCount: number;
  /** Position of its first page. */
  readonly start: number;
  /** One for each leaf, in file order. */
  readonly chunks: readonly ColumnChunk[];
}

export interface Footer {
  readonly columns: readonly Column[];
  readonly leaves: readonly Leaf[];
  readonly codec: CodecName;
  readonly rowGroups: readonly FooterRowGroup[];
  /** Indexes of the leaves by which the rows are sorted, ascending. */
  readonly sortedBy: readonly number[];
  readonly metadata: ReadonlyMap<string, string>;
}

interface SchemaElement {
  readonly name: string;
  readonly id?: number;
  /** Absent for the root. */
  readonly repetition?: number;
  readonly children?: number;
  readonly type?: Column['type'];
}

const ANNOTATIONS: Readonly<Record<string, keyof typeof LogicalType>> = {
  string: 'string',
  list: 'list',
  map: 'map',
  date: 'date',
  timestamp: 'timestamp',
  timestamptz: 'timestamp',
};

export function encodeFooter(footer: Footer): Uint8Array {
  const { columns, leaves, rowGroups, metadata } = footer;
  return ThriftWriter.encode((writer) => {
    writer.i32(1, 1);
    writer.structs(2, [{ name: 'table', children: columns.length }, ...columns.flatMap(elementsOf)], (element) => {
      writeElement(writer, element);
    });
    writer.i64(
      3,
      rowGroups.reduce((sum, { rowCount }) => sum + rowCount, 0),
    );
    writer.structs(4, rowGroups, (rowGroup) => writeRowGroup(writer, footer, rowGroup));
    if (metadata.size > 0) {
      writer.structs(5, [...metadata], ([key, value]) => {
        writer.binary(1, key);
        writer.binary(2, value);
      });
    }
    writer.binary(6, `flotilla version ${VERSION}`);
    // Without an order for each leaf, readers ignore its bounds.
    writer.structs(7, leaves, () => writer.struct(1, () => undefined));
  });
}

function elementsOf(column: Column): SchemaElement[] {
  const { id, name, type } = column;
  const repetition = repetitionOf(column.required);
  if (!isNested(column)) return [{ id, name, type, repetition }];
  const { children } = column;
  const group =
    column.type === 'struct'
      ? []
      : [{ name: REPEATED_GROUPS[column.type], repetition: Repetition.repeated, children: children.length }];
  return [
    { id, name, type, repetition, children: group.length || children.length },
    ...group,
    ...children.flatMap(elementsOf),
  ];
}

function repetitionOf(required: boolean): number {
  return required ? Repetition.required : Repetition.optional;
}

function writeElement(writer: ThriftWriter, { name, id, repetition, children, type }: SchemaElement): void {
  if (type !== undefined && type !== 'struct' && type !== 'list' && type !== 'map') {
    writer.i32(1, PHYSICAL_TYPE[storageOf(type)]);
    if (storageOf(type) === 'fixed') writer.i32(2, widthOf(type));
  }
  if (repetition !== undefined) writer.i32(3, repetition);
  writer.binary(4, name);
  if (children !== undefined) writer.i32(5, children);
  const decimal = decimalOf(type);
  const annotation = decimal === undefined ? ANNOTATIONS[type ?? ''] : 'decimal';
  if (annotation !== undefined) writer.i32(6, ConvertedType[annotation]);
  if (decimal !== undefined) writeDecimal(writer, 7, decimal);
  if (id !== undefined) writer.i32(9, id);
  if (annotation === undefined) return;
  writer.struct(10, () => {
    writer.struct(LogicalType[annotation], () => {
      if (decimal !== undefined) writeDecimal(writer, 1, decimal);
      if (annotation !== 'timestamp') return;
      writer.bool(1, type === 'timestamptz');
      writer.struct(2, () => writer.struct(MICROS, () => undefined));
    });
  });
}

function writeDecimal(writer: ThriftWriter, firstId: number, { scale, precision }: Decimal): void {
  writer.i32(firstId, scale);
  writer.i32(firstId + 1, precision);
}

function writeRowGroup(writer: ThriftWriter, footer: Footer, { rowCount, start, chunks }: FooterRowGroup): void {
  const { leaves, codec, sortedBy } = footer;
  let position = start;
  let uncompressedBytes = 0;
  for (const chunk of chunks) uncompressedBytes += chunk.uncompressedBytes;
  writer.structs(1, chunks, (chunk, index) => {
    const leaf = leaves[index]!;
    writer.i64(2, position);
    writer.struct(3, () => {
      writer.i32(1, PHYSICAL_TYPE[storageOf(leaf.type)]);
      writer.i32s(2, [Encoding.plain, Encoding.rle]);
      writer.strings(3, leaf.path);
      writer.i32(4, CODEC_NUMBER[codec]);
      writer.i64(5, chunk.valueCount);
      writer.i64(6, chunk.uncompressedBytes);
      writer.i64(7, chunk.sizeBytes);
      writer.i64(9, position);
      writer.struct(12, () => {
        writer.i64(3, chunk.nullCount);
        if (chunk.upperBound !== undefined) writer.binary(5, chunk.upperBound);
        if (chunk.lowerBound !== undefined) writer.binary(6, chunk.lowerBound);
      });
    });
    position += chunk.sizeBytes;
  });
  writer.i64(2, uncompressedBytes);
  writer.i64(3, rowCount);
  if (sortedBy.length > 0) {
    writer.structs(4, sortedBy, (leaf) => {
      writer.i32(1, leaf);
      writer.bool(2, false);
      writer.bool(3, false);
    });
  }
  writer.i64(5, start);
  writer.i64(6, position - start);
}
