/**
 * The table of a topic, and the one beside it for what does not fit, as their exporter has them open: where they stand, and how an export
 * goes on from there.
 */

import type { AppendOutcome, ExportTable, TableMaintenance } from '../../../iceberg/export-table.ts';
import type { RowCount } from '../../../iceberg/row-count.ts';
import type { Field } from '../../../iceberg/table-schema.ts';
import { flotillaCommand } from '../../../std/command-text.ts';
import type { Clock, Random } from '../../../std/environment.ts';
import { toHex } from '../../../std/hex.ts';
import type { Log } from '../../../std/log.ts';
import type { Encoder, PartitionSpec, TableMode } from './encoder.ts';
import { ExportError } from './export-error.ts';
import { ExportRun } from './export-run.ts';
import type { ExportCounters } from './export-status.ts';
import {
  decodeWatermark,
  type ExporterIdentity,
  type ExportWatermark,
  type PartitionRange,
  type ReplayedFile,
} from './export-watermark.ts';
import { earlierIn, exportedRows } from './exported-rows.ts';
import type { LiveFile } from './live-files.ts';
import { lostByRecovery } from './lost-by-recovery.ts';
import { RejectsTable } from './rejects-table.ts';
import { type Heir, succeed } from './succeed.ts';
import { SupersededRows } from './superseded-rows.ts';
import { TableAppender } from './table-appender.ts';
import { TableKeeper } from './table-keeper.ts';
import { TableWriter } from './table-writer.ts';
import { type PartitionPosition, type RecordSource, TopicCursor } from './topic-cursor.ts';

export interface ExportSettings {
  readonly mode: TableMode;
  readonly partitionSpec: PartitionSpec;
  readonly commitIntervalMs: number;
  readonly isPaused: boolean;
}

export interface OpenedTable {
  readonly table: ExportTable;
  readonly maintenance: TableMaintenance;
}

/** The table of a topic, or the one beside it for what does not fit. */
export type TableKind = 'records' | 'rejects';

/** Whose tables an exporter may write to. */
export interface TableOwnership {
  /** This one. */
  readonly clusterId: string;
  /** Why it writes to none any more: another cluster took over. Undefined: it does. */
  refusal(): string | undefined;
  /** The cluster that this one was restored from; undefined: none. */
  predecessor(): { readonly clusterId: string; readonly isTakenOver: boolean } | undefined;
}

export interface TopicTablesOptions {
  readonly ownership: TableOwnership;
  readonly source: RecordSource;
  readonly partitionCount: () => number;
  readonly settings: () => ExportSettings;
  readonly openTable: (kind: TableKind) => Promise<OpenedTable>;
  /** For rows that a lost cluster exported beyond what this one has; a new table gets these columns. */
  readonly openSuperseded: (kind: TableKind, columns: readonly Field[]) => Promise<ExportTable>;
  /** None if there is no such table. */
  readonly readFiles: (kind: TableKind) => AsyncIterable<LiveFile>;
  readonly countRows: (kind: TableKind) => Promise<RowCount>;
  readonly encoder: Encoder;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
}

/** What to do about a table that was dropped. */
export function remakeHint(topic: string): string {
  return `\`${flotillaCommand('lake', 'rewind', { operand: topic }, '--to', 'earliest', '--yes')}\` exports again what the topic still has`;
}

export class TopicTables {
  readonly #options: TopicTablesOptions;
  readonly #counters: ExportCounters;
  readonly #opened = new Map<TableKind, OpenedTable>();
  readonly #keepers = new Map<TableKind, TableKeeper>();
  /** A file that has left the rejects since the last {@link begin}. To find that out again takes all their manifests. */
  #justFinished: string | undefined;

  constructor(options: TopicTablesOptions, counters: ExportCounters) {
    this.#options = options;
    this.#counters = counters;
  }

  get location(): string | undefined {
    return this.#opened.get('records')?.table.location;
  }

  async open(kind: TableKind): Promise<OpenedTable> {
    const known = this.#opened.get(kind);
    if (known !== undefined) return known;
    const { openTable, encoder, clock, random } = this.#options;
    const opened = await openTable(kind);
    this.#opened.set(kind, opened);
    this.#keepers.set(kind, new TableKeeper({ ...opened, encoder, clock, random }));
    return opened;
  }

