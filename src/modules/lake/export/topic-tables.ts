/** Opens a topic's table and dead-letter table, and works out from their watermarks where the export resumes. */

import type { SplitField } from '../../../admin-api/lake.ts';
import type { AppendOutcome, ExportTable, TableMaintenance } from '../../../iceberg/export-table.ts';
import type { RowCount } from '../../../iceberg/row-count.ts';
import { allFields, type Field } from '../../../iceberg/table-schema.ts';
import { flotillaCommand } from '../../../std/command-text.ts';
import type { Clock, Random } from '../../../std/environment.ts';
import { toHex } from '../../../std/hex.ts';
import type { Log } from '../../../std/log.ts';
import type { TableSettings } from '../../../std/table-settings.ts';
import { budgetsOf, type WorkBudgets } from '../../../std/work-budgets.ts';
import { ColumnReplacer } from './column-replacer.ts';
import type { Encoder, RowFormat, TableMode } from './encoder.ts';
import { JsonLayout } from './encoding/json-layout.ts';
import { checkTopicExists, ExportError } from './export-error.ts';
import { ExportRun } from './export-run.ts';
import type { ExportCounters } from './export-status.ts';
import {
  decodeWatermark,
  type ExporterIdentity,
  type ExportWatermark,
  encodeWatermark,
  type PartitionRange,
  type ReplayedFile,
} from './export-watermark.ts';
import { earlierIn, exportedRows } from './exported-rows.ts';
import { isOriginal } from './is-original.ts';
import type { LiveFile } from './live-files.ts';
import { lostByRecovery } from './lost-by-recovery.ts';
import { planSuccession, type SurvivingTopic } from './plan-succession.ts';
import { RejectsTable } from './rejects-table.ts';
import { SupersededRows } from './superseded-rows.ts';
import { TableAppender } from './table-appender.ts';
import { TableMaintainer } from './table-maintainer.ts';
import { TableWriter } from './table-writer.ts';
import { type PartitionPosition, type RecordSource, TopicCursor } from './topic-cursor.ts';

export interface ExportSettings extends TableSettings, RowFormat {
  /** The topic's config, if it differs from the mode of the table. */
  readonly ignoredMode?: TableMode | undefined;
}

export interface OpenedTable {
  readonly table: ExportTable;
  readonly maintenance: TableMaintenance;
}

/** The main table or the dead-letter table. */
export type TableKind = 'records' | 'rejects';

/** Determines which tables an exporter may write to. */
export interface TableOwnership {
  /** This cluster's id. */
  readonly clusterId: string;
  /** Set if another cluster has taken over, so that this one must not write. */
  refusal(): string | undefined;
  /** The cluster that this one was restored from, if any. */
  predecessor(): { readonly clusterId: string; readonly isTakenOver: boolean } | undefined;
}

export interface TopicTablesOptions {
  readonly ownership: TableOwnership;
  readonly source: RecordSource;
  readonly partitionCount: () => number;
  readonly settings: () => ExportSettings;
  readonly hasTable: (kind: TableKind) => Promise<boolean>;
  readonly openTable: (kind: TableKind) => Promise<OpenedTable>;
  /** Opens the table for the rows of lost records, or creates it with these columns. */
  readonly openSuperseded: (kind: TableKind, columns: readonly Field[]) => Promise<ExportTable>;
  /** Empty if the table does not exist. */
  readonly readFiles: (kind: TableKind) => AsyncIterable<LiveFile>;
  readonly countRows: (kind: TableKind) => Promise<RowCount>;
  readonly encoder: Encoder;
  readonly clock: Clock;
  readonly budgets?: WorkBudgets | undefined;
  readonly random: Random;
  readonly log: Log;
}

/** Advice for a dropped table. */
export function remakeHint(topic: string): string {
  return `run \`${flotillaCommand('lake', 'rewind', { operand: topic }, '--to', 'earliest', '--yes')}\` to export the topic's remaining records again`;
}

export class TopicTables {
  readonly replacer: ColumnReplacer;
  readonly #options: TopicTablesOptions;
  readonly #counters: ExportCounters;
  readonly #opened = new Map<TableKind, OpenedTable>();
  readonly #maintainers = new Map<TableKind, TableMaintainer>();
  /** The dead-letter file replaced since the last {@link begin}. Checking that again would read all manifests. */
  #justFinished: string | undefined;
  /** The dead letters that the counters do not include. */
  #earlierRejects = 0;

