/** A manifest list has the manifests of one snapshot. Field names follow the file format. */
import type { Random } from '../std/environment.ts';
import { AvroFileWriter, openAvroFile } from './avro-file.ts';
import { list, optional, record, required } from './avro-schema.ts';
import type { Long } from './exact-json.ts';

export interface ManifestFile {
  readonly manifest_path: string;
  readonly manifest_length: Long;
  readonly partition_spec_id: number;
  /** 0: data; 1: deletes. */
  readonly content: number;
  readonly sequence_number: Long;
  readonly min_sequence_number: Long;
  readonly added_snapshot_id: Long;
  readonly added_files_count: number;
  readonly existing_files_count: number;
  readonly deleted_files_count: number;
  readonly added_rows_count: Long;
  readonly existing_rows_count: Long;
  readonly deleted_rows_count: Long;
  /** One for each field of the partition spec. */
  readonly partitions?: readonly PartitionSummary[];
  readonly key_metadata?: Uint8Array;
}

export interface PartitionSummary {
  readonly contains_null: boolean;
  readonly contains_nan?: boolean;
  readonly lower_bound?: Uint8Array;
  readonly upper_bound?: Uint8Array;
}

const SCHEMA = record('manifest_file', [
  required(500, 'manifest_path', 'string'),
  required(501, 'manifest_length', 'long'),
  required(502, 'partition_spec_id', 'int'),
  required(517, 'content', 'int'),
  required(515, 'sequence_number', 'long'),
  required(516, 'min_sequence_number', 'long'),
  required(503, 'added_snapshot_id', 'long'),
  required(504, 'added_files_count', 'int'),
  required(505, 'existing_files_count', 'int'),
  required(506, 'deleted_files_count', 'int'),
  required(512, 'added_rows_count', 'long'),
  required(513, 'existing_rows_count', 'long'),
  required(514, 'deleted_rows_count', 'long'),
  optional(
    507,
    'partitions',
    list(
      508,
      record('r508', [
        required(509, 'contains_null', 'boolean'),
        optional(518, 'contains_nan', 'boolean'),
        optional(510, 'lower_bound', 'bytes'),
        optional(511, 'upper_bound', 'bytes'),
      ]),
    ),
  ),
  optional(519, 'key_metadata', 'bytes'),
]);

export interface ManifestListOwner {
  readonly snapshotId: Long;
  readonly parentId: Long | undefined;
  readonly sequenceNumber: Long;
}

export function writeManifestList(
  files: readonly ManifestFile[],
  owner: ManifestListOwner,
  random: Random,
): Uint8Array {
  const metadata = {
    'snapshot-id': String(owner.snapshotId),
    'parent-snapshot-id': String(owner.parentId ?? null),
    'sequence-number': String(owner.sequenceNumber),
    'format-version': '2',
  };
  const writer = new AvroFileWriter(SCHEMA, metadata, random);
  for (const file of files) writer.add(file);
  return writer.finish();
}

/** Fields that older writers omit default to 0. */
export function readManifestList(bytes: Uint8Array): ManifestFile[] {
  const files = [...openAvroFile(bytes).blocks(SCHEMA)].flat() as Record<string, unknown>[];
  for (const file of files) for (const name of OMITTED) file[name] ??= 0;
  return files as unknown as ManifestFile[];
}

const OMITTED = [
  'content',
  'sequence_number',
  'min_sequence_number',
  'added_files_count',
  'existing_files_count',
  'deleted_files_count',
  'added_rows_count',
  'existing_rows_count',
  'deleted_rows_count',
];
