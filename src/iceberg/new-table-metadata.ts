import type { NewTable } from './catalog.ts';
import { FIRST_PARTITION_FIELD_ID } from './partition-spec.ts';
import type { TableMetadata } from './table-metadata.ts';
import { highestId } from './table-schema.ts';

export function newTableMetadata(
  { schema, partitionFields, properties }: NewTable,
  { uuid, location, nowMs }: { uuid: string; location: string; nowMs: number },
): TableMetadata {
  return {
    'format-version': 2,
    'table-uuid': uuid,
    location,
    'last-sequence-number': 0,
    'last-updated-ms': nowMs,
    'last-column-id': highestId(schema),
    'current-schema-id': 0,
    schemas: [{ ...schema, 'schema-id': 0 }],
    'default-spec-id': 0,
    'partition-specs': [{ 'spec-id': 0, fields: partitionFields }],
    'last-partition-id': Math.max(FIRST_PARTITION_FIELD_ID - 1, ...partitionFields.map((field) => field['field-id'])),
    'default-sort-order-id': 0,
    'sort-orders': [{ 'order-id': 0, fields: [] }],
    properties,
    'current-snapshot-id': -1,
    refs: {},
    snapshots: [],
    'snapshot-log': [],
    'metadata-log': [],
  };
}