  constructor(options: TopicTablesOptions, counters: ExportCounters) {
    this.#options = options;
    this.#counters = counters;
    this.replacer = new ColumnReplacer(options);
  }

  get location(): string | undefined {
    return this.#opened.get('records')?.table.location;
  }

  /** Another engine has renamed it. Opening the table again finds the field's column. */
  get lacksPartitionColumn(): boolean {
    const { partitionColumn } = this.#options.settings();
    const fields = this.#opened.get('records')?.table.schema.fields;
    return partitionColumn !== undefined && fields?.every(({ name }) => name !== partitionColumn) === true;
  }

  get deadLetters(): number {
    return this.#earlierRejects + this.#counters.rejects;
  }

  /** Call it inside a cycle, because it throws a `TableError` if the table's properties are invalid. */
  omittedFields(): readonly string[] {
    const table = this.#opened.get('records')?.table;
    const { mode } = this.#options.settings();
    if (table === undefined || mode === 'raw') return [];
    if (mode === 'schema') return omittedTypedFields(table);
    return table.origins.dropped.length === 0 ? [] : new JsonLayout(table).omittedFields;
  }

  /** Throws like {@link omittedFields}. */
  splitFields(): readonly SplitField[] {
    const table = this.#opened.get('records')?.table;
    if (table === undefined || this.#options.settings().mode !== 'json') return [];
    return table.origins.fields.size === 0 ? [] : new JsonLayout(table).splitFields;
  }

  async open(kind: TableKind): Promise<OpenedTable> {
    const known = this.#opened.get(kind);
    if (known !== undefined) return known;
    const { openTable, encoder, clock, random } = this.#options;
    const opened = await openTable(kind);
    this.#opened.set(kind, opened);
    this.#maintainers.set(kind, new TableMaintainer({ ...opened, encoder, clock, random }));
    return opened;
  }

  /** Closes tables that may have been dropped. They are reopened on demand. */
  forget(kinds: readonly TableKind[] = ['records', 'rejects']): void {
    for (const kind of kinds) {
      this.#opened.delete(kind);
      this.#maintainers.delete(kind);
    }
  }

  /** Runs one maintenance step on each table. Failed work is retried later. */
  async keep(): Promise<void> {
    for (const maintainer of this.#maintainers.values()) {
      try {
        await maintainer.keep();
      } catch (error) {
        this.#options.log.warn(
          { table: this.location, error: String(error) },
          'Table maintenance failed and will be retried',
        );
      }
    }
  }

  async mergeRejects(): Promise<void> {
    await this.open('rejects');
    await this.#maintainers.get('rejects')!.mergeFiles();
  }

