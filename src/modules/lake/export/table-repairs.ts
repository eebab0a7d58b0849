/** Operator commands on an exported topic: verify, rewind and replay. */

import type { Replay, Rewind, RewindTarget, VerifiedPartition } from '../../../admin-api/lake.ts';
import type { DataFile } from '../../../iceberg/data-file.ts';
import type { ExportTable } from '../../../iceberg/export-table.ts';
import { RecordBatch } from '../../../kafka-protocol/record-batch.ts';
import { assert } from '../../../std/assert.ts';
import type { RecordSlice } from './encoder.ts';
import { ExportError } from './export-error.ts';
import { encodeWatermark } from './export-watermark.ts';
import { exportedRows, lengthOf } from './exported-rows.ts';
import type { LiveFile } from './live-files.ts';
import { offsetsWithoutRecords } from './offsets-without-records.ts';
import { offsetsOf, planRewind } from './plan-rewind.ts';
import { slicesOfRejects, withoutOverlaps } from './replay-rejects.ts';
import { TableAppender } from './table-appender.ts';
import { TableWriter } from './table-writer.ts';
import { TopicCursor } from './topic-cursor.ts';
import type { TopicTables, TopicTablesOptions } from './topic-tables.ts';
import { type VerifiedWatermark, verifyTable } from './verify-table.ts';

export interface Mismatch {
  readonly duplicates: number;
  readonly missing: number;
}

export function mismatchOf(partitions: readonly VerifiedPartition[]): Mismatch {
  const sum = (key: keyof Mismatch): number => partitions.reduce((total, each) => total + each[key], 0);
  return { duplicates: sum('duplicates'), missing: sum('missing') };
}

export class TableRepairs {
  readonly #options: TopicTablesOptions;
  readonly #tables: TopicTables;

  constructor(options: TopicTablesOptions, tables: TopicTables) {
    this.#options = options;
    this.#tables = tables;
  }

  async verify(): Promise<readonly VerifiedPartition[]> {
    const { readFiles, countRows } = this.#options;
    const { table } = await this.#tables.open('records');
    await table.refresh();
    const watermark = this.#tables.readWatermark(table) ?? (await this.#beforeRecords(table));
    return verifyTable(watermark, {
      rows: readFiles('records'),
      rejects: readFiles('rejects'),
      countRemoved: async () => (await countRows('records')).removed + (await countRows('rejects')).removed,
    });
  }

