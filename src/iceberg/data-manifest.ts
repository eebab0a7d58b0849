/** Writes a manifest and computes its entry in the manifest list. */
import type { Environment } from '../std/environment.ts';
import { yieldToEventLoop } from './attempts.ts';
import type { LoadedTable } from './catalog.ts';
import type { Long } from './exact-json.ts';
import { newUuid } from './identities.ts';
import { ADDED, DELETED, type ManifestDataFile, type ManifestEntry, ManifestWriter } from './manifest.ts';
import type { PartitionSummary } from './manifest-list.ts';
import { avroName, type PartitionSpec } from './partition-spec.ts';
import { metadataAddress, type NewManifest, smallerOf } from './snapshot-writer.ts';
import { currentSchema } from './table-metadata.ts';

/** `spec` must satisfy {@link isTimeSpec}. */
export async function writeDataManifest(
  table: LoadedTable,
  { spec, entries }: { spec: PartitionSpec; entries: Iterable<ManifestEntry> },
  environment: Pick<Environment, 'timers' | 'random'>,
): Promise<NewManifest> {
  const writer = new ManifestWriter(currentSchema(table.metadata), spec, environment.random);
  const files = [0, 0, 0];
  const rows = [0, 0, 0];
  const partitions = spec.fields.map((field) => new PartitionRange(avroName(field.name)));
  let smallest: Long | undefined;
  for (const entry of entries) {
    files[entry.status]!++;
    rows[entry.status]! += Number(entry.data_file.record_count);
    for (const partition of partitions) partition.add(entry.data_file);
    const number = entry.status === DELETED ? undefined : entry.sequence_number;
    if (number !== undefined) smallest = smallest === undefined ? number : smallerOf(smallest, number);
    if (writer.add(entry)) await yieldToEventLoop(environment);
  }
  const content = writer.finish();
  const address = metadataAddress(table, `${newUuid(environment.random)}-m0.avro`);
  await table.files.create(address, [content]);
  return {
    manifest_path: address,
    manifest_length: content.length,
    partition_spec_id: spec['spec-id'],
    content: 0,
    ...(smallest === undefined ? {} : { min_sequence_number: smallest }),
    added_files_count: files[ADDED]!,
    existing_files_count: files[0]!,
    deleted_files_count: files[DELETED]!,
    added_rows_count: rows[ADDED]!,
    existing_rows_count: rows[0]!,
    deleted_rows_count: rows[DELETED]!,
    partitions: partitions.map((partition) => partition.summary()),
  };
}

class PartitionRange {
  readonly #name: string;
  #containsNull = false;
  #min = Number.POSITIVE_INFINITY;
  #max = Number.NEGATIVE_INFINITY;

  constructor(name: string) {
    this.#name = name;
  }

  add({ partition }: ManifestDataFile): void {
    const value = partition[this.#name];
    if (value === undefined) {
      this.#containsNull = true;
    } else {
      this.#min = Math.min(this.#min, value);
      this.#max = Math.max(this.#max, value);
    }
  }

  summary(): PartitionSummary {
    if (this.#min > this.#max) return { contains_null: this.#containsNull, contains_nan: false };
    const bounds = { lower_bound: littleEndian(this.#min), upper_bound: littleEndian(this.#max) };
    return { contains_null: this.#containsNull, contains_nan: false, ...bounds };
  }
}

function littleEndian(value: number): Uint8Array {
  const bytes = new Uint8Array(4);
  new DataView(bytes.buffer).setInt32(0, value, true);
  return bytes;
}
