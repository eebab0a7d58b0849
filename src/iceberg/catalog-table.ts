/** {@link ExportTable} on a catalog. Each append is one commit, retried until its outcome is known. */
import type { Environment } from '../std/environment.ts';
import { Attempts } from './attempts.ts';
import { type Catalog, type LoadedTable, type NewTable, type TableIdentifier, tableName } from './catalog.ts';
import type { ColumnOrigins } from './column-origins.ts';
import { columnOrigins, originsProperty } from './column-origins.ts';
import type { DataFile } from './data-file.ts';
import { writeDataManifest } from './data-manifest.ts';
import type { Long } from './exact-json.ts';
import type { AppendOutcome, AppendRequest, ExportTable, NewColumn, Watermark } from './export-table.ts';
import { newSnapshotId } from './identities.ts';
import { descends } from './lineage.ts';
import { ADDED, toManifestDataFile } from './manifest.ts';
import type { ManifestFile } from './manifest-list.ts';
import {
  FIRST_PARTITION_FIELD_ID,
  isSamePartitioning,
  type PartitionSpec,
  partitionFields,
  type TimePartitioning,
} from './partition-spec.ts';
import { isDeletedFrom, planReplacements, replaceFiles, replacementCounts } from './rewrite-files.ts';
import { exportedSchema, incompatibilityOf, keepsColumns, withColumns } from './schema-changes.ts';
import { mainChange, manifestsOf, type NewManifest, type SnapshotContent, writeSnapshot } from './snapshot-writer.ts';
import type { Requirement, Update } from './table-change.ts';
import { TableError } from './table-error.ts';
import type { TableFiles } from './table-files.ts';
import { currentSchema, MAIN, refIdOf, snapshotById } from './table-metadata.ts';
import type { Field, TableSchema } from './table-schema.ts';
import {
  type Position,
  positionOf,
  type WatermarkPlace,
  watermarkInHistory,
  watermarkSummary,
  watermarkUpdates,
} from './watermark.ts';

export interface ExportTableOptions extends TableIdentifier {
  /** The columns of a new table, with distinct ids. An existing table must be compatible with them. */
  readonly columns: readonly Field[];
  /** Undefined for an unpartitioned table. */
  readonly partitioning: TimePartitioning | undefined;
  /** For a new table. They override the defaults. */
  readonly properties: Readonly<Record<string, string>>;
  /** For a new table. By default the catalog chooses. */
  readonly location?: string;
  readonly watermark: WatermarkPlace;
  /** Per call, including retries. */
  readonly timeoutMs: number;
}

type Machine = Pick<Environment, 'clock' | 'timers' | 'random'>;

/** A catalog that keeps every version of the metadata would fill the bucket. */
const DEFAULT_PROPERTIES = {
  'write.metadata.delete-after-commit.enabled': 'true',
  'write.metadata.previous-versions-max': '100',
};

/** Opens the table, and creates it if there is none. */
export async function openExportTable(
  catalog: Catalog,
  options: ExportTableOptions,
  machine: Machine,
): Promise<CatalogTable> {
  const attempts = new Attempts(machine, options.timeoutMs);
  for (;;) {
    try {
      const table = (await catalog.load(options, 'refs')) ?? (await catalog.create(options, newTable(options)));
      if (table !== 'exists') return await CatalogTable.open(catalog, { options, table }, machine);
      if (!(await attempts.next())) {
        throw new TableError(
          'unsupported',
          `${tableName(options)} exists but cannot be loaded as a table. It may be a view`,
        );
      }
    } catch (error) {
      if (!isUnavailable(error) || !(await attempts.next())) throw error;
    }
  }
}

function newTable({ columns, partitioning, properties, location }: ExportTableOptions): NewTable {
  const schema = { type: 'struct', fields: columns } as const;
  const known = { schema: { ...schema, 'schema-id': 0 }, specs: [], lastFieldId: FIRST_PARTITION_FIELD_ID - 1 };
  return {
    schema,
    partitionFields: partitionFields(partitioning, known),
    properties: { ...DEFAULT_PROPERTIES, ...properties },
    location,
  };
}

