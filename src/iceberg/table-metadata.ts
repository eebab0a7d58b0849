/** Table metadata in Iceberg's JSON form. Fields that are not declared here are preserved. */
import type { Long } from './exact-json.ts';
import type { PartitionSpec } from './partition-spec.ts';
import type { TableSchema } from './table-schema.ts';

export interface TableMetadata {
  readonly 'format-version': number;
  readonly 'table-uuid': string;
  readonly location: string;
  readonly 'last-sequence-number': Long;
  readonly 'last-updated-ms': number;
  readonly 'last-column-id': number;
  readonly schemas: readonly TableSchema[];
  readonly 'current-schema-id': number;
  readonly 'partition-specs': readonly PartitionSpec[];
  readonly 'default-spec-id': number;
  readonly 'last-partition-id': number;
  readonly 'sort-orders': readonly SortOrder[];
  readonly 'default-sort-order-id': number;
  readonly properties?: Readonly<Record<string, string>>;
  /** −1 or absent before the first snapshot. */
  readonly 'current-snapshot-id'?: Long | null;
  readonly snapshots?: readonly Snapshot[];
  readonly 'snapshot-log'?: readonly SnapshotLogEntry[];
  readonly 'metadata-log'?: readonly MetadataLogEntry[];
  readonly refs?: Readonly<Record<string, SnapshotRef>>;
}

export interface SortOrder {
  readonly 'order-id': number;
  readonly fields: readonly { readonly 'source-id': number }[];
}

export interface Snapshot {
  readonly 'snapshot-id': Long;
  readonly 'parent-snapshot-id'?: Long;
  readonly 'sequence-number': Long;
  readonly 'timestamp-ms': number;
  readonly 'manifest-list': string;
  readonly summary: Readonly<Record<string, string>>;
  readonly 'schema-id'?: number;
}

export interface SnapshotRef {
  readonly 'snapshot-id': Long;
  readonly type: 'branch' | 'tag';
  /** Branches only. */
  readonly 'min-snapshots-to-keep'?: number;
  readonly 'max-snapshot-age-ms'?: number;
}

export interface SnapshotLogEntry {
  readonly 'snapshot-id': Long;
  readonly 'timestamp-ms': number;
}

export interface MetadataLogEntry {
  readonly 'metadata-file': string;
  readonly 'timestamp-ms': number;
}

export const MAIN = 'main';

export function currentSchema(metadata: TableMetadata): TableSchema {
  const schema = metadata.schemas.find((candidate) => candidate['schema-id'] === metadata['current-schema-id']);
  if (schema === undefined) throw new Error(`The table's metadata lacks schema ${metadata['current-schema-id']}`);
  return schema;
}

/** Most catalogs number a new schema themselves, but Nessie takes the client's id. */
export function nextSchemaId({ schemas }: TableMetadata): number {
  return Math.max(...schemas.map((schema) => schema['schema-id'])) + 1;
}

export function snapshotById(metadata: TableMetadata, id: Long | undefined): Snapshot | undefined {
  // The wanted snapshot is nearly always the last.
  return id === undefined ? undefined : metadata.snapshots?.findLast((snapshot) => snapshot['snapshot-id'] === id);
}

export function snapshotOf(metadata: TableMetadata, ref: string): Snapshot | undefined {
  return snapshotById(metadata, refIdOf(metadata, ref));
}

export function refIdOf(metadata: TableMetadata, ref: string): Long | undefined {
  const id = metadata.refs?.[ref]?.['snapshot-id'];
  if (id !== undefined || ref !== MAIN) return id;
  const current = metadata['current-snapshot-id'];
  return current === undefined || current === null || current === -1 ? undefined : current;
}

/** Yields `from` and its ancestors, up to the first expired one. */
export function* ancestorsOf(metadata: TableMetadata, from: Long | undefined): Generator<Snapshot> {
  const byId = new Map(metadata.snapshots?.map((snapshot) => [snapshot['snapshot-id'], snapshot]));
  let snapshot = from === undefined ? undefined : byId.get(from);
  while (snapshot !== undefined) {
    yield snapshot;
    const parent = snapshot['parent-snapshot-id'];
    snapshot = parent === undefined || parent === null ? undefined : byId.get(parent);
  }
}
