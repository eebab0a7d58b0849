/** Starts and stops an exporter for each topic that is assigned to this broker. */

import type { ExportStatus } from '../../../admin-api/lake.ts';
import type { RegistryClient } from '../../../admin-api/registry-client.ts';
import type { Catalog, TableIdentifier } from '../../../iceberg/catalog.ts';
import { CatalogMaintenance } from '../../../iceberg/catalog-maintenance.ts';
import { openExportTable } from '../../../iceberg/catalog-table.ts';
import type { ExportTable } from '../../../iceberg/export-table.ts';
import type { Field } from '../../../iceberg/table-schema.ts';
import type { Environment, TimerHandle } from '../../../std/environment.ts';
import type { Log } from '../../../std/log.ts';
import { Semaphore } from '../../../std/semaphore.ts';
import { tablePath } from '../../../std/table-settings.ts';
import type { Encoder } from './encoder.ts';
import { rejectsColumns } from './encoding/initial-columns.ts';
import type { ExportCounters } from './export-status.ts';
import { WATERMARK_PREFIX } from './export-watermark.ts';
import { countTableRows, liveFiles } from './live-files.ts';
import type { TableForm } from './open-records-table.ts';
import { openRecordsTable } from './open-records-table.ts';
import { schemaFetchingEncoder } from './schema-fetching-encoder.ts';
import { TableExporter } from './table-exporter.ts';
import type { RecordSource } from './topic-cursor.ts';
import type { ExportSettings, OpenedTable, TableKind, TableOwnership } from './topic-tables.ts';

/** Each task holds tens of megabytes. */
const TASKS_MAX = 2;
const POLL_MS = 500;
const SNAPSHOT_AGE_MAX_MS = 24 * 3_600_000;
/** Lets queries on an expired snapshot finish. */
const GRACE_MS = 3_600_000;
const REJECTS_SUFFIX = '__rejects';
const SUPERSEDED_SUFFIX = '__superseded';
const ACCESS = { watermark: { prefix: WATERMARK_PREFIX, tag: 'flotilla' }, timeoutMs: 30_000 };

export interface ExportedTopic {
  readonly topic: string;
  readonly topicId: string;
  readonly partitionCount: number;
  readonly settings: ExportSettings;
}

export interface LakeOptions {
  readonly ownership: TableOwnership;
  readonly namespace: readonly string[];
  readonly catalog: Catalog;
  readonly encoder: Encoder;
  /** Undefined if this broker has no schema registry. */
  readonly registry?: RegistryClient | undefined;
  readonly environment: Pick<Environment, 'clock' | 'timers' | 'random' | 'budgets'>;
  readonly log: Log;
  /** The topics that this broker should export now. */
  topics(): readonly ExportedTopic[];
  source(topic: ExportedTopic): RecordSource;
  /** Rejects if the warehouse is unsuitable or not shared by all brokers. */
  examineWarehouse(): Promise<void>;
}

interface RunningExport {
  topic: ExportedTopic;
  /** Known once the table is open. */
  form?: TableForm;
  readonly exporter: TableExporter;
}

export class Lake {
  readonly #options: LakeOptions;
  readonly #gate = new Semaphore(TASKS_MAX);
  /** By topic id. */
  readonly #exports = new Map<string, RunningExport>();
  #timer: TimerHandle | undefined;

  constructor(options: LakeOptions) {
    this.#options = options;
  }

  start(): void {
    this.#poll();
    this.#timer = this.#options.environment.timers.after(POLL_MS, () => this.start());
  }

