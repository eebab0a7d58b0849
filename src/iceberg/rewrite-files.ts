/** Chooses small data files to merge, and writes the manifests that replace them. */
import type { Environment } from '../std/environment.ts';
import type { LoadedTable } from './catalog.ts';
import type { DataFile } from './data-file.ts';
import { writeDataManifest } from './data-manifest.ts';
import type { Long } from './exact-json.ts';
import { limitMetrics } from './limit-metrics.ts';
import { liveEntries, specOf } from './live-entries.ts';
import { ADDED, DELETED, EXISTING, type ManifestEntry, toManifestDataFile } from './manifest.ts';
import type { ManifestFile } from './manifest-list.ts';
import { chooseToMerge, type MergeLimits } from './merge-choice.ts';
import { ENTRIES_MAX, entryCount } from './merge-manifests.ts';
import { newestManifests } from './newest-manifests.ts';
import { avroName, type PartitionSpec } from './partition-spec.ts';
import type { NewManifest, SnapshotContent } from './snapshot-writer.ts';
import { MAIN, snapshotOf } from './table-metadata.ts';

/** Files of one partition to merge. */
export interface FileRewrite {
  /** The table's sequence number at the time of planning. */
  readonly sequenceNumber: Long;
  readonly specId: number;
  readonly partition: DataFile['partition'];
  readonly files: readonly RewrittenFile[];
}

export interface RewrittenFile {
  readonly path: string;
  readonly sizeBytes: number;
  readonly recordCount: number;
}

export interface RewriteLimits {
  readonly targetBytes: number;
  readonly filesMin: number;
  /** Whether the merge can read this file. Other engines write to the table too. */
  readonly isReadable: (path: string) => boolean;
}

export interface FinishedRewrite {
  readonly rewrite: FileRewrite;
  readonly file: DataFile;
}

export interface Replacement {
  readonly rewrite: FileRewrite;
  /** The new files. */
  readonly files: readonly DataFile[];
}

/** Files up to this share of the target size always qualify for a merge. */
const SMALL_SHARE = 1 / 64;
/** For each partition in a plan. It keeps up with an hour of small files at the default commit interval. */
const MERGES_MAX = 8;
/** A plan considers only this many of the newest files. As merges reduce their number, it reaches older ones. */
export const PLANNED_FILES = 100_000;

/**
 * Delete files apply to data files with the same or a lower sequence number. The merge does not apply deletes, so it
 * takes only newer files and leaves the rest to other engines.
 */
export async function planRewrites(
  table: LoadedTable,
  { manifests, limits }: { manifests: readonly ManifestFile[]; limits: RewriteLimits },
  machine: Pick<Environment, 'timers'>,
): Promise<FileRewrite[]> {
  const lastDeletes = numberOfDeletes(manifests);
  const partitions = new Map<string, { specId: number; partition: DataFile['partition']; files: RewrittenFile[] }>();
  for (const manifest of newestManifests(manifests, PLANNED_FILES)) {
    const spec = specOf(table, manifest);
    if (spec === undefined) continue;
    for await (const { data_file: file, sequence_number } of liveEntries(table, { manifest, spec }, machine)) {
      const sizeBytes = Number(file.file_size_in_bytes);
      if (lastDeletes >= sequence_number!) continue;
      if (sizeBytes >= limits.targetBytes / 2 || !limits.isReadable(file.file_path)) continue;
      const partition = spec.fields.map(({ name }) => file.partition[avroName(name)] ?? null);
      const key = JSON.stringify([spec['spec-id'], partition]);
      const group = partitions.get(key) ?? { specId: spec['spec-id'], partition, files: [] };
      partitions.set(key, group);
      group.files.push({ path: file.file_path, sizeBytes, recordCount: Number(file.record_count) });
    }
  }
  const sequenceNumber = snapshotOf(table.metadata, MAIN)?.['sequence-number'] ?? 0;
  const choice = { smallMax: limits.targetBytes * SMALL_SHARE, sumMax: limits.targetBytes, countMin: limits.filesMin };
  return [...partitions.values()].flatMap(({ files, ...place }) =>
    chooseMerges(files, choice).map((chosen) => ({ sequenceNumber, ...place, files: chosen })),
  );
}

function chooseMerges(files: readonly RewrittenFile[], limits: MergeLimits): RewrittenFile[][] {
  const merges: RewrittenFile[][] = [];
  for (let left = files; merges.length < MERGES_MAX;) {
    const chosen = new Set(chooseToMerge(left, ({ sizeBytes }) => sizeBytes, limits));
    if (chosen.size === 0) break;
    merges.push([...chosen]);
    left = left.filter((file) => !chosen.has(file));
  }
  return merges;
}

/** Whether delete files were added since planning. The merged file would bring their rows back. */
export function isDeletedFrom(
  { sequenceNumber }: Pick<FileRewrite, 'sequenceNumber'>,
  manifests: readonly ManifestFile[],
): boolean {
  return numberOfDeletes(manifests) > sequenceNumber;
}