export class CatalogTable implements ExportTable {
  readonly #catalog: Catalog;
  readonly #options: ExportTableOptions;
  readonly #machine: Machine;
  /** The latest known state. */
  #table: LoadedTable;
  /** The position last reported to the exporter. An append commits only on top of it. */
  #position: Position = { snapshotId: undefined, watermark: undefined };
  /** A head of the main branch that is known to descend from the last append. */
  #soundMain: Long | undefined;
  #lastCall: Promise<unknown> = Promise.resolve();

  static async open(
    catalog: Catalog,
    { options, table }: { options: ExportTableOptions; table: LoadedTable },
    machine: Machine,
  ): Promise<CatalogTable> {
    const opened = new CatalogTable(catalog, { options, table }, machine);
    const attempts = new Attempts(machine, options.timeoutMs);
    await opened.#adopt(attempts);
    await opened.#ownSpec(attempts);
    return opened;
  }

  private constructor(
    catalog: Catalog,
    { options, table }: { options: ExportTableOptions; table: LoadedTable },
    machine: Machine,
  ) {
    this.#catalog = catalog;
    this.#options = options;
    this.#machine = machine;
    this.#table = table;
  }

  get location(): string {
    return this.#table.metadata.location.replace(/\/+$/, '');
  }

  get files(): TableFiles {
    return this.#table.files;
  }

  get schema(): TableSchema {
    return exportedSchema(this.#table.metadata, this.#options.columns);
  }

  get origins(): ColumnOrigins {
    return columnOrigins(this.#table.metadata);
  }

  get watermark(): Watermark | undefined {
    return this.#position.watermark;
  }

  refresh(): Promise<void> {
    return this.#inTurn(async (attempts) => {
      await this.#reload(attempts);
      await this.#adopt(attempts);
    });
  }

  append(request: AppendRequest): Promise<AppendOutcome> {
    const paths = new Set(request.files.map(({ path }) => path));
    if (paths.size < request.files.length) throw new RangeError('An append lists the same data file twice');
    return this.#inTurn((attempts) => this.#append(request, attempts));
  }

