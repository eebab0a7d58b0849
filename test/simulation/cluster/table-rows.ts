/** Compares table rows with records. */

import type { LogRecord } from '../../../src/kafka-protocol/records.ts';
import type { TableMode } from '../../../src/modules/lake/export/encoder.ts';
import { columnPrefix } from '../../../src/modules/lake/export/encoding/initial-columns.ts';
import type { Row } from '../../../src/parquet/parquet-reader.ts';
import { isRowOf } from '../../support/json-row.ts';
import { fieldsOf } from './record-value.ts';
import { isTypedRowOf } from './schemas/typed-records.ts';

export interface RowPlace {
  readonly partition: number;
  readonly offset: number;
}

/** Maps the name of a column to its JSON field. */
export type FieldOf = (column: string) => string;

export function placeOf(row: Row, mode: TableMode): RowPlace {
  const prefix = columnPrefix(mode);
  return { partition: Number(row[`${prefix}partition`]), offset: Number(row[`${prefix}offset`]) };
}

export function isSameRecord(record: LogRecord, row: Row, mode: TableMode, fieldOf: FieldOf): boolean {
  const prefix = columnPrefix(mode);
  if (Number(row[`${prefix}timestamp`]) !== record.timestamp * 1000) return false;
  if (!areSameBytes(row[`${prefix}key`], record.key)) return false;
  const { value } = record;
  if (mode === 'raw') return areSameBytes(row.value, value);
  if (mode === 'schema') return isTypedRowOf(record, row);
  return (
    (value === null || fieldsOf(value) !== undefined) && isRowOf(value && Buffer.from(value).toString(), row, fieldOf)
  );
}

function areSameBytes(cell: Row[string] | undefined, bytes: Uint8Array | null): boolean {
  if (cell === null || cell === undefined || bytes === null) return (cell ?? null) === bytes;
  return Buffer.from(cell as Uint8Array).equals(bytes);
}