  /** An empty watermark for a topic that has no records to export. */
  async #beforeRecords(table: ExportTable): Promise<VerifiedWatermark> {
    const positions = await this.#options.source.positions();
    this.#tables.checkWhole(positions);
    const cursor = TopicCursor.atStart(positions);
    if (cursor.lag(positions) > 0) throw nothingYet();
    return { ...cursor, ...(await this.#tables.earlierTopics(table)) };
  }

  /** A cheap approximation of {@link verify} from row counts. */
  async compareCounts(): Promise<Mismatch> {
    const { countRows } = this.#options;
    const { table } = await this.#tables.open('records');
    const watermark = this.#tables.readWatermark(table);
    if (watermark === undefined) return { duplicates: 0, missing: 0 };
    const records = await countRows('records');
    const rejects = await countRows('rejects');
    const withoutRows = [...(watermark.withoutRows?.values() ?? [])].reduce((sum, count) => sum + count, 0);
    const excess = records.rows + rejects.rows + withoutRows - lengthOf(exportedRows(watermark));
    // Counts cannot tell whether excess rows are deleted, from an earlier topic, or compacted before a rewind.
    const isClear =
      !records.hasDeletes && !rejects.hasDeletes && watermark.earlierRejects.length === 0 && withoutRows === 0;
    if (excess > 0 && !isClear) return mismatchOf(await this.verify());
    return { duplicates: Math.max(0, excess), missing: Math.max(0, -excess - records.removed - rejects.removed) };
  }

  /** Without `isConfirmed`, only reports the effect. */
  async rewind(to: RewindTarget, isConfirmed: boolean): Promise<Rewind> {
    const positions = await this.#options.source.positions();
    this.#tables.checkWhole(positions);
    this.#tables.forget();
    const table = isConfirmed ? await this.#tables.reconcile(positions) : (await this.#tables.open('records')).table;
    if (table === undefined) throw overtaken();
    const current = this.#tables.readWatermark(table);
    const rewind = planRewind(current, positions, to);
    if (!isConfirmed) return rewind.meaning;
    const identity = await this.#tables.newIdentity(table);
    const watermark = encodeWatermark({ ...identity, ...rewind, completeUntilMs: current?.completeUntilMs ?? 0 });
    if ((await table.append({ files: [], watermark })) === 'overtaken') throw overtaken();
    await this.#options.source.noteExported(offsetsOf(rewind.next));
    return rewind.meaning;
  }

  /** For each dead-letter file, appends the records that fit to the main table and then replaces the file. */
  async replay(): Promise<Replay> {
    // Merge first: each file costs two commits, and every export commit may have added one.
    if ((await this.#rejectFiles()).length > 1) {
      await this.#begin();
      await this.#tables.mergeRejects();
    }
    let replayed = 0;
    let rejects = 0;
    for (const path of await this.#rejectFiles()) {
      const done = await this.#replayFile(path);
      replayed += done.replayed;
      rejects += done.rejects;
    }
    return { replayed, rejects };
  }

  async #rejectFiles(): Promise<string[]> {
    const paths: string[] = [];
    for await (const { path } of this.#options.readFiles('rejects')) paths.push(path);
    return paths;
  }

  /** Finishes an interrupted replay, and fences other exporters from the dead-letter table. */
  async #begin(): Promise<void> {
    if ((await this.#tables.begin(await this.#options.source.positions())) === undefined) throw overtaken();
  }

  async #replayFile(path: string): Promise<Replay> {
    const { encoder, random, settings } = this.#options;
    const tables = this.#tables;
    await this.#begin();
    const { table } = await tables.open('records');
    const { table: rejects } = await tables.open('rejects');
    const appender = new TableAppender(table);
    const current = tables.readWatermark(table);
    if (current === undefined) throw nothingYet();
    const file = await this.#find(path);
    if (file === undefined) return { replayed: 0, rejects: 0 };
    const writer = new TableWriter({ table, format: settings(), encoder, replacer: tables.replacer, random });
    const records = await slicesOfRejects(file);
    if (records.length === 0) return { replayed: 0, rejects: 0 };
    // Pending rejects must stay. The next exporter skips their records only while they are in the dead-letter table.
    const refused = tables.readWatermark(rejects)?.next;
    const isAhead = ({ partition, from }: RecordSlice): boolean =>
      from >= (current.next.get(partition)?.offset ?? 0) && from < (refused?.get(partition)?.offset ?? 0);
    if (records.some(isAhead)) return { replayed: 0, rejects: records.length };
    const written: { files: DataFile[]; rejects: DataFile[] } = { files: [], rejects: [] };
    for (const slices of withoutOverlaps(records)) {
      const part = await writer.write(slices, { table: rejects, fingerprintsIn: async () => new Set() }, written.files);
      assert(part !== 'needsRejects', 'The dead-letter table must be open');
      written.files.push(...part.files);
      written.rejects.push(...part.rejects);
    }
    const replayed = written.files.reduce((sum, { recordCount }) => sum + recordCount, 0);
    // In schema mode the new reasons are stored anyway, because they may name the next config to set.
    if (replayed === 0 && settings().mode !== 'schema') {
      // The broker may lack permission to delete.
      await rejects.files.remove(written.rejects.map((each) => each.path)).catch(() => undefined);
      return { replayed, rejects: records.length };
    }
    const identity = await tables.newIdentity(table);
    const next = {
      ...current,
      ...identity,
      withoutRows: withCompacted(current.withoutRows, replayed === 0 ? [] : records),
      replayed: { file: path, records: replayed, rest: written.rejects.map(factsOf) },
    };
    const outcome = await appender.append({ files: written.files, watermark: encodeWatermark(next) });
    if (outcome === 'overtaken') throw overtaken();
    await tables.finishReplay(next.replayed);
    return { replayed, rejects: written.rejects.reduce((sum, { recordCount }) => sum + recordCount, 0) };
  }

  async #find(path: string): Promise<LiveFile | undefined> {
    for await (const file of this.#options.readFiles('rejects')) if (file.path === path) return file;
    return undefined;
  }
}

/** Older versions rejected a compacted batch as a whole, without counting its gaps. */
function withCompacted(
  withoutRows: ReadonlyMap<number, number> | undefined,
  replayed: readonly RecordSlice[],
): ReadonlyMap<number, number> {
  const counts = new Map(withoutRows);
  for (const { partition, from, batches } of replayed) {
    const count = offsetsWithoutRecords(RecordBatch.at(batches[0]!, 0)!, from);
    if (count > 0) counts.set(partition, (counts.get(partition) ?? 0) + count);
  }
  return counts;
}

function overtaken(): ExportError {
  return new ExportError('unavailable', 'Another broker is exporting this topic: try again');
}

function nothingYet(): ExportError {
  return new ExportError('unavailable', 'Nothing has been exported yet');
}

function factsOf({ path, sizeBytes, recordCount }: DataFile) {
  return { path, sizeBytes, recordCount };
}
