/** Decides which snapshots expire, and which files become unreferenced as a result. */

import type { Environment } from '../std/environment.ts';
import type { LoadedTable } from './catalog.ts';
import type { Long } from './exact-json.ts';
import { inTurns } from './in-turns.ts';
import { DELETED, readManifestPaths } from './manifest.ts';
import type { ManifestFile } from './manifest-list.ts';
import { manifestsOfSnapshot } from './snapshot-writer.ts';
import { TableError } from './table-error.ts';
import { ancestorsOf, MAIN, refIdOf, type Snapshot, type SnapshotRef, type TableMetadata } from './table-metadata.ts';

export interface Retention {
  readonly nowMs: number;
  /** Unless the table's properties or a branch say otherwise. */
  readonly ageMaxMs: number;
  /** The most snapshots to expire at once. */
  readonly countMax: number;
}

type Machine = Pick<Environment, 'timers'>;

/** Every commit rewrites the summaries, and every reader parses them. This is about 1,000 small ones. */
const HISTORY_BYTES_MAX = 512 * 1024;
/** Summaries grow with a topic's partitions, so more is kept for three hours of commits at the default interval. */
const FLOOR = { ageMs: 3 * 3_600_000, count: 1_080, bytes: 8 * 1024 * 1024 };

/** Oldest first. Heads of branches and tags never expire. `metadata` must have all snapshots. */
export function expiredSnapshots(metadata: TableMetadata, retention: Retention): Snapshot[] {
  const properties = metadata.properties ?? {};
  const ownAgeMs = numberOr(properties['history.expire.max-snapshot-age-ms'], undefined);
  const ageMs = ownAgeMs ?? retention.ageMaxMs;
  const countMin = numberOr(properties['history.expire.min-snapshots-to-keep'], 1);
  const isYoung = (snapshot: Snapshot, maxMs: number) => retention.nowMs - snapshot['timestamp-ms'] <= maxMs;

  const kept = new Set<Long>();
  const inBranches = new Set<Long>();
  const refs: Readonly<Record<string, SnapshotRef | undefined>> = { [MAIN]: undefined, ...metadata.refs };
  for (const [name, ref] of Object.entries(refs)) {
    const head = refIdOf(metadata, name);
    if (head !== undefined) kept.add(head);
    if (ref?.type === 'tag') continue;
    const chosenAgeMs = ref?.['max-snapshot-age-ms'] ?? ownAgeMs;
    let count = 0;
    let bytes = 0;
    let isKept = true;
    for (const snapshot of ancestorsOf(metadata, head)) {
      inBranches.add(snapshot['snapshot-id']);
      bytes += JSON.stringify(snapshot.summary).length;
      const isInFloor = isYoung(snapshot, FLOOR.ageMs) && count < FLOOR.count && bytes <= FLOOR.bytes;
      const fits = chosenAgeMs !== undefined || bytes <= HISTORY_BYTES_MAX || isInFloor;
      const isRecent = fits && isYoung(snapshot, chosenAgeMs ?? ageMs);
      isKept &&= isRecent || count < (ref?.['min-snapshots-to-keep'] ?? countMin);
      count++;
      if (isKept) kept.add(snapshot['snapshot-id']);
    }
  }
  return (metadata.snapshots ?? [])
    .filter((snapshot) => {
      const id = snapshot['snapshot-id'];
      return !kept.has(id) && (inBranches.has(id) || !isYoung(snapshot, ageMs));
    })
    .sort((a, b) => a['timestamp-ms'] - b['timestamp-ms'])
    .slice(0, retention.countMax);
}

function numberOr<T>(text: string | undefined, other: T): number | T {
  return text !== undefined && /^\d+$/.test(text) ? Number(text) : other;
}

/**
 * The files that only `expired` snapshots refer to. A snapshot inherits manifests from its parent, so only the direct
 * successors of expired snapshots need to be checked. Data files are found through their DELETED entries. Those added
 * outside the main branch are left to orphan file cleanup.
 */