  /** Starts a run at the topic's watermark, if there is one. Undefined if another exporter is active. */
  async begin(positions: readonly PartitionPosition[]): Promise<ExportRun | undefined> {
    const { source, encoder, clock, random, settings, readFiles } = this.#options;
    const table = await this.reconcile(positions);
    if (table === undefined) return undefined;
    const watermark = this.readWatermark(table);
    if (watermark === undefined && table.watermark !== undefined && source.restoredFrom?.() !== undefined) {
      const rewind = flotillaCommand('lake', 'rewind', { operand: source.topic }, '--to', 'earliest', '--yes');
      throw new ExportError(
        'foreign',
        `${table.location} has rows that this restored topic cannot continue, and may get duplicates: set another iceberg.table, or run \`${rewind}\` to append all records`,
      );
    }
    const identity = await this.newIdentity(table);
    if (watermark === undefined && positions.some(({ exportedOffset }) => exportedOffset !== undefined)) {
      this.forget();
      throw new ExportError(
        'gone',
        `${table.location} does not have this topic's exported records: ${remakeHint(source.topic)}`,
      );
    }
    const cursor = watermark === undefined ? TopicCursor.atStart(positions) : new TopicCursor(watermark);
    const completeUntilMs = watermark?.completeUntilMs ?? 0;
    if (watermark !== undefined) await source.noteExported(cursor.offsets);
    const format = settings();
    const counters = this.#counters;
    const run = new ExportRun(
      {
        source,
        appender: new TableAppender(table),
        writer: new TableWriter({ table, format, encoder, replacer: this.replacer, random }),
        openRejects: async (current) => {
          const { table: rejects } = await this.open('rejects');
          return RejectsTable.open({ table: rejects, files: () => readFiles('rejects'), counters, source }, current);
        },
        identity,
        clock,
        budgets: budgetsOf(this.#options),
        counters,
        commitIntervalMs: () => settings().commitIntervalMs,
      },
      cursor,
      completeUntilMs,
    );
    // Except in raw mode, load pending rejects up front: the schema may have changed so that their records now fit.
    return format.mode === 'raw' || (await run.openRejects()) ? run : undefined;
  }

  /**
   * Finishes an interrupted replay, and handles a take-over, restore or recovery. This must precede any new
   * watermark, which would erase their traces. Returns undefined if another exporter is active.
   */
  async reconcile(positions: readonly PartitionPosition[]): Promise<ExportTable | undefined> {
    this.checkOwner();
    this.checkWhole(positions);
    const { table } = await this.open('records');
    await table.refresh();
    const replayed = (this.#lostWatermark(table) ?? this.#readAnyWatermark(table))?.replayed;
    if (replayed !== undefined && replayed.file !== this.#justFinished) await this.finishReplay(replayed);
    this.#justFinished = undefined;
    if ((await this.#takeOver(table, positions)) === 'overtaken') return undefined;
    if ((await this.#followRestore(table, positions)) === 'overtaken') return undefined;
    return (await this.#followRecovery(table, positions)) === 'overtaken' ? undefined : table;
  }

  /** A cluster that was taken over must not write alongside its successor. */
  checkOwner(): void {
    const refusal = this.#options.ownership.refusal();
    if (refusal !== undefined) throw new ExportError('foreign', refusal);
  }

  /** A leaderless partition's log start is unknown, so the offsets before it would later count as lost. */
  checkWhole(positions: readonly PartitionPosition[]): void {
    if (positions.length !== this.#options.partitionCount()) throw leaderless();
  }

  /** Adopts the table of a cluster that this one took over from, and sets aside the rows of lost records. */
  async #takeOver(table: ExportTable, positions: readonly PartitionPosition[]): Promise<AppendOutcome> {
    const before = this.#lostWatermark(table);
    if (before === undefined) return 'appended';
    const heir = { positions, ownSince: await this.#ownSince(positions), earlier: earlierIn(before) };
    // Rejects of lost records must not keep new records at the same offsets out of the table.
    if ((await this.#options.countRows('rejects')).rows > 0) {
      const { table: rejects } = await this.open('rejects');
      await rejects.refresh();
      if ((await this.#succeedIn('rejects', rejects, this.#lostWatermark(rejects), heir)) === 'overtaken')
        return 'overtaken';
    }
    return this.#succeedIn('records', table, this.#lostWatermark(table), heir);
  }

  /** A restored topic continues the tables of its deleted original, without the rows of later records. */
  async #followRestore(table: ExportTable, positions: readonly PartitionPosition[]): Promise<AppendOutcome> {
    const { source, hasTable } = this.#options;
    const original = source.restoredFrom?.();
    const before = this.#readAnyWatermark(table);
    if (original === undefined || before === undefined || !isOriginal(before, original)) return 'appended';
    checkTopicExists(await source.exists());
    if (source.nameOf(original.topicId) !== undefined) return 'appended';
    const ownSince = await this.#ownSince(positions);
    const heir = { topicId: source.topicId, positions, ownSince, earlier: earlierIn(before) };
    if (await hasTable('rejects')) {
      const { table: rejects } = await this.open('rejects');
      await rejects.refresh();
      const found = rejects.watermark && decodeWatermark(rejects.watermark);
      const theirs = found?.topicId === original.topicId ? found : undefined;
      if ((await this.#succeedIn('rejects', rejects, theirs, heir)) === 'overtaken') return 'overtaken';
    }
    return this.#succeedIn('records', table, before, heir);
  }

  async #ownSince(positions: readonly PartitionPosition[]): Promise<SurvivingTopic['ownSince']> {
    const ownSince = await this.#options.source.ownSince();
    if (positions.some(({ partition }) => !ownSince.has(partition))) throw leaderless();
    return ownSince;
  }

  /** A recovery gives the offsets of lost records to new ones, so the rows of the lost ones leave the table. */
  async #followRecovery(table: ExportTable, positions: readonly PartitionPosition[]): Promise<AppendOutcome> {
    const before = this.readWatermark(table);
    if (before === undefined) return 'appended';
    // The dead-letter table can be ahead of the main table, so it alone may have lost records.
    for (const kind of ['rejects', 'records'] as const) {
      const watermark = kind === 'records' ? before : await this.#rejectsWatermark();
      if (watermark?.topicId !== before.topicId || watermark.clusterId !== before.clusterId) continue;
      const heir = { positions, ownSince: await this.#lostSince(watermark, positions), earlier: earlierIn(before) };
      if (heir.ownSince.size === 0) continue;
      const opened = kind === 'records' ? table : (await this.open(kind)).table;
      if ((await this.#succeedIn(kind, opened, watermark, heir)) === 'overtaken') return 'overtaken';
    }
    return 'appended';
  }

  /** By partition, the offset from which the topic no longer has the records that a watermark has passed. */
  async #lostSince(
    { next }: ExportWatermark,
    positions: readonly PartitionPosition[],
  ): Promise<SurvivingTopic['ownSince']> {
    const { source } = this.#options;
    const present = new Map([...next].filter(([partition]) => partition < positions.length));
    const absent = [...next.keys()].filter((partition) => !present.has(partition));
    // A restore or a recovery can undo the addition of partitions, but this broker's metadata may just be behind.
    if (absent.length > 0) {
      if ((await source.exists()) !== true) throw leaderless();
      this.checkWhole(positions);
    }
    return new Map([...(await lostByRecovery(source, present)), ...absent.map((partition) => [partition, 0] as const)]);
  }

  /** Undefined if there are no rejects. */
  async #rejectsWatermark(): Promise<ExportWatermark | undefined> {
    const { rows } = await this.#options.countRows('rejects');
    this.#earlierRejects = rows - this.#counters.rejects;
    if (rows === 0) return undefined;
    const { table } = await this.open('rejects');
    await table.refresh();
    return table.watermark && decodeWatermark(table.watermark);
  }

  /** Undefined unless the table belongs to a cluster that this one took over. */
  #lostWatermark({ watermark }: ExportTable): ExportWatermark | undefined {
    const predecessor = this.#options.ownership.predecessor();
    const found = predecessor?.isTakenOver === true && watermark ? decodeWatermark(watermark) : undefined;
    return found?.clusterId === predecessor?.clusterId ? found : undefined;
  }

  async #succeedIn(
    kind: TableKind,
    table: ExportTable,
    before: ExportWatermark | undefined,
    heir: Omit<SurvivingTopic, 'clusterId' | 'exporterId'>,
  ): Promise<AppendOutcome> {
    const { ownership, source, random, log, encoder, readFiles, openSuperseded } = this.#options;
    if (before === undefined) return 'appended';
    const { clusterId } = ownership;
    const succession = planSuccession(before, {
      ...heir,
      clusterId,
      exporterId: toHex(random.bytes(8)),
      // Rows of an earlier topic with the same name are never superseded.
      ownSince: (heir.topicId ?? before.topicId) === source.topicId ? heir.ownSince : new Map(),
    });
    const rows = new SupersededRows({
      table,
      files: () => readFiles(kind),
      openAside: (columns) => openSuperseded(kind, columns),
      encoder,
      random,
    });
    const outcome = await rows.setAside(succession);
    if (outcome === 'overtaken') return outcome;
    const superseded = Object.fromEntries(succession.superseded);
    log.info(
      { table: table.location, of: before.clusterId, superseded },
      'The export continues without the rows of lost records',
    );
    return outcome;
  }

  /** The second commit of a replay, which replaces the dead-letter file. Idempotent. */
  async finishReplay({ file, rest, records }: ReplayedFile): Promise<void> {
    const { maintenance } = await this.open('rejects');
    const by = rest.map((each) => ({ ...each, partition: [], columns: new Map(), splitOffsets: [] }));
    await maintenance.replaceRows(file, by, records);
    this.#justFinished = file;
  }

  /** `table` must be freshly loaded. */
  async newIdentity(table: ExportTable): Promise<ExporterIdentity> {
    const { ownership, source, random, log } = this.#options;
    const { clusterId } = ownership;
    const before = this.#readAnyWatermark(table);
    const identity = { clusterId, topicId: source.topicId, exporterId: toHex(random.bytes(8)) };
    if (before === undefined) return { ...identity, earlier: [], earlierRejects: [] };
    const { earlier, earlierRejects } = before;
    if (before.topicId === source.topicId) return { ...identity, earlier, earlierRejects };
    // The table belongs to another incarnation of the topic. Ours is the later one only if it still exists.
    checkTopicExists(await source.exists());
    const owner = source.nameOf(before.topicId);
    if (owner !== undefined) {
      throw new ExportError(
        'foreign',
        `${table.location} has the records of topic ${owner}: set another iceberg.table`,
      );
    }
    log.info(
      { event: 'export-topic-recreated', topic: source.topic },
      'The topic was created again. Its records are appended after those of the deleted topic',
    );
    await this.#fenceRejects(before, identity.exporterId);
    return { ...identity, ...(await this.earlierTopics(table)) };
  }

  /** What deleted topics have left in a table that has no watermark of this topic yet. */
  async earlierTopics(table: ExportTable): Promise<Pick<ExportWatermark, 'earlier' | 'earlierRejects'>> {
    const before = this.#readAnyWatermark(table);
    if (before === undefined) return { earlier: [], earlierRejects: [] };
    const unpassed = await this.#unpassedRejects(before);
    return { earlier: exportedRows(before), earlierRejects: [...before.earlierRejects, ...unpassed] };
  }

  /** Keeps a deleted topic's exporter from adding rejects after they were counted. */
  async #fenceRejects({ clusterId, topicId }: ExportWatermark, exporterId: string): Promise<void> {
    if (!(await this.#options.hasTable('rejects'))) return;
    const { table } = await this.open('rejects');
    await table.refresh();
    const found = table.watermark && decodeWatermark(table.watermark);
    if (found?.topicId !== topicId || found.clusterId !== clusterId) return;
    if ((await table.append({ files: [], watermark: encodeWatermark({ ...found, exporterId }) })) === 'overtaken')
      throw new ExportError('unavailable', 'Another broker is still exporting the deleted topic');
  }

  /** Ranges in which a deleted topic may have left pending rejects, if its exporter stopped between the commits. */
  async #unpassedRejects({ topicId, next }: ExportWatermark): Promise<readonly PartitionRange[]> {
    const refused = await this.#rejectsWatermark();
    if (refused?.topicId !== topicId) return [];
    return [...refused.next]
      .map(([partition, { offset: to }]) => ({ partition, from: next.get(partition)?.offset ?? 0, to }))
      .filter(({ from, to }) => from < to);
  }

  /** Undefined if this topic was never exported to the table. */
  readWatermark(table: ExportTable): ExportWatermark | undefined {
    const watermark = this.#readAnyWatermark(table);
    return watermark?.topicId === this.#options.source.topicId ? watermark : undefined;
  }

  /** Also returns the watermark of an earlier topic with the same name. */
  #readAnyWatermark({ watermark: properties, location }: ExportTable): ExportWatermark | undefined {
    const { clusterId } = this.#options.ownership;
    if (properties === undefined) return undefined;
    const watermark = decodeWatermark(properties);
    if (watermark === undefined) {
      throw new ExportError('foreign', `This version cannot read the watermark of ${location}`);
    }
    if (watermark.clusterId !== clusterId) {
      const isRestored = this.#options.ownership.predecessor()?.clusterId === watermark.clusterId;
      const remedy = isRestored ? 'take over if that cluster is gone for good (flotilla backup take-over), ' : '';
      throw new ExportError(
        'foreign',
        `${location} belongs to cluster ${watermark.clusterId}, but this is cluster ${clusterId}: ${remedy}change iceberg.namespace, or drop the table`,
      );
    }
    return watermark;
  }
}

/** The fields, at any depth, whose columns were all dropped. */
function omittedTypedFields({ schema, origins: { typed = [] } }: ExportTable): string[] {
  const ids = new Set([0, ...allFields(schema.fields).map(({ id }) => id)]);
  const kept = new Set(typed.filter(({ id }) => ids.has(id)).map(({ parent, field }) => `${parent} ${field}`));
  return [
    ...new Set(
      typed.filter(({ parent, field }) => ids.has(parent) && !kept.has(`${parent} ${field}`)).map(({ field }) => field),
    ),
  ];
}

function leaderless(): ExportError {
  return new ExportError('unavailable', 'Some partitions have no leader');
}