  /** They may have been dropped: they are opened again when they are needed. */
  forget(kinds: readonly TableKind[] = ['records', 'rejects']): void {
    for (const kind of kinds) {
      this.#opened.delete(kind);
      this.#keepers.delete(kind);
    }
  }

  /** What fails here is done later, or by somebody else. */
  async keep(): Promise<void> {
    for (const keeper of this.#keepers.values()) {
      try {
        await keeper.keep();
      } catch (error) {
        this.#options.log.warn({ table: this.location, error: String(error) }, 'A table could not be maintained now');
      }
    }
  }

  async mergeRejects(): Promise<void> {
    await this.open('rejects');
    await this.#keepers.get('rejects')!.mergeFiles();
  }

  /** Behind the watermark of the table, if it has one for this topic. Undefined: another exporter is at it. */
  async begin(positions: readonly PartitionPosition[]): Promise<ExportRun | undefined> {
    const { source, encoder, clock, random, settings, readFiles } = this.#options;
    const table = await this.reconcile(positions);
    if (table === undefined) return undefined;
    const identity = await this.newIdentity(table);
    const watermark = this.readWatermark(table);
    if (watermark === undefined && positions.some(({ exportedOffset }) => exportedOffset !== undefined)) {
      this.forget();
      throw new ExportError(
        'gone',
        `${table.location} has nothing of this topic any more: ${remakeHint(source.topic)}`,
      );
    }
    const cursor = watermark === undefined ? TopicCursor.atStart(positions) : new TopicCursor(watermark);
    const completeUntilMs = watermark?.completeUntilMs ?? 0;
    if (watermark !== undefined) await source.noteExported(cursor.offsets);
    const { mode, partitionSpec } = settings();
    const counters = this.#counters;
    const run = new ExportRun(
      {
        source,
        appender: new TableAppender(table),
        writer: new TableWriter({ table, mode, partitionSpec, encoder, random }),
        openRejects: async (current) => {
          const { table: rejects } = await this.open('rejects');
          return RejectsTable.open({ table: rejects, files: () => readFiles('rejects'), counters }, current);
        },
        identity,
        clock,
        counters,
        commitIntervalMs: () => settings().commitIntervalMs,
      },
      cursor,
      completeUntilMs,
    );
    // What does not fit depends on the columns, which may have changed since an exporter that ended refused some records.
    return mode === 'raw' || (await run.openRejects()) ? run : undefined;
  }

  /**
   * Finishes what a replay left, and follows a take-over or a recovery. That must precede every new watermark, which
   * would erase their traces. Gives the table, or undefined if another exporter is at it.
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
    return (await this.#followRecovery(table, positions)) === 'overtaken' ? undefined : table;
  }

  /** An old cluster that came back must not write beside its heir. */
  checkOwner(): void {
    const refusal = this.#options.ownership.refusal();
    if (refusal !== undefined) throw new ExportError('foreign', refusal);
  }

