/** Compares table rows with records. */

import type { LogRecord } from '../../../src/kafka-protocol/records.ts';
import type { TableMode } from '../../../src/modules/lake/export/encoder.ts';
import { columnPrefix } from '../../../src/modules/lake/export/encoding/initial-columns.ts';
import type { Value } from '../../../src/parquet/column-reader.ts';
import type { Row } from '../../../src/parquet/parquet-reader.ts';
import { FORMER_MIXED_FIELD } from './lake-operator.ts';
import { fieldsOf, MIXED_FIELD } from './record-value.ts';

export interface RowPlace {
  readonly partition: number;
  readonly offset: number;
}

export function placeOf(row: Row, mode: TableMode): RowPlace {
  const prefix = columnPrefix(mode);
  return { partition: Number(row[`${prefix}partition`]), offset: Number(row[`${prefix}offset`]) };
}

export function isSameRecord(record: LogRecord, row: Row, mode: TableMode): boolean {
  const prefix = columnPrefix(mode);
  if (Number(row[`${prefix}timestamp`]) !== record.timestamp * 1000) return false;
  if (!areSameBytes(row[`${prefix}key`], record.key)) return false;
  return mode === 'raw' ? areSameBytes(row.value, record.value) : hasFieldsOf(row, record.value);
}

/** A column for each field: numbers may be there as text. */
function hasFieldsOf(row: Row, value: Uint8Array | null): boolean {
  // A tombstone is a row without fields.
  const fields = value === null ? {} : fieldsOf(value);
  if (fields === undefined) return false;
  const prefix = columnPrefix('json');
  const columns = Object.entries(row).filter(([name, cell]) => !name.startsWith(prefix) && cell !== null);
  const isField = ([name, cell]: (typeof columns)[number]): boolean =>
    textOf(cell as Value) === String(fields[name === FORMER_MIXED_FIELD ? MIXED_FIELD : name]);
  return columns.length === Object.keys(fields).length && columns.every(isField);
}

function textOf(cell: Value): string {
  return cell instanceof Uint8Array ? Buffer.from(cell).toString() : String(cell);
}

function areSameBytes(cell: Row[string] | undefined, bytes: Uint8Array | null): boolean {
  if (cell === null || cell === undefined || bytes === null) return (cell ?? null) === bytes;
  return Buffer.from(cell as Uint8Array).equals(bytes);
}