/** The highest sequence number of a delete manifest, or −1. */
function numberOfDeletes(manifests: readonly ManifestFile[]): Long {
  return manifests.reduce<Long>(
    (newest, { content, sequence_number }) => (content !== 0 && sequence_number > newest ? sequence_number : newest),
    -1,
  );
}

/** Plans the replacement of each file, by path. Omits files that are not in the table or cannot be rewritten. */
export async function planReplacements(
  table: LoadedTable,
  { manifests, paths }: { manifests: readonly ManifestFile[]; paths: ReadonlySet<string> },
  machine: Pick<Environment, 'timers'>,
): Promise<ReadonlyMap<string, FileRewrite>> {
  const found = new Map<string, FileRewrite>();
  for (const manifest of manifests) {
    const spec = specOf(table, manifest);
    if (spec === undefined) continue;
    for await (const { data_file, sequence_number } of liveEntries(table, { manifest, spec }, machine)) {
      const path = data_file.file_path;
      if (!paths.has(path)) continue;
      const file = {
        path,
        sizeBytes: Number(data_file.file_size_in_bytes),
        recordCount: Number(data_file.record_count),
      };
      const partition = spec.fields.map(({ name }) => data_file.partition[avroName(name)] ?? null);
      found.set(path, { sequenceNumber: sequence_number!, specId: spec['spec-id'], partition, files: [file] });
      if (found.size === paths.size) return found;
    }
  }
  return found;
}

export function replacementCounts(
  before: readonly RewrittenFile[],
  after: readonly RewrittenFile[],
): Pick<SnapshotContent, 'growth' | 'summary'> {
  const records = [before, after].map((files) => sumOf(files, 'recordCount'));
  const bytes = [before, after].map((files) => sumOf(files, 'sizeBytes'));
  return {
    growth: {
      records: records[1]! - records[0]!,
      dataFiles: after.length - before.length,
      filesSize: bytes[1]! - bytes[0]!,
    },
    summary: {
      'added-data-files': String(after.length),
      'deleted-data-files': String(before.length),
      'added-records': String(records[1]),
      'deleted-records': String(records[0]),
      'added-files-size': String(bytes[1]),
      'removed-files-size': String(bytes[0]),
    },
  };
}

export function sumOf(files: readonly RewrittenFile[], field: 'recordCount' | 'sizeBytes'): number {
  return files.reduce((sum, file) => sum + file[field], 0);
}

/** Writes the manifests in which the new files replace the old ones. Undefined if an old file has left the table. */
export async function replaceFiles(
  table: LoadedTable,
  { manifests, finished, id }: { manifests: readonly ManifestFile[]; finished: readonly Replacement[]; id: Long },
  machine: Pick<Environment, 'timers' | 'random'>,
): Promise<{ added: NewManifest[]; kept: ManifestFile[] } | undefined> {
  const missing = new Set(finished.flatMap(({ rewrite }) => rewrite.files.map(({ path }) => path)));
  const added: NewManifest[] = [];
  const kept: ManifestFile[] = [];
  const changed = new Map<PartitionSpec, ManifestEntry[]>();
  const write = async (spec: PartitionSpec, entries: readonly ManifestEntry[]) => {
    added.push(await writeDataManifest(table, { spec, entries }, machine));
    changed.delete(spec);
  };
  for (const manifest of manifests) {
    const spec = missing.size === 0 ? undefined : specOf(table, manifest);
    const entries: ManifestEntry[] = [];
    let isChanged = false;
    if (spec !== undefined) {
      for await (const entry of liveEntries(table, { manifest, spec }, machine)) {
        const isReplaced = missing.delete(entry.data_file.file_path);
        isChanged ||= isReplaced;
        entries.push(isReplaced ? { ...entry, status: DELETED, snapshot_id: id } : { ...entry, status: EXISTING });
      }
    }
    if (!isChanged) {
      kept.push(manifest);
      continue;
    }
    // A full manifest takes no further entries. Otherwise it would absorb the newer manifests at each merge.
    const waiting = changed.get(spec!);
    if (waiting !== undefined && waiting.length + entryCount(manifest) > ENTRIES_MAX) await write(spec!, waiting);
    const all = [...(changed.get(spec!) ?? []), ...entries];
    changed.set(spec!, all);
    if (all.length >= ENTRIES_MAX) await write(spec!, all);
  }
  for (const [spec, entries] of [...changed]) await write(spec, entries);
  if (missing.size > 0) return undefined;
  const hasFiles = finished.filter(({ files }) => files.length > 0);
  for (const [specId, group] of Map.groupBy(hasFiles, ({ rewrite }) => rewrite.specId)) {
    const spec: PartitionSpec = table.metadata['partition-specs'].find((each) => each['spec-id'] === specId)!;
    const entries = group.flatMap(({ rewrite, files }) =>
      files.map((file) => ({
        status: ADDED,
        sequence_number: rewrite.sequenceNumber,
        data_file: toManifestDataFile(limitMetrics(file, table.metadata), spec),
      })),
    );
    added.push(await writeDataManifest(table, { spec, entries }, machine));
  }
  return { added, kept };
}
