/** {@link TableMaintenance} on a catalog. Each step is a separate commit, and is planned again after a conflict. */
import type { Environment } from '../std/environment.ts';
import { Attempts } from './attempts.ts';
import { type Catalog, type LoadedTable, type TableIdentifier, tableName } from './catalog.ts';
import type { DataFile } from './data-file.ts';
import type { Long } from './exact-json.ts';
import { expiredSnapshots, filesOfExpired } from './expired-snapshots.ts';
import type { TableMaintenance } from './export-table.ts';
import { newSnapshotId, newUuid } from './identities.ts';
import type { ManifestFile } from './manifest-list.ts';
import { manifestsToMerge, mergeManifests } from './merge-manifests.ts';
import {
  type FileRewrite,
  type FinishedRewrite,
  isDeletedFrom,
  planReplacements,
  planRewrites,
  type RewriteLimits,
  replaceFiles,
  replacementCounts,
  sumOf,
} from './rewrite-files.ts';
import {
  mainChange,
  manifestsOf,
  metadataAddress,
  type NewManifest,
  type SnapshotContent,
  writeSnapshot,
} from './snapshot-writer.ts';
import type { Requirement, Update } from './table-change.ts';
import { TableError } from './table-error.ts';
import { snapshotById } from './table-metadata.ts';
import { positionOf, type WatermarkPlace, watermarkSummary } from './watermark.ts';

export interface MaintenanceOptions extends TableIdentifier {
  readonly watermark: WatermarkPlace;
  /** Snapshots expire at this age, unless the table's properties say otherwise. */
  readonly snapshotAgeMaxMs: number;
  /** How long files outlive their expired snapshot, for queries that are still reading it. */
  readonly graceMs: number;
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

/** About 1,000 snapshots. Every commit rewrites all of them, and every reader parses them. */
const HISTORY_BYTES_MAX = 512 * 1024;
const EXPIRED_MAX = 500;
/** The table property with the address of the latest {@link ExpiredFiles}. */
const EXPIRED_FILES = 'flotilla-expired-files';

/** A stored list of files to delete. The expiring commit refers to it, so any broker can delete them later. */
interface ExpiredFiles {
  readonly expiredMs: number;
  readonly files: readonly string[];
}

export class CatalogMaintenance implements TableMaintenance {
  readonly #catalog: Catalog;
  readonly #options: MaintenanceOptions;
  readonly #machine: Machine;
  /** The address of the last {@link ExpiredFiles} that was processed. */
  #deleted: string | undefined;

  constructor(catalog: Catalog, options: MaintenanceOptions, machine: Machine) {
    this.#catalog = catalog;
    this.#options = options;
    this.#machine = machine;
  }