  changeColumns(columns: readonly NewColumn[], basis?: TableSchema): Promise<void> {
    return this.#inTurn(async (attempts) => {
      for (;;) {
        const { metadata } = await this.#reload(attempts);
        const schema = currentSchema(metadata);
        if (basis !== undefined && basis['schema-id'] !== schema['schema-id']) return this.#adopt(attempts);
        const changed = withColumns({ schema, lastColumnId: metadata['last-column-id'] }, columns);
        if (changed === undefined) return this.#adopt(attempts);
        const fields = new Map(columns.map(({ name, field }) => [name, field]));
        const added = changed.schema.fields
          .slice(schema.fields.length)
          .map(({ id, name }) => ({ id, name, field: fields.get(name) }));
        const assertions = [
          { type: 'assert-current-schema-id', 'current-schema-id': metadata['current-schema-id'] },
          { type: 'assert-last-assigned-field-id', 'last-assigned-field-id': metadata['last-column-id'] },
        ] as const;
        await this.#change(attempts, assertions, [
          { action: 'add-schema', schema: changed.schema, 'last-column-id': changed.lastColumnId },
          { action: 'set-current-schema', 'schema-id': -1 },
          { action: 'set-properties', updates: originsProperty(metadata, added) },
        ]);
      }
    });
  }

  async #append(request: AppendRequest, attempts: Attempts): Promise<AppendOutcome> {
    const attempted = new Attempted(request);
    for (;;) {
      try {
        const outcome = await this.#tryAppend(attempted, attempts);
        if (outcome !== 'again') return outcome;
      } catch (error) {
        if (!isUnavailable(error)) throw error;
      }
      await this.#pause(attempts);
      await this.#reload(attempts);
    }
  }

  async #tryAppend(attempted: Attempted, attempts: Attempts): Promise<AppendOutcome | 'again'> {
    const { files, watermark } = attempted.request;
    const place = this.#options.watermark;
    const hasMoved = (): boolean => positionOf(this.#table.metadata, place).snapshotId !== this.#position.snapshotId;
    if (hasMoved()) {
      const ours = await this.#findOurs(attempted.ids, attempts);
      if (ours === undefined) {
        await this.#adopt(attempts);
        return 'overtaken';
      }
      this.#position = { snapshotId: ours, watermark };
      return 'appended';
    }
    await this.#checkFitness(attempts);
    if (attempted.ids.size === 0) {
      // Orphan file cleanup may have deleted files that waited for days during a catalog outage.
      const missing = await this.#table.files.findMissing(files);
      if (missing !== undefined) return 'overtaken';
    }

    const table = this.#table;
    const spec = await this.#ownSpec(attempts);
    // Reading the history or adding the spec loads a newer state, which must pass all checks again.
    if (hasMoved() || this.#table !== table) return 'again';
    if (!this.#hasColumnsFor(attempted)) return 'overtaken';
    const before = await manifestsOf(table);
    if (before === undefined) {
      await this.#reloadOther(table, attempts);
      return 'again';
    }
    if (files.length > 0 && attempted.manifest?.partition_spec_id !== spec['spec-id']) {
      const entries = files.map((file) => ({ status: ADDED, data_file: toManifestDataFile(file, spec) }));
      attempted.manifest = await writeDataManifest(table, { spec, entries }, this.#machine);
    }
    const id = newSnapshotId(this.#machine.random);
    const added = attempted.manifest === undefined ? [] : [attempted.manifest];
    const content =
      attempted.request.reduced === undefined
        ? ({ id, operation: 'append', before, kept: before, added, ...this.#countsOf(files, watermark) } as const)
        : await this.#reduce(attempted.request, { id, before });
    if (content === undefined) return 'overtaken';
    const snapshot = await writeSnapshot(table, content, this.#machine);
    const { requirements, updates } = mainChange(table, snapshot);
    const tagged = refIdOf(table.metadata, place.tag) ?? null;
    requirements.push({ type: 'assert-current-schema-id', 'current-schema-id': table.metadata['current-schema-id'] });
    attempted.ids.add(id);
    const outcome = await this.#catalog.commit(table, {
      requirements: [...requirements, { type: 'assert-ref-snapshot-id', ref: place.tag, 'snapshot-id': tagged }],
      updates: [...updates, ...watermarkUpdates(table.metadata, place, { snapshotId: id, watermark })],
    });
    if (typeof outcome !== 'object') {
      attempted.lists.push(snapshot['manifest-list']);
      attempted.isCertain &&= outcome === 'conflict';
      return 'again';
    }
    this.#table = outcome;
    this.#position = { snapshotId: id, watermark };
    this.#soundMain = id;
    // The earlier attempts were rejected. Had one committed, this one would have conflicted.
    if (attempted.isCertain) void table.files.remove(attempted.lists).catch(() => {});
    return 'appended';
  }

  /** Readers would not see values that are written under the id of a dropped column. */
  #hasColumnsFor({ request, isCertain, ids, lists }: Attempted): boolean {
    const { schema } = this;
    const earlier = new Set(request.files.flatMap(({ writtenFor }) => writtenFor ?? []));
    if ([...earlier].every((each) => keepsColumns(schema, each))) return true;
    if (isCertain && lists.length === ids.size) return false;
    // The files must stay: catalogs reuse the id of an equal schema, so a delayed attempt could still commit.
    throw new TableError('unavailable', `The columns of table ${tableName(this.#options)} changed during a commit`);
  }

  /** Undefined if another writer has changed one of the files. */
  async #reduce(
    { reduced = [], watermark }: AppendRequest,
    { id, before }: { readonly id: Long; readonly before: ManifestFile[] },
  ): Promise<SnapshotContent | undefined> {
    const table = this.#table;
    if (reduced.some(({ asOf }) => isDeletedFrom({ sequenceNumber: asOf }, before))) return undefined;
    const paths = new Set(reduced.map(({ path }) => path));
    const rewrites = await planReplacements(table, { manifests: before, paths }, this.#machine);
    if (rewrites.size < paths.size) return undefined;
    const finished = reduced.map(({ path, by }) => ({ rewrite: rewrites.get(path)!, files: by ? [by] : [] }));
    const changed = await replaceFiles(table, { manifests: before, finished, id }, this.#machine);
    if (changed === undefined) return undefined;
    const { growth, summary } = replacementCounts(
      finished.flatMap(({ rewrite }) => rewrite.files),
      finished.flatMap(({ files }) => files),
    );
    return {
      id,
      operation: 'overwrite',
      before,
      ...changed,
      growth,
      removed: reduced.reduce((sum, { deleted }) => sum + deleted, 0),
      summary: { ...summary, ...watermarkSummary(watermark, this.#options.watermark) },
    };
  }

  #countsOf(files: readonly DataFile[], watermark: Watermark) {
    const records = files.reduce((sum, { recordCount }) => sum + recordCount, 0);
    const filesSize = files.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
    return {
      growth: { records, dataFiles: files.length, filesSize },
      summary: {
        'added-data-files': String(files.length),
        'added-records': String(records),
        'added-files-size': String(filesSize),
        'changed-partition-count': String(new Set(files.map(({ partition }) => partition.join())).size),
        ...watermarkSummary(watermark, this.#options.watermark),
      },
    };
  }

  /**
   * Finds this append's snapshot, even if another exporter has appended since. Rejects if the outcome is uncertain,
   * because the caller deletes the files of a failed append, which would corrupt the table if it had committed.
   */
  async #findOurs(attempted: ReadonlySet<Long>, attempts: Attempts): Promise<Long | undefined> {
    if (attempted.size === 0) return undefined;
    const seen = positionOf(this.#table.metadata, this.#options.watermark).snapshotId;
    if (seen !== undefined && attempted.has(seen)) return seen;
    const { metadata } = await this.#reload(attempts, 'all');
    const ours = [...attempted].find((id) => snapshotById(metadata, id) !== undefined);
    if (ours !== undefined) return ours;
    const newest = positionOf(metadata, this.#options.watermark).snapshotId;
    if (descends(metadata, newest ?? refIdOf(metadata, MAIN), this.#position.snapshotId) === 'yes') return undefined;
    throw new TableError(
      'unavailable',
      `The outcome of an append to table ${tableName(this.#options)} is unknown, because later snapshots have expired`,
    );
  }

  /** Takes the table's current watermark as the position. */
  async #adopt(attempts: Attempts): Promise<void> {
    await this.#checkFitness(attempts);
    const position = positionOf(this.#table.metadata, this.#options.watermark);
    if (position.snapshotId === undefined && refIdOf(this.#table.metadata, MAIN) !== undefined) {
      const { metadata } = await this.#reload(attempts, 'all');
      this.#position = positionOf(metadata, this.#options.watermark);
      if (this.#position.snapshotId === undefined) {
        this.#position = { snapshotId: undefined, watermark: watermarkInHistory(metadata, this.#options.watermark) };
      }
      return;
    }
    this.#position = position;
  }

  /** Rejects if rows cannot be written to the table in its current state. */
  async #checkFitness(attempts: Attempts): Promise<void> {
    const name = tableName(this.#options);
    const { metadata } = this.#table;
    if (metadata['format-version'] !== 2) {
      throw new TableError(
        'unsupported',
        `Table ${name} has format version ${metadata['format-version']}, but only version 2 can be written. Rename the table so that a new one can be created`,
      );
    }
    const reason = incompatibilityOf(this.schema, this.#options.columns);
    if (reason !== undefined) throw new TableError('unsupported', `Table ${name}: ${reason}`);
    await this.#checkHistory(attempts);
  }

  async #checkHistory(attempts: Attempts): Promise<void> {
    const { tag, prefix } = this.#options.watermark;
    const isBehind = () => {
      const { metadata } = this.#table;
      const appended = positionOf(metadata, this.#options.watermark).snapshotId;
      const main = refIdOf(metadata, MAIN);
      return appended === undefined || main === this.#soundMain ? 'yes' : descends(metadata, main, appended);
    };
    let hasAppended = isBehind();
    if (hasAppended === 'unknown') {
      await this.#reload(attempts, 'all');
      hasAppended = isBehind();
    }
    if (hasAppended === 'no') {
      throw new TableError(
        'rolledBack',
        `Table ${tableName(this.#options)} was rolled back past the last export. Roll it forward, or drop its tag ${tag} ` +
          `and unset its properties ${prefix}* to export the missing records again`,
      );
    }
    this.#soundMain = refIdOf(this.#table.metadata, MAIN);
  }

  /** Finds or adds the exporter's partition spec. Other writers may have changed the default or removed it. */
  async #ownSpec(attempts: Attempts): Promise<PartitionSpec> {
    for (;;) {
      const { metadata } = this.#table;
      const specs = metadata['partition-specs'];
      const lastFieldId = metadata['last-partition-id'];
      const fields = this.#partitionFields(specs, lastFieldId);
      const own = specs.find((spec) => isSamePartitioning(spec.fields, fields));
      if (own !== undefined) return own;
      const assertions = [
        { type: 'assert-default-spec-id', 'default-spec-id': metadata['default-spec-id'] },
        { type: 'assert-last-assigned-partition-id', 'last-assigned-partition-id': lastFieldId },
      ] as const;
      await this.#change(attempts, assertions, [
        { action: 'add-spec', spec: { 'spec-id': Math.max(...specs.map((spec) => spec['spec-id'])) + 1, fields } },
        { action: 'set-default-spec', 'spec-id': -1 },
      ]);
    }
  }

  #partitionFields(specs: readonly PartitionSpec[], lastFieldId: number) {
    try {
      return partitionFields(this.#options.partitioning, { schema: this.schema, specs, lastFieldId });
    } catch (error) {
      throw new TableError('unsupported', `Table ${tableName(this.#options)}: ${(error as Error).message}`, {
        cause: error,
      });
    }
  }

  /** Makes one attempt at a retriable change, and leaves the latest state in `#table`. */
  async #change(attempts: Attempts, assertions: readonly Requirement[], updates: readonly Update[]): Promise<void> {
    const uuid = { type: 'assert-table-uuid', uuid: this.#table.metadata['table-uuid'] } as const;
    let isKnown = false;
    try {
      const outcome = await this.#catalog.commit(this.#table, { requirements: [uuid, ...assertions], updates });
      if (typeof outcome === 'object') {
        this.#table = outcome;
        isKnown = true;
      }
    } catch (error) {
      if (!isUnavailable(error)) throw error;
    }
    // Also after a success, so that the caller's loop ends if the catalog applies the change differently.
    await this.#pause(attempts);
    if (!isKnown) await this.#reload(attempts);
  }

  async #reload(attempts: Attempts, snapshots: 'all' | 'refs' = 'refs'): Promise<LoadedTable> {
    for (;;) {
      try {
        const table = await this.#catalog.load(this.#options, snapshots);
        if (table === undefined) throw new TableError('gone', `Table ${tableName(this.#options)} no longer exists`);
        this.#table = table;
        return table;
      } catch (error) {
        if (!isUnavailable(error) || !(await attempts.next())) throw error;
      }
    }
  }

  /** Reloads a table whose manifest list is missing. Unless there is a newer snapshot, the table is corrupt. */
  async #reloadOther(table: LoadedTable, attempts: Attempts): Promise<void> {
    const { metadata } = await this.#reload(attempts);
    if (refIdOf(metadata, MAIN) !== refIdOf(table.metadata, MAIN)) return;
    throw new TableError('unsupported', `The manifest list of table ${tableName(this.#options)} is missing`);
  }

  async #pause(attempts: Attempts): Promise<void> {
    if (await attempts.next()) return;
    const { timeoutMs } = this.#options;
    throw new TableError(
      'unavailable',
      `A commit to table ${tableName(this.#options)} timed out after ${timeoutMs} ms`,
    );
  }

  /** Serializes calls, because they share the table's state. */
  #inTurn<T>(call: (attempts: Attempts) => Promise<T>): Promise<T> {
    const result = this.#lastCall.then(() => call(new Attempts(this.#machine, this.#options.timeoutMs)));
    this.#lastCall = result.catch(() => {});
    return result;
  }
}

/** State shared by the attempts of one append. */
class Attempted {
  readonly request: AppendRequest;
  /** The snapshot ids that were tried. At most one of them can be in the table. */
  readonly ids = new Set<Long>();
  manifest: NewManifest | undefined;
  /** Manifest lists of the failed attempts. */
  readonly lists: string[] = [];
  /** Every failed attempt was explicitly rejected. */
  isCertain = true;

  constructor(request: AppendRequest) {
    this.request = request;
  }
}

function isUnavailable(error: unknown): boolean {
  return error instanceof TableError && error.kind === 'unavailable';
}