  /** What a partition without a leader has is not known, and its first records would count as lost later. */
  checkWhole(positions: readonly PartitionPosition[]): void {
    if (positions.length !== this.#options.partitionCount()) throw leaderless();
  }

  /** The table of a cluster that is gone for good becomes that of this one, without what this one does not have. */
  async #takeOver(table: ExportTable, positions: readonly PartitionPosition[]): Promise<AppendOutcome> {
    const before = this.#lostWatermark(table);
    if (before === undefined) return 'appended';
    const ownSince = await this.#options.source.ownSince();
    if (positions.some(({ partition }) => !ownSince.has(partition))) throw leaderless();
    const heir = { positions, ownSince, earlier: earlierIn(before) };
    // Else they would keep the new records at their offsets out of the table.
    if ((await this.#options.countRows('rejects')).rows > 0) {
      const { table: rejects } = await this.open('rejects');
      await rejects.refresh();
      if ((await this.#succeedIn('rejects', rejects, this.#lostWatermark(rejects), heir)) === 'overtaken')
        return 'overtaken';
    }
    return this.#succeedIn('records', table, this.#lostWatermark(table), heir);
  }

  /** A recovery gives the offsets of lost records to new ones, so the rows of the lost ones leave the table. */
  async #followRecovery(table: ExportTable, positions: readonly PartitionPosition[]): Promise<AppendOutcome> {
    const before = this.readWatermark(table);
    if (before === undefined) return 'appended';
    // The rejects are ahead of the table if an exporter ended between the two, so they alone may have lost records.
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
  async #lostSince({ next }: ExportWatermark, positions: readonly PartitionPosition[]): Promise<Heir['ownSince']> {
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
    if ((await this.#options.countRows('rejects')).rows === 0) return undefined;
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
    heir: Omit<Heir, 'clusterId' | 'exporterId'>,
  ): Promise<AppendOutcome> {
    const { ownership, source, random, log, encoder, readFiles, openSuperseded } = this.#options;
    if (before === undefined) return 'appended';
    const { clusterId } = ownership;
    const succession = succeed(before, {
      ...heir,
      clusterId,
      exporterId: toHex(random.bytes(8)),
      // Of an earlier topic of that name nothing is superseded.
      ownSince: before.topicId === source.topicId ? heir.ownSince : new Map(),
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
      'The table continues without the rows of lost records',
    );
    return outcome;
  }

  /** What a replay left to do between the two tables; it may have been done, by whoever was at it. */
  async finishReplay({ file, rest, records }: ReplayedFile): Promise<void> {
    const { maintenance } = await this.open('rejects');
    const by = rest.map((each) => ({ ...each, partition: [], columns: new Map(), splitOffsets: [] }));
    await maintenance.replaceRows(file, by, records);
    this.#justFinished = file;
  }

  /** For a table that was looked at just now. */
  async newIdentity(table: ExportTable): Promise<ExporterIdentity> {
    const { ownership, source, random, log } = this.#options;
    const { clusterId } = ownership;
    const before = this.#readAnyWatermark(table);
    const identity = { clusterId, topicId: source.topicId, exporterId: toHex(random.bytes(8)) };
    if (before === undefined) return { ...identity, earlier: [], earlierRejects: [] };
    const { earlier, earlierRejects } = before;
    if (before.topicId === source.topicId) return { ...identity, earlier, earlierRejects };
    // Of two topics that had this name one after the other, only the later one still exists.
    const exists = await source.exists();
    if (exists === undefined)
      throw new ExportError('unavailable', 'Whether the topic still exists can not be told now');
    if (!exists) {
      throw new ExportError(
        'foreign',
        'The topic was deleted and created anew, and this broker does not know of it yet',
      );
    }
    log.info(
      { event: 'export-topic-recreated', topic: source.topic },
      'The records of a new topic follow those of an earlier one in its table',
    );
    const unpassed = await this.#unpassedRejects(before);
    return { ...identity, earlier: exportedRows(before), earlierRejects: [...earlierRejects, ...unpassed] };
  }

  /** Where there may be rejects that the table of a deleted topic never got to: its exporter ended between the two tables. */
  async #unpassedRejects({ topicId, next }: ExportWatermark): Promise<readonly PartitionRange[]> {
    const refused = await this.#rejectsWatermark();
    if (refused?.topicId !== topicId) return [];
    return [...refused.next]
      .map(([partition, { offset: to }]) => ({ partition, from: next.get(partition)?.offset ?? 0, to }))
      .filter(({ from, to }) => from < to);
  }

  /** Undefined for a table that has nothing of this topic. */
  readWatermark(table: ExportTable): ExportWatermark | undefined {
    const watermark = this.#readAnyWatermark(table);
    return watermark?.topicId === this.#options.source.topicId ? watermark : undefined;
  }

  /** Of this topic, or of an earlier one. */
  #readAnyWatermark({ watermark: properties, location }: ExportTable): ExportWatermark | undefined {
    const { clusterId } = this.#options.ownership;
    if (properties === undefined) return undefined;
    const watermark = decodeWatermark(properties);
    if (watermark === undefined) {
      throw new ExportError('foreign', `The watermark of ${location} can not be read by this version`);
    }
    if (watermark.clusterId !== clusterId) {
      const isRestored = this.#options.ownership.predecessor()?.clusterId === watermark.clusterId;
      const remedy = isRestored ? 'say that that one is gone for good (flotilla backup take-over), ' : '';
      throw new ExportError(
        'foreign',
        `${location} has the records of cluster ${watermark.clusterId}, and this is ${clusterId}: ${remedy}give iceberg.namespace another name, or drop the table`,
      );
    }
    return watermark;
  }
}

function leaderless(): ExportError {
  return new ExportError('unavailable', 'Some partitions have no leader now');
}