  async maintain(): Promise<void> {
    let table = await this.#load('all');
    if (manifestsToMerge(table, (await manifestsOf(table)) ?? []).length > 0) {
      await this.#mergeManifests();
      table = await this.#load('all');
    }
    if (await this.#deleteExpired(table)) await this.#expire(table);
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
      const changed = await replaceFiles(table, { manifests, finished: replacements, id }, this.#machine);
      return changed && { ...changed, ...counts };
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
    const attempted = new Set<Long>();
    let isUncertain = false;
    do {
      const table = await this.#load(attempted.size > 0 ? 'all' : 'refs');
      if ([...attempted].some((id) => snapshotById(table.metadata, id) !== undefined)) return true;
      const manifests = await manifestsOf(table);
      if (manifests === undefined) continue;
      const id = newSnapshotId(this.#machine.random);
      const content = await plan(table, manifests, id);
      // An attempt may have committed a snapshot that has expired since, so its files must be kept.
      if (content === undefined && isUncertain) {
        throw new TableError('unavailable', `The outcome of a commit to table ${tableName(this.#options)} is unknown`);
      }
      if (content === undefined) return false;
      const place = this.#options.watermark;
      const watermark = watermarkSummary(positionOf(table.metadata, place).watermark ?? new Map(), place);
      const summary = { ...content.summary, ...watermark };
      const changed = { ...content, summary, id, operation, before: manifests };
      const snapshot = await writeSnapshot(table, changed, this.#machine);
      attempted.add(id);
      const outcome = await this.#catalog.commit(table, mainChange(table, snapshot));
      if (typeof outcome === 'object') return true;
      isUncertain ||= outcome === 'unknown';
    } while (await attempts.next());
    throw this.#tooLate();
  }

  /** Returns false while the files of the last expiry are in their grace period. */
  async #deleteExpired({ metadata, files }: LoadedTable): Promise<boolean> {
    const address = metadata.properties?.[EXPIRED_FILES];
    if (address === undefined || address === this.#deleted) return true;
    const content = await files.read(address);
    if (content !== undefined) {
      const expired = JSON.parse(Buffer.from(content).toString('utf8')) as ExpiredFiles;
      if (this.#machine.clock.wallMs() - expired.expiredMs < this.#options.graceMs) return false;
      await files.remove(expired.files);
    }
    this.#deleted = address;
    return true;
  }

  async #expire(table: LoadedTable): Promise<void> {
    const { clock, random } = this.#machine;
    const attempts = new Attempts(this.#machine, this.#options.timeoutMs);
    for (;;) {
      const { metadata, files } = table;
      const nowMs = clock.wallMs();
      const limits = {
        ageMaxMs: this.#options.snapshotAgeMaxMs,
        historyBytesMax: HISTORY_BYTES_MAX,
        countMax: EXPIRED_MAX,
      };
      const expired = expiredSnapshots(metadata, { nowMs, ...limits });
      if (expired.length === 0) return;
      const dead = await this.#deletable(table, await filesOfExpired(table, expired));
      const before = metadata.properties?.[EXPIRED_FILES];
      const note: ExpiredFiles = { expiredMs: nowMs, files: before === undefined ? dead : [...dead, before] };
      const address = metadataAddress(table, `expired-${newUuid(random)}.json`);
      await files.create(address, [Buffer.from(JSON.stringify(note))]);
      // A branch or tag that has moved meanwhile may need these snapshots.
      const requirements: Requirement[] = Object.entries(metadata.refs ?? {}).map(([ref, { 'snapshot-id': id }]) => {
        return { type: 'assert-ref-snapshot-id', ref, 'snapshot-id': id };
      });
      const updates: Update[] = [
        { action: 'remove-snapshots', 'snapshot-ids': expired.map((snapshot) => snapshot['snapshot-id']) },
        { action: 'set-properties', updates: { [EXPIRED_FILES]: address } },
      ];
      const uuid = { type: 'assert-table-uuid', uuid: metadata['table-uuid'] } as const;
      const outcome = await this.#catalog.commit(table, { requirements: [uuid, ...requirements], updates });
      if (outcome !== 'conflict' || !(await attempts.next())) return;
      table = await this.#load('all');
    }
  }

  /** Only files in the table's location: other writers may have added files that belong to another table. */
  #deletable({ metadata }: LoadedTable, addresses: readonly string[]): string[] {
    if (metadata.properties?.['gc.enabled'] === 'false') return [];
    const own = `${metadata.location.replace(/\/+$/, '')}/`;
    return addresses.filter((address) => address.startsWith(own));
  }

  async #load(snapshots: 'all' | 'refs'): Promise<LoadedTable> {
    const table = await this.#catalog.load(this.#options, snapshots);
    if (table !== undefined) return table;
    throw new TableError('gone', `Table ${tableName(this.#options)} no longer exists`);
  }

  #tooLate(): TableError {
    const { timeoutMs } = this.#options;
    return new TableError(
      'unavailable',
      `Maintenance of table ${tableName(this.#options)} timed out after ${timeoutMs} ms`,
    );
  }
}