  async stop(): Promise<void> {
    this.#timer?.cancel();
    for (const { exporter } of this.#exports.values()) exporter.stop();
    this.#exports.clear();
    await this.#options.encoder.close();
  }

  *exports(): Generator<{ readonly status: ExportStatus; readonly counters: ExportCounters }> {
    for (const { exporter } of this.#exports.values()) yield exporter;
  }

  exporterOf(topic: string): TableExporter | undefined {
    return [...this.#exports.values()].find((each) => each.topic.topic === topic)?.exporter;
  }

  #poll(): void {
    const topics = new Map(this.#options.topics().map((topic) => [topic.topicId, topic]));
    for (const [topicId, { topic, exporter }] of this.#exports) {
      const current = topics.get(topicId);
      if (current !== undefined && layoutOf(current) === layoutOf(topic)) continue;
      exporter.stop();
      this.#exports.delete(topicId);
    }
    for (const [topicId, topic] of topics) {
      const running = this.#exports.get(topicId);
      if (running === undefined) {
        this.#begin(topic);
        continue;
      }
      const { isPaused, commitIntervalMs } = running.topic.settings;
      running.topic = topic;
      const isChanged = topic.settings.isPaused !== isPaused || topic.settings.commitIntervalMs !== commitIntervalMs;
      // The exporter may be sleeping through a long interval.
      if (isChanged) running.exporter.trigger();
    }
  }

  #begin(topic: ExportedTopic): void {
    const { ownership, source, encoder, environment, log, catalog } = this.#options;
    const exporter = new TableExporter({
      ...environment,
      ownership,
      source: source(topic),
      partitionCount: () => running.topic.partitionCount,
      settings: () => settingsOf(running),
      openTable: (kind) => this.#openTable(running, kind),
      readFiles: (kind) => liveFiles(catalog, this.#identifierOf(topic, kind), environment),
      openSuperseded: (kind, columns) => this.#openSuperseded(this.#identifierOf(topic, kind), columns),
      hasTable: async (kind) => (await catalog.load(this.#identifierOf(topic, kind), 'refs')) !== undefined,
      countRows: (kind) => countTableRows(catalog, this.#identifierOf(topic, kind)),
      encoder: schemaFetchingEncoder(encoder, this.#options.registry),
      gate: this.#gate,
      log,
    });
    const running: RunningExport = { topic, exporter };
    this.#exports.set(topic.topicId, running);
    exporter
      .run()
      .catch((error: unknown) => log.error({ error, topic: topic.topic }, 'An export stopped unexpectedly'));
  }

  #identifierOf({ topic, settings }: ExportedTopic, kind: TableKind): TableIdentifier {
    const path = tablePath(this.#options.namespace, topic, settings.table);
    return { namespace: path.slice(0, -1), name: `${path.at(-1)}${kind === 'rejects' ? REJECTS_SUFFIX : ''}` };
  }

  #openSuperseded({ namespace, name }: TableIdentifier, columns: readonly Field[]): Promise<ExportTable> {
    return this.#openUnpartitioned(
      { namespace, name: `${name}${SUPERSEDED_SUFFIX}` },
      columns.filter(({ required }) => required),
      columns,
    );
  }

  #openUnpartitioned(
    identifier: TableIdentifier,
    columns: readonly Field[],
    firstColumns = columns,
  ): Promise<ExportTable> {
    const { catalog, environment } = this.#options;
    return openExportTable(
      catalog,
      { ...identifier, ...ACCESS, columns, firstColumns, partitioning: undefined, properties: {} },
      environment,
    );
  }

  async #openRecords(running: RunningExport, identifier: TableIdentifier): Promise<ExportTable> {
    const { catalog, environment, log } = this.#options;
    const { topic, settings } = running.topic;
    const { table, form } = await openRecordsTable(
      catalog,
      { place: { ...identifier, ...ACCESS }, settings },
      environment,
    );
    if (form.mode !== settings.mode) {
      log.warn({ topic }, `iceberg.mode=${settings.mode} is ignored: the table was created with mode ${form.mode}`);
    }
    running.form = form;
    return table;
  }

  async #openTable(running: RunningExport, kind: TableKind): Promise<OpenedTable> {
    const { catalog, environment, examineWarehouse, log } = this.#options;
    await examineWarehouse();
    const identifier = this.#identifierOf(running.topic, kind);
    const table = await (kind === 'rejects'
      ? this.#openUnpartitioned(identifier, rejectsColumns())
      : this.#openRecords(running, identifier));
    const maintenance = new CatalogMaintenance(
      catalog,
      {
        ...identifier,
        ...ACCESS,
        snapshotAgeMaxMs: SNAPSHOT_AGE_MAX_MS,
        graceMs: GRACE_MS,
        onUndeleted: (files, reason) =>
          log.warn({ table: table.location, files, reason }, 'The files of expired snapshots may not be deleted'),
      },
      environment,
    );
    return { table, maintenance };
  }
}

/** A change of these settings starts a new exporter, so that all files of a commit are written alike. */
function layoutOf({ settings: { isPaused, commitIntervalMs, ...layout } }: ExportedTopic): string {
  return JSON.stringify(layout);
}

function settingsOf({ topic: { settings }, form = settings }: RunningExport): ExportSettings {
  return { ...settings, ...form, ignoredMode: form.mode === settings.mode ? undefined : settings.mode };
}
