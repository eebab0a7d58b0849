/** Reads manifest entries block by block, and fills in inherited snapshot ids and sequence numbers. */
import type { Environment } from '../std/environment.ts';
import { yieldToEventLoop } from './attempts.ts';
import type { LoadedTable } from './catalog.ts';
import { ADDED, DELETED, type ManifestEntry, readManifest } from './manifest.ts';
import type { ManifestFile } from './manifest-list.ts';
import { isTimeSpec, type PartitionSpec } from './partition-spec.ts';
import { decodeFile } from './snapshot-writer.ts';
import { TableError } from './table-error.ts';

/** The manifest's partition spec, or undefined unless it is a data manifest that this code can rewrite. */
export function specOf({ metadata }: LoadedTable, manifest: ManifestFile): PartitionSpec | undefined {
  if (manifest.content !== 0 || manifest.key_metadata !== undefined) return undefined;
  return metadata['partition-specs'].find((spec) => spec['spec-id'] === manifest.partition_spec_id && isTimeSpec(spec));
}

export async function* liveEntries(
  table: LoadedTable,
  { manifest, spec }: { manifest: ManifestFile; spec: PartitionSpec },
  machine: Pick<Environment, 'timers'>,
): AsyncGenerator<ManifestEntry> {
  const address = manifest.manifest_path;
  const content = await table.files.read(address);
  if (content === undefined) throw new TableError('unavailable', `${address} was deleted while in use`);
  const blocks = decodeFile(address, () => readManifest(content, spec));
  for (;;) {
    const block = decodeFile(address, () => blocks.next());
    if (block.done) return;
    for (const entry of block.value) if (entry.status !== DELETED) yield inherit(entry, manifest);
    await yieldToEventLoop(machine);
  }
}

function inherit(entry: ManifestEntry, manifest: ManifestFile): ManifestEntry {
  if (entry.status !== ADDED) return entry;
  return {
    ...entry,
    snapshot_id: entry.snapshot_id ?? manifest.added_snapshot_id,
    sequence_number: entry.sequence_number ?? manifest.sequence_number,
    file_sequence_number: entry.file_sequence_number ?? manifest.sequence_number,
  };
}
