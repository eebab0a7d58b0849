/** A record's own columns: partition, offset, timestamp, key, headers and, in raw mode, value. */
import type { TableSchema } from '../../../../iceberg/table-schema.ts';
import type { RecordCursor } from '../../../../kafka-protocol/record-cursor.ts';
import type { ColumnWriter } from '../../../../parquet/column-writer.ts';
import { type Column, leavesOf } from '../../../../parquet/columns.ts';
import type { ParquetWriter } from '../../../../parquet/parquet-writer.ts';
import type { TableMode } from '../encoder.ts';
import { columnPrefix } from './initial-columns.ts';
import { expectColumn, expectHeaders } from './table-columns.ts';

const NAMES = ['partition', 'offset', 'timestamp', 'key', 'value', 'headers'] as const;
type Name = (typeof NAMES)[number];

const EXPECTED = {
  partition: { type: 'int', nullable: false },
  offset: { type: 'long', nullable: false },
  timestamp: { type: 'timestamptz', nullable: false },
  key: { type: 'binary', nullable: true },
  value: { type: 'binary', nullable: true },
} as const;

/** Except in raw mode, the names have a prefix, so that they do not collide with the value's fields. */
export function recordColumnNames(mode: TableMode): readonly string[] {
  return mode === 'raw' ? NAMES : NAMES.filter((name) => name !== 'value').map((name) => columnPrefix(mode) + name);
}

export class RecordColumns {
  /** The record columns that the table has, in schema order. */
  readonly columns: readonly Column[];
  readonly leafCount: number;
  /** Ids of the columns that order the rows of a file. */
  readonly sortedBy: readonly number[];
  /** Leaf indexes, or −1 if the table lacks the column. */
  readonly #partition: number;
  readonly #offset: number;
  readonly #timestamp: number;
  readonly #key: number;
  readonly #value: number;
  /** The leaf of the header keys. The next leaf has the values. */
  readonly #headers: number;
  readonly #emptyHeaders: number;

  /** Throws a `TableError` if a column is incompatible. */
  constructor(schema: TableSchema, mode: TableMode) {
    const names = recordColumnNames(mode);
    const columns: Column[] = [];
    const leaves = new Map<Name, number>();
    const ids = new Map<Name, number>();
    let leafCount = 0;
    for (const field of schema.fields) {
      if (!names.includes(field.name)) continue;
      const name = field.name.slice(columnPrefix(mode).length) as Name;
      const column = name === 'headers' ? expectHeaders(field) : expectColumn(field, EXPECTED[name]);
      columns.push(column);
      leaves.set(name, leafCount);
      ids.set(name, field.id);
      leafCount += leavesOf([column]).length;
    }
    this.columns = columns;
    this.leafCount = leafCount;
    const byPartition = ids.get('partition');
    const byOffset = ids.get('offset');
    this.sortedBy = byPartition === undefined || byOffset === undefined ? [] : [byPartition, byOffset];
    const [partition, offset, timestamp, key, value, headers] = NAMES.map((name) => leaves.get(name) ?? -1);
    this.#partition = partition!;
    this.#offset = offset!;
    this.#timestamp = timestamp!;
    this.#key = key!;
    this.#value = value!;
    this.#headers = headers!;
    this.#emptyHeaders = columns.find(({ type }) => type === 'list')?.required ? 0 : 1;
  }

  /** Writes to the current row of `writer`, whose first columns must be {@link columns}. */
  write(writer: ParquetWriter, partition: number, offset: number, timestampMs: number, record: RecordCursor): void {
    if (this.#partition !== -1) writer.leaf(this.#partition).int(partition);
    if (this.#offset !== -1) writer.leaf(this.#offset).long(offset);
    if (this.#timestamp !== -1) {
      const micros = timestampMs * 1000;
      if (Number.isSafeInteger(micros)) writer.leaf(this.#timestamp).long(micros);
      else writer.leaf(this.#timestamp).bigLong(BigInt(timestampMs) * 1000n);
    }
    if (this.#key !== -1) writeBytes(writer, this.#key, record.key);
    if (this.#value !== -1) writeBytes(writer, this.#value, record.value);
    if (this.#headers !== -1) this.#writeHeaders(writer, record);
  }

  #writeHeaders(writer: ParquetWriter, record: RecordCursor): void {
    const keys = writer.leaf(this.#headers);
    const values = writer.leaf(this.#headers + 1);
    if (record.headerCount === 0) {
      keys.absent(this.#emptyHeaders);
      values.absent(this.#emptyHeaders);
      return;
    }
    let repetition = 0;
    record.eachHeader((bytes, keyStart, keyEnd, valueStart, valueEnd) => {
      writeText(keys, repetition, bytes, keyStart, keyEnd);
      if (valueEnd === -1) values.absent(values.leaf.definitionMax - 1, repetition);
      else values.bytes(bytes, valueStart, valueEnd, repetition);
      repetition = 1;
    });
  }
}

/** Replaces invalid UTF-8, on which readers fail. */
function writeText(column: ColumnWriter, repetition: number, bytes: Uint8Array, start: number, end: number): void {
  let at = start;
  while (at < end && bytes[at]! < 0x80) at++;
  if (at === end) return column.bytes(bytes, start, end, repetition);
  const text = Buffer.from(Buffer.from(bytes.subarray(start, end)).toString());
  column.bytes(text, 0, text.length, repetition);
}

function writeBytes(writer: ParquetWriter, leaf: number, bytes: Uint8Array | null): void {
  if (bytes === null) writer.leaf(leaf).absent();
  else writer.leaf(leaf).bytes(bytes);
}
