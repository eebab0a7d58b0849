/** {@link TableMaintenance} on a catalog. Each step is a separate commit, and is planned again after a conflict. */
import type { Environment } from '../std/environment.ts';
import { Attempts } from './attempts.ts';
import { type Catalog, type LoadedTable, type TableIdentifier, tableName } from './catalog.ts';
import type { DataFile } from './data-file.ts';
import type { Long } from './exact-json.ts';
import { ExpiredFiles, type ExpiredFilesOptions } from './expired-files.ts';
import { expiredSnapshots, filesOfExpired } from './expired-snapshots.ts';
import type { TableMaintenance } from './export-table.ts';
import { newSnapshotId } from './identities.ts';
import { descends } from './lineage.ts';
import type { ManifestFile } from './manifest-list.ts';
import { manifestsToMerge, mergeManifests } from './merge-manifests.ts';
import { newestManifests } from './newest-manifests.ts';
import {
  type FileRewrite,
  type FinishedRewrite,
  isDeletedFrom,
  PLANNED_FILES,
  planReplacements,
  planRewrites,
  type RewriteLimits,
  replaceFiles,
  replacementCounts,
  sumOf,
} from './rewrite-files.ts';
import { mainChange, manifestsOf, type NewManifest, type SnapshotContent, writeSnapshot } from './snapshot-writer.ts';
import type { Requirement, Update } from './table-change.ts';
import { TableError } from './table-error.ts';
import { MAIN, refIdOf, snapshotById } from './table-metadata.ts';
import { keepsLastAppend, positionOf, rolledBack, type WatermarkPlace, watermarkSummary } from './watermark.ts';

export interface MaintenanceOptions extends TableIdentifier, ExpiredFilesOptions {
  readonly watermark: WatermarkPlace;
  /** Snapshots expire at this age, unless the table's properties say otherwise. */
  readonly snapshotAgeMaxMs: number;
  /** Per call, including retries. */
  readonly timeoutMs: number;
}

type Machine = Pick<Environment, 'clock' | 'timers' | 'random'>;

/** Plans a commit. Undefined if there is nothing left to do. */
type Plan = (
  table: LoadedTable,
  manifests: ManifestFile[],
  id: Long,
) => Promise<Omit<SnapshotContent, 'id' | 'operation' | 'before'> | undefined>;

/** How many snapshots of a backlog expire at once, besides those that make up for recent commits. */
const BACKLOG_MAX = 500;

export class CatalogMaintenance implements TableMaintenance {
  readonly #catalog: Catalog;
  readonly #options: MaintenanceOptions;
  readonly #machine: Machine;
  readonly #expiredFiles: ExpiredFiles;

  constructor(catalog: Catalog, options: MaintenanceOptions, machine: Machine) {
    this.#catalog = catalog;
    this.#options = options;
    this.#machine = machine;
    this.#expiredFiles = new ExpiredFiles(options, machine);
  }

