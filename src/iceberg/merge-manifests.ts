/** Merges manifests, because every reader opens all of them and every commit lists them again. */
import type { Environment } from '../std/environment.ts';
import type { LoadedTable } from './catalog.ts';
import { writeDataManifest } from './data-manifest.ts';
import { liveEntries, specOf } from './live-entries.ts';
import { EXISTING, type ManifestEntry } from './manifest.ts';
import type { ManifestFile } from './manifest-list.ts';
import { chooseToMerge } from './merge-choice.ts';
import type { NewManifest } from './snapshot-writer.ts';

const MANIFESTS_MAX = 100;
/** The most data files in a merged manifest, which then has about 2 MB. */
export const ENTRIES_MAX = 20_000;

export function manifestsToMerge(table: LoadedTable, manifests: readonly ManifestFile[]): ManifestFile[] {
  if (manifests.length < MANIFESTS_MAX) return [];
  const bySpec = Map.groupBy(
    manifests.filter((manifest) => specOf(table, manifest) !== undefined),
    (manifest) => manifest.partition_spec_id,
  );
  const limits = { smallMax: MANIFESTS_MAX, sumMax: ENTRIES_MAX, countMin: MANIFESTS_MAX / 2 };
  const choices = [...bySpec.values()].map((group) => chooseToMerge(group, entryCount, limits));
  return choices.find((choice) => choice.length > 0) ?? [];
}

export function entryCount(manifest: ManifestFile): number {
  return manifest.added_files_count + manifest.existing_files_count;
}

/** All `manifests` must have the same partition spec. */
export async function mergeManifests(
  table: LoadedTable,
  manifests: readonly ManifestFile[],
  machine: Pick<Environment, 'timers' | 'random'>,
): Promise<NewManifest> {
  const spec = specOf(table, manifests[0]!)!;
  const entries: ManifestEntry[] = [];
  for (const manifest of manifests) {
    for await (const entry of liveEntries(table, { manifest, spec }, machine))
      entries.push({ ...entry, status: EXISTING });
  }
  return writeDataManifest(table, { spec, entries }, machine);
}
