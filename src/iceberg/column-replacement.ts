/**
 * Iceberg cannot widen `long` to `double`. So a new column takes the name and place of the old one, in a commit that
 * replaces every data file with a converted copy.
 */
import type { Environment } from '../std/environment.ts';
import type { LoadedTable } from './catalog.ts';
import { knownOrigins, originsProperty } from './column-origins.ts';
import { liveEntries, specOf } from './live-entries.ts';
import type { RewrittenFile } from './rewrite-files.ts';
import { manifestsOf } from './snapshot-writer.ts';
import type { TableChange } from './table-change.ts';
import { TableError } from './table-error.ts';
import { currentSchema, MAIN, nextSchemaId, refIdOf, snapshotOf, type TableMetadata } from './table-metadata.ts';
import type { TableSchema } from './table-schema.ts';

/** Columns are replaced only in tables in which this property is `true`. */
export const REPLACE_PROPERTY = 'flotilla-replace-columns';

export interface ColumnReplacement {
  /** The state whose files were converted. */
  readonly basis: TableMetadata;
  readonly schema: TableSchema;
  readonly ids: readonly (readonly [id: number, replaced: number])[];
}

export interface TableInventory {
  readonly metadata: TableMetadata;
  /** `shared` means that other engines have added delete files, branches or partitions of their own. */
  readonly files: readonly RewrittenFile[] | 'large' | 'shared';
}

export async function inventoryOf(
  table: LoadedTable,
  filesMax: number,
  machine: Pick<Environment, 'timers'>,
): Promise<TableInventory> {
  const { metadata } = table;
  // Every branch is read with the current schema.
  if (Object.entries(metadata.refs ?? {}).some(([name, { type }]) => type === 'branch' && name !== MAIN))
    return { metadata, files: 'shared' };
  const manifests = await manifestsOf(table);
  if (manifests === undefined)
    throw new TableError('unavailable', `The manifest list of ${metadata.location} is missing`);
  const files: RewrittenFile[] = [];
  for (const manifest of manifests) {
    const spec = specOf(table, manifest);
    if (spec === undefined) return { metadata, files: 'shared' };
    for await (const { data_file } of liveEntries(table, { manifest, spec }, machine)) {
      if (files.length === filesMax) return { metadata, files: 'large' };
      const { file_path: path, file_size_in_bytes, record_count } = data_file;
      files.push({ path, sizeBytes: Number(file_size_in_bytes), recordCount: Number(record_count) });
    }
  }
  return { metadata, files };
}

/** The ids of the columns whose type the export inferred, and on which nothing else in the table depends. */
export function replaceableColumns(metadata: TableMetadata): ReadonlySet<number> {
  if (metadata.properties?.[REPLACE_PROPERTY] !== 'true') return new Set();
  const ids = new Set(knownOrigins(metadata).flatMap(({ id, isInferred }) => (isInferred ? id : [])));
  for (const { id, required } of currentSchema(metadata).fields) if (required) ids.delete(id);
  for (const { fields } of [...metadata['partition-specs'], ...metadata['sort-orders']]) {
    for (const field of fields) ids.delete(field['source-id']);
  }
  return ids;
}

export function planReplacement(basis: TableMetadata, replaced: readonly number[]): ColumnReplacement {
  const newIdOf = (id: number): number => basis['last-column-id'] + 1 + replaced.indexOf(id);
  const schema = currentSchema(basis);
  const fields = schema.fields.map((field) =>
    replaced.includes(field.id) ? { ...field, id: newIdOf(field.id), type: 'double' } : field,
  );
  return {
    basis,
    schema: { ...schema, 'schema-id': nextSchemaId(basis), fields },
    ids: replaced.map((id) => [newIdOf(id), id]),
  };
}

/** A file that was added since the plan would have its values in the old column. */
export function isCurrent({ basis, schema }: ColumnReplacement, metadata: TableMetadata): boolean {
  return (
    refIdOf(metadata, MAIN) === refIdOf(basis, MAIN) &&
    metadata['current-schema-id'] === basis['current-schema-id'] &&
    metadata['last-column-id'] === basis['last-column-id'] &&
    nextSchemaId(metadata) === schema['schema-id']
  );
}

/** The table for which the commit's manifests and snapshot are written. */
export function withReplacement(table: LoadedTable, { schema }: ColumnReplacement): LoadedTable {
  const schemas = [...table.metadata.schemas, schema];
  return { ...table, metadata: { ...table.metadata, schemas, 'current-schema-id': schema['schema-id'] } };
}

export function replacementChange({ basis, schema, ids }: ColumnReplacement): TableChange {
  const origins = new Map(knownOrigins(basis).map((origin) => [origin.id, origin]));
  const added = ids.map(([id, replaces]) => {
    const { name, field } = origins.get(replaces)!;
    return { id, name, field, replaces };
  });
  return {
    requirements: [{ type: 'assert-last-assigned-field-id', 'last-assigned-field-id': basis['last-column-id'] }],
    updates: [
      { action: 'add-schema', schema, 'last-column-id': basis['last-column-id'] + ids.length },
      { action: 'set-current-schema', 'schema-id': -1 },
      { action: 'set-properties', updates: originsProperty(basis, added) },
    ],
  };
}

/** A rollback restores the files but not the schema. Returns a column that reads as null for that reason. */
export function columnEmptiedByRollback(metadata: TableMetadata): string | undefined {
  const schemaId = snapshotOf(metadata, MAIN)?.['schema-id'];
  if (schemaId === metadata['current-schema-id'] || metadata.properties?.[REPLACE_PROPERTY] !== 'true')
    return undefined;
  const inFiles = new Set(metadata.schemas.find((each) => each['schema-id'] === schemaId)?.fields.map(({ id }) => id));
  return knownOrigins(metadata).find(({ replaces }) => replaces !== undefined && inFiles.has(replaces))?.name;
}
