/** Raw mode: a row has the record's key and value as bytes. */
import type { EncodeResult, EncodeTask } from '../encoder.ts';
import { RecordColumns } from './record-columns.ts';
import { unsupported } from './table-columns.ts';
import { TaskOutput } from './task-output.ts';
import { walkRecords } from './walk-records.ts';

export function encodeRaw(task: EncodeTask): EncodeResult {
  const { schema, partitionSpec } = task;
  const recordColumns = new RecordColumns(schema, 'raw');
  const { columns, sortedBy } = recordColumns;
  const unknown = schema.fields.find(({ id, required }) => required && !columns.some((column) => column.id === id));
  if (unknown !== undefined) throw unsupported(`Column ${unknown.name} is required, but records have no value for it`);
  if (columns.length === 0) throw unsupported('The table has none of the columns that records are written to');

  const output = new TaskOutput({ columns, sortedBy, partitionSpec });
  const skipped = walkRecords(task, {
    visit(partition, offset, timestampMs, record) {
      const file = output.fileFor(timestampMs);
      recordColumns.write(file, partition, offset, timestampMs, record);
      file.endRow();
    },
    reject: (reject) => output.reject(reject),
    endBatch: (sizeBytes) => output.endBatch(sizeBytes),
  });
  return output.finish(skipped);
}