  async maintain(): Promise<void> {
    let table = await this.#load('all');
    if (manifestsToMerge(table, (await manifestsOf(table)) ?? []).length > 0) {
      await this.#mergeManifests();
      table = await this.#load('all');
    }
    if (await this.#expiredFiles.remove(table)) await this.#expire(table);
    await this.#catalog.removeOldVersions?.(this.#options);
  }

  async planRewrites(limits: RewriteLimits): Promise<readonly FileRewrite[]> {
    const table = await this.#load('refs');
    return planRewrites(table, { manifests: (await manifestsOf(table)) ?? [], limits }, this.#machine);
  }

  async rewrite(finished: readonly FinishedRewrite[]): Promise<'replaced' | 'outdated'> {
    for (const { rewrite, file } of finished) {
      const records = sumOf(rewrite.files, 'recordCount');
      if (records === file.recordCount) continue;
      throw new RangeError(`${file.path} has ${file.recordCount} rows, and the files that it replaces have ${records}`);
    }
    const counts = replacementCounts(
      finished.flatMap(({ rewrite }) => rewrite.files),
      finished.map(({ file }) => file),
    );
    const isReplaced = await this.#replace(async (table, manifests, id) => {
      if (finished.some(({ rewrite }) => isDeletedFrom(rewrite, manifests))) return undefined;
      const replacements = finished.map(({ rewrite, file }) => ({ rewrite, files: [file] }));
      // Without a limit, a file that another writer has replaced would be searched for in the whole table.
      const newest = newestManifests(manifests, 2 * PLANNED_FILES);
      const changed = await replaceFiles(table, { manifests: newest, finished: replacements, id }, this.#machine);
      return changed && { ...changed, ...counts, kept: [...changed.kept, ...manifests.slice(newest.length)] };
    });
    return isReplaced ? 'replaced' : 'outdated';
  }

  async replaceRows(path: string, by: readonly DataFile[], moved?: number): Promise<'replaced' | 'outdated'> {
    const isReplaced = await this.#replace(
      async (table, manifests, id) => {
        const paths = new Set([path]);
        const rewrite = (await planReplacements(table, { manifests, paths }, this.#machine)).get(path);
        if (rewrite === undefined) return undefined;
        const changed = await replaceFiles(table, { manifests, finished: [{ rewrite, files: by }], id }, this.#machine);
        const counts = replacementCounts(rewrite.files, by);
        const removed = moved === undefined ? 0 : -counts.growth.records - moved;
        return changed && { ...changed, ...counts, removed };
      },
      by.length === 0 ? 'delete' : 'overwrite',
    );
    return isReplaced ? 'replaced' : 'outdated';
  }

  async #mergeManifests(): Promise<void> {
    let chosen: Set<string> | undefined;
    let merged: NewManifest | undefined;
    await this.#replace(async (table, manifests) => {
      const old = chosen
        ? manifests.filter(({ manifest_path }) => chosen!.has(manifest_path))
        : manifestsToMerge(table, manifests);
      if (old.length === 0 || (chosen !== undefined && old.length < chosen.size)) return undefined;
      chosen = new Set(old.map(({ manifest_path }) => manifest_path));
      merged ??= await mergeManifests(table, old, this.#machine);
      const kept = manifests.filter(({ manifest_path }) => !chosen!.has(manifest_path));
      const summary = {
        'manifests-created': '1',
        'manifests-kept': String(kept.length),
        'manifests-replaced': String(old.length),
        'entries-processed': String(merged.existing_files_count),
      };
      return { added: [merged], kept, growth: { records: 0, dataFiles: 0, filesSize: 0 }, summary };
    });
  }

  /** Returns false if `plan` has nothing to do and certainly nothing was committed. */
  async #replace(plan: Plan, operation: SnapshotContent['operation'] = 'replace'): Promise<boolean> {
    const attempts = new Attempts(this.#machine, this.#options.timeoutMs);
    /** The parent of each snapshot that was tried. */
    const attempted = new Map<Long, Long | undefined>();
    let isUncertain = false;
    do {
      const table = await this.#load(attempted.size > 0 ? 'all' : 'refs');
      if ([...attempted.keys()].some((id) => snapshotById(table.metadata, id) !== undefined)) return true;
      const manifests = await manifestsOf(table);
      if (manifests === undefined) continue;
      const id = newSnapshotId(this.#machine.random);
      const content = await plan(table, manifests, id);
      const main = refIdOf(table.metadata, MAIN);
      // An attempt may be in a snapshot that is no longer shown, even after a conflict, if a proxy sent it twice.
      const hasGap = [...attempted.values()].some((parent) => descends(table.metadata, main, parent) !== 'yes');
      if (content === undefined && (isUncertain || hasGap)) {
        throw new TableError('unavailable', `The outcome of a commit to table ${tableName(this.#options)} is unknown`);
      }
      if (content === undefined) return false;
      const place = this.#options.watermark;
      const watermark = watermarkSummary(positionOf(table.metadata, place).watermark ?? new Map(), place);
      const summary = { ...content.summary, ...watermark };
      const changed = { ...content, summary, id, operation, before: manifests };
      const snapshot = await writeSnapshot(table, changed, this.#machine);
      attempted.set(id, main);
      const outcome = await this.#catalog.commit(table, mainChange(table, snapshot), attempts.noteFailure);
      if (typeof outcome === 'object') return true;
      isUncertain ||= outcome === 'unknown';
    } while (await attempts.next());
    throw attempts.timeoutOf(`Maintenance of table ${tableName(this.#options)}`);
  }

  async #expire(table: LoadedTable): Promise<void> {
    const attempts = new Attempts(this.#machine, this.#options.timeoutMs);
    for (;;) {
      const { metadata } = table;
      const { snapshotAgeMaxMs: ageMaxMs, graceMs } = this.#options;
      const nowMs = this.#machine.clock.wallMs();
      // Expiries are a little more than one grace period apart, so a fixed count would fall behind frequent commits.
      const recent = (metadata.snapshots ?? []).filter((snapshot) => nowMs - snapshot['timestamp-ms'] < 2 * graceMs);
      const expired = expiredSnapshots(metadata, { nowMs, ageMaxMs, countMax: BACKLOG_MAX + recent.length });
      if (expired.length === 0) return;
      const listUpdate = await this.#expiredFiles.write(table, await filesOfExpired(table, expired, this.#machine));
      // A branch or tag that has moved meanwhile may need these snapshots.
      const requirements: Requirement[] = Object.entries(metadata.refs ?? {}).map(([ref, { 'snapshot-id': id }]) => {
        return { type: 'assert-ref-snapshot-id', ref, 'snapshot-id': id };
      });
      const updates: Update[] = [
        { action: 'remove-snapshots', 'snapshot-ids': expired.map((snapshot) => snapshot['snapshot-id']) },
        listUpdate,
      ];
      const uuid = { type: 'assert-table-uuid', uuid: metadata['table-uuid'] } as const;
      const outcome = await this.#catalog.commit(table, { requirements: [uuid, ...requirements], updates });
      if (outcome !== 'conflict' || !(await attempts.next())) return;
      table = await this.#load('all');
    }
  }

  /** Rejects after a rollback: a merge would claim the watermark of the undone rows, and expiry would hide it. */
  async #load(snapshots: 'all' | 'refs'): Promise<LoadedTable> {
    const name = tableName(this.#options);
    const table = await this.#catalog.load(this.#options, snapshots);
    if (table === undefined) throw new TableError('gone', `Table ${name} no longer exists`);
    const isKept = keepsLastAppend(table.metadata, this.#options.watermark);
    if (isKept === 'no') throw rolledBack(name, table.metadata, this.#options.watermark);
    return isKept === 'unknown' && snapshots === 'refs' ? this.#load('all') : table;
  }
}
