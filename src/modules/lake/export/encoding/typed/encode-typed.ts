/** Schema mode: a row has the record's own columns, and the fields of its value with the types of their schema. */
import { type Column, isNested, leavesOf, type ValueColumn } from '../../../../../parquet/columns.ts';
import type { SchemaKey } from '../../../../../schemas/record-framing.ts';
import type { StructShape } from '../../../../../schemas/row-shape.ts';
import type { EncodeResult, EncodeTask } from '../../encoder.ts';
import { REST, SCHEMA_ID, TOMBSTONE } from '../json-layout.ts';
import { RecordColumns } from '../record-columns.ts';
import { columnOf, unsupported } from '../table-columns.ts';
import { TaskOutput, TaskTooLarge } from '../task-output.ts';
import { rejectOf, walkRecords } from '../walk-records.ts';
import { joinedRest, KEY_FIELDS, keyRow } from './key-rows.ts';
import { partitionTimeMs } from './partition-time.ts';
import { RecordReader } from './record-reader.ts';
import type { TypedRow } from './schema-decoder.ts';
import { type ShapeWriter, shapeWriter } from './shape-writer.ts';
import { TypedLayout } from './typed-layout.ts';

/** Counting nested fields. Each costs memory in every file, here and in every reader. */
const COLUMNS_MAX = 10_000;
/** In Connect's JSON, each record can bring another schema. */
const SHAPES_MAX = 1_000;

type BoundWriter = (ShapeWriter & { readonly columns: readonly Column[] }) | 'pending' | 'tooWide';

export function encodeTyped(task: EncodeTask): EncodeResult {
  const ofRecord = new RecordColumns(task.schema, 'schema');
  if (ofRecord.columns.length === 0) throw unsupported('The table has none of the _kafka_* columns');
  const columns = valueColumnsOf(task, ofRecord.columns);
  const leafOf = (column: Column | undefined): number =>
    column === undefined ? -1 : ofRecord.leafCount + leavesOf(columns.slice(0, columns.indexOf(column))).length;
  const [rest, tombstone, schemaId] = [REST, TOMBSTONE, SCHEMA_ID].map((own) =>
    leafOf(columns.find(({ name, type }) => name === own.name && type === own.type)),
  ) as [number, number, number];
  const timeColumn = columns.find(({ name }) => name === task.partitionColumn) as ValueColumn | undefined;

  const missing = new Set<SchemaKey>();
  const values = new RecordReader(task, 'value', missing);
  const keys = task.decodesKeys ? new RecordReader(task, 'key', missing) : undefined;
  const layout = new TypedLayout(task);
  const writers = new Map<StructShape, BoundWriter>();
  let isPending = false;

  function writerFor({ shape, schemaId: id = 0 }: TypedRow): BoundWriter {
    const isFull = Math.max(layout.plan?.lastColumnId ?? 0, task.origins?.lastColumnId ?? 0) > COLUMNS_MAX;
    const used = isFull ? new TypedLayout(task) : layout;
    const binding = used.bind(shape, id);
    // The plan comes first: it may give this shape its columns too.
    if (isFull && used.plan !== undefined && layout.plan === undefined) {
      if (used.plan.lastColumnId > task.origins!.lastColumnId!) return 'tooWide';
      layout.bind(shape, id);
    }
    isPending ||= layout.plan !== undefined;
    if (isPending) return 'pending';
    const target = { columns, firstLeaf: ofRecord.leafCount, timeColumn, declared: task.declared?.[0] };
    return { ...shapeWriter(binding, target), columns: columns.filter((column) => binding.positions.has(column.id)) };
  }

  function writerOf(row: TypedRow | null): BoundWriter | undefined {
    if (row === null) return undefined;
    if (!writers.has(row.shape) && writers.set(row.shape, writerFor(row)).size > SHAPES_MAX) throw new TaskTooLarge();
    return writers.get(row.shape);
  }

  const { partitionSpec, partitionColumn } = task;
  const output = new TaskOutput({
    columns: [...ofRecord.columns, ...columns],
    sortedBy: ofRecord.sortedBy,
    partitionSpec,
  });
  const walked = walkRecords(task, {
    visit(partition, offset, timestampMs, record) {
      const { value } = record;
      const reject = (reason: string): void =>
        output.reject(rejectOf(record, { partition, offset, timestampMs, reason }));
      const row = value === null ? null : values.read(record, value);
      if (typeof row === 'string') return reject(row);
      const decodedKey = keys === undefined || record.key === null ? null : keys.read(record, record.key);
      if (typeof decodedKey === 'string') return reject(decodedKey);
      if (row === undefined || decodedKey === undefined) return;
      const key = decodedKey && keyRow(decodedKey);
      const restText = joinedRest(key?.rest, row?.rest);
      if (restText !== undefined && rest === -1)
        return reject(`A value fits no column, and the table has no ${REST.name}`);
      const keyWriter = writerOf(key);
      const writer = writerOf(row);
      if (writer === 'tooWide' || keyWriter === 'tooWide')
        return reject(`The schema needs new columns, and the table has more than ${COLUMNS_MAX}`);
      // Once the task must be repeated, the remaining records only add to what it waits for.
      if (writer === 'pending' || keyWriter === 'pending' || isPending || missing.size > 0) return;
      if (keyWriter !== undefined && writer?.columns.includes(keyWriter.columns[0]!))
        return reject(`A field of the value needs the column ${KEY_FIELDS}: set iceberg.key.decode=false`);
      const time = writer?.timeOf(row!.fields);
      const file = output.fileFor(
        partitionColumn === undefined ? timestampMs : time === undefined ? null : partitionTimeMs(timeColumn!, time),
      );
      ofRecord.write(file, partition, offset, timestampMs, record);
      keyWriter?.write(file, key!.fields, undefined);
      writer?.write(file, row!.fields, time);
      if (tombstone !== -1) file.leaf(tombstone).boolean(row === null);
      if (schemaId !== -1 && row?.schemaId !== undefined) file.leaf(schemaId).int(row.schemaId);
      if (restText !== undefined) file.leaf(rest).text(restText);
      file.endRow();
    },
    reject: (reject) => output.reject(reject),
    endBatch: (sizeBytes) => output.endBatch(sizeBytes),
  });
  if (missing.size > 0) return { kind: 'missing', schemas: [...missing] };
  const { plan } = layout;
  return plan === undefined ? output.finish(walked) : { kind: 'columns', plan };
}

function valueColumnsOf({ schema }: EncodeTask, ofRecord: readonly Column[]): Column[] {
  const columns = schema.fields
    .filter(({ id }) => !ofRecord.some((column) => column.id === id))
    .flatMap((field) => columnOf(field) ?? []);
  const check = (column: Column, path: string, isKey: boolean): void => {
    if (column.required && !isKey)
      throw unsupported(`Column ${path} is required, but not every record has it: make it optional`);
    if (!isNested(column)) return;
    for (const [at, child] of column.children.entries())
      check(child, `${path}.${child.name}`, column.type === 'map' && at === 0);
  };
  for (const column of columns) check(column, column.name, false);
  return columns;
}
