/** One append, retried until its outcome is known. */
import type { Environment } from '../std/environment.ts';
import { appendContent, reductionContent } from './append-content.ts';
import type { Attempts } from './attempts.ts';
import type { LoadedTable } from './catalog.ts';
import { isCurrent, replacementChange, withReplacement } from './column-replacement.ts';
import { writeDataManifest } from './data-manifest.ts';
import type { Long } from './exact-json.ts';
import type { AppendRequest } from './export-table.ts';
import { newSnapshotId } from './identities.ts';
import { limitMetrics } from './limit-metrics.ts';
import { descends } from './lineage.ts';
import { ADDED, toManifestDataFile } from './manifest.ts';
import type { ManifestFile } from './manifest-list.ts';
import type { PartitionSpec } from './partition-spec.ts';
import { keepsColumns } from './schema-changes.ts';
import { mainChange, manifestsOf, type NewManifest, type SnapshotContent, writeSnapshot } from './snapshot-writer.ts';
import { isUnavailable, TableError } from './table-error.ts';
import { MAIN, refIdOf, snapshotById } from './table-metadata.ts';
import type { TableState } from './table-state.ts';
import { isSamePosition, type Position, watermarkChange, watermarkSummary } from './watermark.ts';

export interface AppendCommitOptions {
  readonly request: AppendRequest;
  /** The append commits only on top of this position. */
  readonly base: Position;
  readonly attempts: Attempts;
  readonly machine: Pick<Environment, 'clock' | 'timers' | 'random'>;
}

/** The id of the committed snapshot, or why there is none: the watermark has moved, or the files are outdated. */
type Outcome = Long | 'moved' | 'outdated';

export class AppendCommit {
  readonly #state: TableState;
  readonly #options: AppendCommitOptions;
  /** The snapshot ids that were tried. At most one of them can be in the table. */
  readonly #ids = new Set<Long>();
  /** Manifest lists of the attempts that were explicitly rejected. */
  readonly #rejected: string[] = [];
  #manifest: NewManifest | undefined;
  #hasReloaded = false;

  constructor(state: TableState, options: AppendCommitOptions) {
    this.#state = state;
    this.#options = options;
  }