export async function filesOfExpired(
  table: LoadedTable,
  expired: readonly Snapshot[],
  machine: Machine,
): Promise<string[]> {
  const { metadata, files } = table;
  const expiredIds = new Set(expired.map((snapshot) => snapshot['snapshot-id']));
  const retained = (metadata.snapshots ?? []).filter((snapshot) => !expiredIds.has(snapshot['snapshot-id']));
  const retainedIds = new Set<Long | undefined>(retained.map((snapshot) => snapshot['snapshot-id']));

  const successors = retained.filter((snapshot) => !retainedIds.has(snapshot['parent-snapshot-id']));
  const used = await manifestAddresses(successors, files);

  const mainIds = new Set(
    [...ancestorsOf(metadata, refIdOf(metadata, MAIN))].map((snapshot) => snapshot['snapshot-id']),
  );
  const dead = new Set<string>();
  const deleted = new Set<string>();
  let lastDeletion: Long = -1;
  /** The manifests that all deleting snapshots inherited. None of the deleted files is live in them. */
  let untouched: ReadonlySet<string> | undefined;
  for (const snapshot of expired) {
    const id = snapshot['snapshot-id'];
    dead.add(snapshot['manifest-list']);
    const manifests = (await manifestsOfSnapshot(snapshot, files)) ?? [];
    for (const manifest of manifests) {
      if (!used.has(manifest.manifest_path) && !retainedIds.has(manifest.added_snapshot_id))
        dead.add(manifest.manifest_path);
      if (manifest.added_snapshot_id !== id || manifest.deleted_files_count === 0 || !mainIds.has(id)) continue;
      for await (const path of pathsOf(manifest.manifest_path, files, 'deleted', machine)) deleted.add(path);
      // An engine may delete a file and add it again in one snapshot, so only inherited manifests count.
      const inherited = manifests.filter((each) => each.added_snapshot_id !== id).map((each) => each.manifest_path);
      untouched = new Set(inherited.filter((address) => untouched?.has(address) ?? true));
      if (snapshot['sequence-number'] > lastDeletion) lastDeletion = snapshot['sequence-number'];
    }
  }
  if (deleted.size > 0) {
    const others = retained.filter(
      (snapshot) => !mainIds.has(snapshot['snapshot-id']) || snapshot['sequence-number'] < lastDeletion,
    );
    for (const address of await manifestAddresses(others, files)) {
      if (untouched?.has(address)) continue;
      for await (const path of pathsOf(address, files, 'live', machine)) deleted.delete(path);
    }
  }
  return [...dead, ...deleted];
}

async function manifestAddresses(snapshots: readonly Snapshot[], files: LoadedTable['files']): Promise<Set<string>> {
  const addresses = new Set<string>();
  for (const snapshot of snapshots) {
    for (const manifest of await requiredManifests(snapshot, files)) addresses.add(manifest.manifest_path);
  }
  return addresses;
}

/** Rejects if the list is missing, because nothing can be deleted safely without it. */
async function requiredManifests(snapshot: Snapshot, files: LoadedTable['files']): Promise<ManifestFile[]> {
  const manifests = await manifestsOfSnapshot(snapshot, files);
  if (manifests !== undefined) return manifests;
  throw new TableError('unsupported', `${snapshot['manifest-list']} is missing, but a retained snapshot needs it`);
}

async function* pathsOf(
  address: string,
  files: LoadedTable['files'],
  which: 'live' | 'deleted',
  machine: Machine,
): AsyncGenerator<string> {
  const content = await files.read(address);
  if (content === undefined) {
    if (which === 'deleted') return;
    throw new TableError('unsupported', `${address} is missing, but a retained snapshot needs it`);
  }
  for await (const entries of inTurns(address, () => readManifestPaths(content), machine)) {
    for (const { status, data_file } of entries) {
      if ((status === DELETED) === (which === 'deleted')) yield data_file.file_path;
    }
  }
}
