import { RecordCursor } from '../../kafka-protocol/record-cursor.ts';
import type { BatchFilter } from '../consumer/fetched-pieces.ts';

/** Widens a filter for stored bytes to the batches that have a record to decode, whose text the filter cannot see. */
export function orNamesSchema(filter: BatchFilter | undefined): BatchFilter | undefined {
  return filter && ((records, count) => filter(records, count) || mayNameSchema(records, count));
}

function mayNameSchema(records: Buffer, count: number): boolean {
  const record = new RecordCursor(records, count);
  while (record.next()) if (record.value?.[0] === 0 || record.key?.[0] === 0) return true;
  return records.includes('_schema_id');
}