  async run(): Promise<Outcome> {
    const { attempts } = this.#options;
    for (;;) {
      const outcome = await this.#attempt().catch((error: unknown) => {
        if (!isUnavailable(error)) throw error;
        attempts.noteFailure(error.message);
        return 'again' as const;
      });
      if (outcome === 'moved') return (await this.#findOurs()) ?? 'moved';
      if (outcome !== 'again') return outcome;
      await this.#state.pause(attempts);
      await this.#state.reload(attempts);
      this.#hasReloaded = true;
    }
  }

  async #attempt(): Promise<Outcome | 'again'> {
    const { request, base, attempts } = this.#options;
    const state = this.#state;
    const { table } = state;
    if (!isSamePosition(state.position, base)) return 'moved';
    await state.checkFitness(attempts);
    const spec = await state.ownSpec(attempts);
    // Reading the history or adding the spec loads a newer state, which must pass all checks again.
    if (state.table !== table) return this.#attempt();
    // Orphan file cleanup may have deleted files that waited for days during a catalog outage.
    if (this.#ids.size === 0 && (await table.files.findMissing(request.files)) !== undefined) return 'outdated';
    if (!this.#hasColumns()) return 'outdated';
    const before = await manifestsOf(table);
    if (before === undefined) {
      const { metadata } = await state.reload(attempts);
      if (refIdOf(metadata, MAIN) !== refIdOf(table.metadata, MAIN)) return 'again';
      throw new TableError('unsupported', `The manifest list of table ${state.name} is missing`);
    }
    // Another engine's expiry may have removed an unused spec, and a commit cannot assert that one exists.
    const used = [table.metadata['default-spec-id'], ...before.map((manifest) => manifest.partition_spec_id)];
    if (!used.includes(spec['spec-id']) && !this.#hasReloaded) return 'again';
    const content = await this.#writeManifests(spec, before);
    return content === undefined ? 'outdated' : this.#commit(content);
  }

  /** The table with the schema that it has after the commit. */
  get #target(): LoadedTable {
    const { replacement } = this.#options.request;
    return replacement === undefined ? this.#state.table : withReplacement(this.#state.table, replacement);
  }

  async #writeManifests(spec: PartitionSpec, before: readonly ManifestFile[]): Promise<SnapshotContent | undefined> {
    const { request, machine } = this.#options;
    const { files, reduced } = request;
    const table = this.#target;
    if (files.length > 0 && this.#manifest?.partition_spec_id !== spec['spec-id']) {
      const entries = files.map((file) => ({
        status: ADDED,
        data_file: toManifestDataFile(limitMetrics(file, table.metadata), spec),
      }));
      this.#manifest = await writeDataManifest(table, { spec, entries }, machine);
    }
    const id = newSnapshotId(machine.random);
    if (reduced !== undefined) return reductionContent(table, { id, before, reduced }, machine);
    return appendContent(files, { id, before, added: this.#manifest === undefined ? [] : [this.#manifest] });
  }

  async #commit(content: SnapshotContent): Promise<Long | 'again'> {
    const { request, attempts, machine } = this.#options;
    const { watermark, replacement } = request;
    const { table, place, createsTag } = this.#state;
    const summary = { ...content.summary, ...watermarkSummary(watermark, place) };
    // Incremental readers skip a `replace`, and fail at an `overwrite`.
    const operation = replacement === undefined ? content.operation : 'replace';
    const snapshot = await writeSnapshot(this.#target, { ...content, operation, summary }, machine);
    const columns = replacement === undefined ? { requirements: [], updates: [] } : replacementChange(replacement);
    const rows = mainChange(table, snapshot);
    const mark = watermarkChange(table.metadata, place, { snapshot, watermark, createsTag });
    const schema = {
      type: 'assert-current-schema-id',
      'current-schema-id': table.metadata['current-schema-id'],
    } as const;
    const requirements = [...rows.requirements, schema, ...columns.requirements, ...mark.requirements];
    const updates = [...columns.updates, ...rows.updates, ...mark.updates];
    const isCertain = this.#isCertain;
    this.#ids.add(content.id);
    const outcome = await this.#state.commit({ requirements, updates }, attempts);
    if (outcome === 'conflict') this.#rejected.push(snapshot['manifest-list']);
    if (outcome !== 'committed') return 'again';
    // Had an earlier attempt committed, this one would have conflicted.
    if (isCertain) void table.files.remove(this.#rejected).catch(() => {});
    return content.id;
  }

  /** No attempt so far can still commit. */
  get #isCertain(): boolean {
    return this.#rejected.length === this.#ids.size;
  }

  /** Readers would not see values that are written under the id of a dropped column. */
  #hasColumns(): boolean {
    const { schema, name, table } = this.#state;
    const { files, replacement } = this.#options.request;
    const isPlanCurrent = replacement === undefined || isCurrent(replacement, table.metadata);
    const earlier = new Set(files.flatMap(({ writtenFor }) => writtenFor ?? []));
    if (isPlanCurrent && [...earlier].every((each) => keepsColumns(schema, each))) return true;
    if (this.#isCertain) return false;
    // The files must stay: catalogs reuse the id of an equal schema, so a delayed attempt could still commit.
    throw new TableError('unavailable', `The columns of table ${name} changed during a commit`);
  }

  /**
   * Finds this append's snapshot, even if another exporter has appended since. Rejects if the outcome is uncertain,
   * because the caller deletes the files of a failed append, which would corrupt the table if it had committed.
   */
  async #findOurs(): Promise<Long | undefined> {
    if (this.#ids.size === 0) return undefined;
    const { base, attempts } = this.#options;
    const state = this.#state;
    const seen = state.position.snapshotId;
    if (seen !== undefined && this.#ids.has(seen)) return seen;
    const { metadata } = await state.reload(attempts, 'all');
    const ours = [...this.#ids].find((id) => snapshotById(metadata, id) !== undefined);
    if (ours !== undefined) return ours;
    const newest = state.position.snapshotId ?? refIdOf(metadata, MAIN);
    if (!isSamePosition(state.position, base) && descends(metadata, newest, base.snapshotId) === 'yes')
      return undefined;
    throw new TableError(
      'unavailable',
      `The outcome of an append to table ${state.name} is unknown, because its history is incomplete`,
    );
  }
}
