/** Encodes on the calling thread. Used by the simulation and inside the worker. */

import type { TableSchema } from '../../../../iceberg/table-schema.ts';
import { ParquetWriter } from '../../../../parquet/parquet-writer.ts';
import type { EncodedFile, EncodeResult, Encoder, EncodeTask, PickedRows, Reject } from '../encoder.ts';
import { declaredChanges } from './declared-changes.ts';
import { rejectsColumns } from './initial-columns.ts';
import { JsonColumns } from './json-columns.ts';
import { JsonLayout } from './json-layout.ts';
import { mergeFiles, pickRows } from './merge-files.ts';
import { pageCompression } from './page-codec.ts';
import { RecordColumns } from './record-columns.ts';
import { expectColumn, unsupported } from './table-columns.ts';
import { encodedFile, PARTITION_KEY, TaskOutput, TaskTooLarge } from './task-output.ts';
import { encodeTyped } from './typed/encode-typed.ts';
import { rejectOf, walkRecords } from './walk-records.ts';

export class InlineEncoder implements Encoder {
  async encode(task: EncodeTask): Promise<EncodeResult> {
    try {
      return { raw: encodeRaw, json: encodeJson, schema: encodeTyped }[task.mode](task);
    } catch (error) {
      if (error instanceof TaskTooLarge) return { kind: 'split' };
      throw error;
    }
  }

  async encodeRejects(schema: TableSchema, rejects: readonly Reject[]): Promise<EncodedFile> {
    return encodeRejects(schema, rejects);
  }

  async merge(schema: TableSchema, files: readonly Uint8Array[]): Promise<EncodedFile> {
    return mergeFiles(schema, files);
  }

  async pick(schema: TableSchema, file: Uint8Array, picked: PickedRows): Promise<EncodedFile> {
    return pickRows(schema, file, picked);
  }

  async close(): Promise<void> {}
}

/** Raw mode: a row has the record's key and value as bytes. */
function encodeRaw(task: EncodeTask): EncodeResult {
  const { schema, partitionSpec } = task;
  const recordColumns = new RecordColumns(schema, 'raw');
  const { columns, sortedBy } = recordColumns;
  const unknown = schema.fields.find(({ id, required }) => required && !columns.some((column) => column.id === id));
  if (unknown !== undefined) throw unsupported(`Column ${unknown.name} is required, but records have no value for it`);
  if (columns.length === 0) throw unsupported('The table has none of the columns that records are written to');

  const output = new TaskOutput({ columns, sortedBy, partitionSpec });
  const walked = walkRecords(task, {
    visit(partition, offset, timestampMs, record) {
      const file = output.fileFor(timestampMs);
      recordColumns.write(file, partition, offset, timestampMs, record);
      file.endRow();
    },
    reject: (reject) => output.reject(reject),
    endBatch: (sizeBytes) => output.endBatch(sizeBytes),
  });
  return output.finish(walked);
}

/** JSON mode: a row has the record's own columns, and one column for each field of its value. */
export function encodeJson(task: EncodeTask): EncodeResult {
  const { schema, partitionSpec, partitionColumn } = task;
  const ofRecord = new RecordColumns(schema, 'json');
  if (ofRecord.columns.length === 0) throw unsupported('The table has none of the _kafka_* columns');
  const layout = new JsonLayout(task, ofRecord.leafCount);
  if (layout.pending.length > 0) return { kind: 'schema', changes: [...declaredChanges(layout), ...layout.missing] };
  const ofValue = new JsonColumns(layout);

  const columns = [...ofRecord.columns, ...ofValue.columns];
  const output = new TaskOutput({ columns, sortedBy: ofRecord.sortedBy, partitionSpec });
  const walked = walkRecords(task, {
    visit(partition, offset, timestampMs, record) {
      const reason = ofValue.stage(record.value);
      if (reason !== undefined) {
        output.reject(rejectOf(record, { partition, offset, timestampMs, reason }));
        return;
      }
      // Once a schema change is needed, the remaining records are only scanned for more changes.
      if (ofValue.needsChanges) return;
      const file = output.fileFor(partitionColumn === undefined ? timestampMs : ofValue.timeMsIn(partitionColumn));
      ofRecord.write(file, partition, offset, timestampMs, record);
      ofValue.write(file);
      file.endRow();
    },
    reject: (reject) => output.reject(reject),
    endBatch: (sizeBytes) => output.endBatch(sizeBytes),
  });
  return ofValue.needsChanges ? { kind: 'schema', changes: ofValue.changes } : output.finish(walked);
}

/** Writes a data file for the dead-letter table. */
function encodeRejects(schema: TableSchema, rejects: readonly Reject[]): EncodedFile {
  const columns = rejectsColumns().map(({ name, type, required }) => {
    const field = schema.fields.find((candidate) => candidate.name === name);
    if (field === undefined) throw new Error(`The dead-letter table has no column ${name}`);
    return expectColumn(field, { type: type as 'int', nullable: !required });
  });
  const [partitionId, offsetId] = columns.map(({ id }) => id);
  const writer = new ParquetWriter(columns, {
    compression: pageCompression,
    sortedBy: [partitionId!, offsetId!],
    metadata: new Map([[PARTITION_KEY, '[]']]),
  });
  const [partition, offset, timestamp, reason, ...ofRecord] = columns.map((_, index) => index);
  for (const reject of rejects) {
    writer.leaf(partition!).int(reject.partition);
    writer.leaf(offset!).long(reject.offset);
    writer.leaf(timestamp!).bigLong(BigInt(reject.timestampMs) * 1000n);
    writer.leaf(reason!).bytes(Buffer.from(reject.reason));
    for (const [index, bytes] of [reject.key, reject.value, reject.headers].entries()) {
      const leaf = writer.leaf(ofRecord[index]!);
      if (bytes === null) leaf.absent();
      else leaf.bytes(bytes);
    }
    writer.endRow();
  }
  return encodedFile(writer.finish(), []);
}
