/** Decodes the footer of a file from this writer: its columns, and the positions of their chunks. */

import { type ValueType, valueTypeOf } from '../std/column-types.ts';
import { type Column, REPEATED_GROUPS } from './columns.ts';
import { CODEC_NUMBER, type CodecName, LogicalType, MAGIC, ParquetError, PHYSICAL_TYPE, Repetition } from './format.ts';
import { ThriftReader, type ThriftStruct } from './thrift-reader.ts';

/** Levels must fit a byte. */
const DEPTH_MAX = 120;

export interface ChunkPlace {
  readonly start: number;
  readonly sizeBytes: number;
  readonly uncompressedBytes: number;
  readonly valueCount: number;
  readonly codec: CodecName;
}

export interface DecodedFooter {
  readonly columns: readonly Column[];
  readonly rowGroups: readonly { readonly rowCount: number; readonly chunks: readonly ChunkPlace[] }[];
  /** Leaf indexes. */
  readonly sortedBy: readonly number[];
  readonly metadata: ReadonlyMap<string, string>;
}

/** Throws {@link ParquetError} if `file` is corrupt or from another writer. */
export function decodeFooter(file: Uint8Array): DecodedFooter {
  const tail = MAGIC.length + 4;
  const isMagic = (at: number) => Buffer.compare(file.subarray(at, at + MAGIC.length), MAGIC) === 0;
  if (file.length < MAGIC.length + tail || !isMagic(0) || !isMagic(file.length - MAGIC.length)) {
    throw new ParquetError('The file is truncated or not a Parquet file');
  }
  const size = new DataView(file.buffer, file.byteOffset + file.length - tail, 4).getUint32(0, true);
  if (size > file.length - MAGIC.length - tail) throw new ParquetError('The footer is larger than the file');
  const footer = new ThriftReader(file.subarray(0, file.length - tail), file.length - tail - size).struct();
  const writer = footer.has(6) ? footer.string(6) : 'an unknown writer';
  if (!writer.startsWith('flotilla ')) throw new ParquetError(`The file was made by ${writer}, not by Flotilla`);

  const [root, ...elements] = footer.structs(2);
  const columns: Column[] = [];
  while (elements.length > 0) columns.push(readColumn(elements));
  if (root?.number(5) !== columns.length) throw new ParquetError("The file's schema is truncated");
  const rowGroups = footer.structs(4);
  return {
    columns,
    rowGroups: rowGroups.map((rowGroup) => ({
      rowCount: rowGroup.number(3),
      chunks: rowGroup.structs(1).map((chunk) => readPlace(chunk.struct(3), file.length)),
    })),
    sortedBy: rowGroups[0]?.has(4) ? rowGroups[0].structs(4).map((order) => order.number(1)) : [],
    metadata: new Map(footer.has(5) ? footer.structs(5).map((pair) => [pair.string(1), pair.string(2)]) : []),
  };
}

/** Consumes one column's elements from the front of the list. */
function readColumn(elements: ThriftStruct[], depth = 0): Column {
  const element = elements.shift();
  if (element === undefined || depth > DEPTH_MAX) throw new ParquetError("The file's schema is truncated");
  const common = { id: element.number(9), name: element.string(4), required: isRequired(element) };
  if (!element.has(5)) return { ...common, type: typeOf(element) };
  const type = !element.has(10) ? 'struct' : element.struct(10).has(LogicalType.map) ? 'map' : 'list';
  const group = type === 'struct' ? element : elements.shift();
  const count = group?.has(5) ? group.number(5) : 0;
  const isGroup =
    type === 'struct' || (group?.string(4) === REPEATED_GROUPS[type] && count === (type === 'map' ? 2 : 1));
  if (!isGroup || count < 1 || count > elements.length)
    throw new ParquetError('A nested column has an unknown structure');
  return { ...common, type, children: Array.from({ length: count }, () => readColumn(elements, depth + 1)) };
}

function isRequired(element: ThriftStruct): boolean {
  return element.number(3) === Repetition.required;
}

function typeOf(element: ThriftStruct): ValueType {
  const physical = element.number(1);
  if (element.has(10)) {
    const logical = element.struct(10);
    if (logical.has(LogicalType.string)) return 'string';
    if (logical.has(LogicalType.date)) return 'date';
    if (logical.has(LogicalType.timestamp))
      return logical.struct(LogicalType.timestamp).bool(1) ? 'timestamptz' : 'timestamp';
    if (logical.has(LogicalType.decimal)) {
      const type = valueTypeOf(`decimal(${element.number(8)},${element.number(7)})`);
      if (type === undefined) throw new ParquetError('A decimal column has an invalid precision or scale');
      return type;
    }
  }
  for (const type of ['boolean', 'int', 'long', 'float', 'double', 'binary'] as const) {
    if (PHYSICAL_TYPE[type] === physical) return type;
  }
  throw new ParquetError(`Physical type ${physical} is not supported`);
}

function readPlace(chunk: ThriftStruct, fileBytes: number): ChunkPlace {
  const number = chunk.number(4);
  const codec = (Object.keys(CODEC_NUMBER) as CodecName[]).find((name) => CODEC_NUMBER[name] === number);
  if (codec === undefined) throw new ParquetError(`Compression codec ${number} is not supported`);
  const start = chunk.number(9);
  const sizeBytes = chunk.number(7);
  if (start < 0 || sizeBytes < 0 || start + sizeBytes > fileBytes)
    throw new ParquetError('A column chunk extends past the end of the file');
  return { start, sizeBytes, uncompressedBytes: chunk.number(6), valueCount: chunk.number(5), codec };
}
