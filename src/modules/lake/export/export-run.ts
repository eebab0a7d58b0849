/**
 * One run of an export: from reading the table's watermark until another exporter, a recovery or an operator command
 * ends it. Files are written as records arrive, and are appended together with the next watermark.
 */

import type { DataFile } from '../../../iceberg/data-file.ts';
import type { AppendOutcome, AppendRequest } from '../../../iceberg/export-table.ts';
import { assert } from '../../../std/assert.ts';
import type { Clock } from '../../../std/environment.ts';
import { eraOf } from '../../../std/term-era.ts';
import type { WorkBudgets } from '../../../std/work-budgets.ts';
import type { RecordSlice } from './encoder.ts';
import { ExportError } from './export-error.ts';
import type { ExportCounters } from './export-status.ts';
import type { NextOffset } from './export-watermark.ts';
import { decodeWatermark, type ExporterIdentity, type ExportWatermark, encodeWatermark } from './export-watermark.ts';
import { lostByRecovery } from './lost-by-recovery.ts';
import type { RejectsTable } from './rejects-table.ts';
import type { TableAppender } from './table-appender.ts';
import type { TableWriter, WrittenFiles } from './table-writer.ts';
import type { PartitionPosition, RecordSource, TopicCursor } from './topic-cursor.ts';

const LAST_COMMITS_MAX = 10;

export interface Moment {
  readonly wallMs: number;
  readonly monotonicMs: number;
}

/** The progress that is committed to the table. */
export interface Committed {
  readonly next: ReadonlyMap<number, number>;
  /** Everything acknowledged before this moment is exported. */
  readonly completeUntil: Moment;
}

export interface ExportRunOptions {
  readonly source: RecordSource;
  readonly appender: TableAppender;
  readonly writer: TableWriter;
  /** Opens the dead-letter table. Undefined if another exporter is active. */
  readonly openRejects: (current: ExportWatermark) => Promise<RejectsTable | undefined>;
  readonly identity: ExporterIdentity;
  readonly clock: Clock;
  readonly budgets: WorkBudgets;
  readonly counters: ExportCounters;
  readonly commitIntervalMs: () => number;
}

interface Append extends AppendRequest {
  readonly committed: Committed;
  readonly becomes: ExportWatermark;
  /** The commit has been attempted. */
  isGiven: boolean;
}

export class ExportRun {
  readonly #options: ExportRunOptions;
  /** Positioned after the records in {@link #files}. */
  #cursor: TopicCursor;
  #committed: Committed;
  /** The committed watermark. */
  #watermark: ExportWatermark;
  /** Opened on demand. */
  #rejects: RejectsTable | undefined;
  /** Written, and not appended yet. */
  #files: DataFile[] = [];
  #completeUntil: Moment;
  #appendedMs: number;
  /** When reading began for the next append. */
  #readMs = 0;
  /** An append with an unknown outcome. It is resolved before anything else is done. */
  #append: Append | undefined;

  constructor(options: ExportRunOptions, cursor: TopicCursor, completeUntilMs: number) {
    this.#options = options;
    this.#cursor = cursor;
    const { clock } = options;
    const monotonicMs = clock.monotonicMs();
    const behindMs = completeUntilMs === 0 ? 0 : Math.max(0, clock.wallMs() - completeUntilMs);
    this.#appendedMs = monotonicMs;
    this.#completeUntil = { wallMs: completeUntilMs, monotonicMs: monotonicMs - behindMs };
    this.#committed = { next: cursor.offsets, completeUntil: this.#completeUntil };
    this.#watermark = watermarkOf(options.identity, cursor, completeUntilMs);
  }

  get committed(): Committed {
    return this.#committed;
  }

  /** Advances `completeUntil` without a commit if there are no new records. */
  noteEnds(positions: readonly PartitionPosition[], askedAt: Moment): void {
    const { next } = this.#committed;
    const isComplete = positions.every(({ partition, endOffset }) => endOffset === (next.get(partition) ?? 0));
    if (isComplete) this.#committed = { next, completeUntil: askedAt };
  }

  /**
   * Exports up to one task. `completeAt` is when `positions` were requested, if all partitions responded. `overtaken`
   * means that another writer moved the watermark, which ends this run.
   */
  async advance(
    positions: readonly PartitionPosition[],
    completeAt: Moment | undefined,
  ): Promise<'more' | 'done' | 'overtaken' | 'recovered'> {
    if (this.#append !== undefined && (await this.#settle(this.#append)) === 'overtaken') return 'overtaken';
    const { source, clock, budgets, counters, commitIntervalMs } = this.#options;
    const ends = new Map(positions.map(({ partition, endOffset }) => [partition, endOffset]));
    if (await this.#isRecovered((partition, { offset }) => offset > (ends.get(partition) ?? offset)))
      return 'recovered';
    this.#checkEnds(positions, this.#cursor);
    // Before the cursor is copied, or a failed cycle would count these records again.
    counters.lostRecords += this.#cursor.skipLost(positions, this.#rejects?.pending.certain);
    if (this.#files.length === 0) this.#readMs = clock.monotonicMs();
    const cursor = this.#cursor.copy();
    const slices = await cursor.take(source, positions, budgets.exportTaskBytes);
    const eraAfter = (partition: number): number => eraOf(cursor.next.get(partition)?.epoch ?? 0);
    if (await this.#isRecovered((partition, { epoch }) => epoch >= 0 && eraAfter(partition) > eraOf(epoch))) {
      return 'recovered';
    }
    if (slices.length > 0) {
      const written = await this.#write(slices);
      if (written === 'overtaken') return written;
      this.#files.push(...written.files);
      this.#rejects?.add(written.rejects);
      for (const { partition, otherOffsets } of written.unreadable) cursor.countWithoutRows(partition, otherOffsets);
    }
    this.#cursor = cursor;
    const isBehind = cursor.lag(positions) > 0;
    if (!isBehind && completeAt !== undefined) this.#completeUntil = completeAt;
    const isDue = clock.monotonicMs() - this.#appendedMs >= commitIntervalMs();
    const isMuch = this.#files.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0) >= budgets.exportAppendBytes;
    if (isBehind && slices.length > 0) budgets.filled(isMuch ? 'exportAppendBytes' : 'exportTaskBytes');
    if (this.#hasMoved && (!isBehind || isDue || isMuch)) {
      this.#append = this.#newAppend(cursor);
      if ((await this.#settle(this.#append)) === 'overtaken') return 'overtaken';
    }
    return isBehind && slices.length > 0 ? 'more' : 'done';
  }

  /** Deletes the files that were never passed to a commit. All others may be in the table, now or later. */
  end(): void {
    const { writer, appender } = this.#options;
    writer.discard([{ table: appender.table, files: this.#files }]);
    if (this.#append?.isGiven === false) writer.discard([{ table: appender.table, files: this.#append.files }]);
    if (this.#rejects !== undefined) {
      writer.discard([{ table: this.#rejects.table, files: this.#rejects.takeFiles() }]);
    }
    this.#files = [];
    this.#append = undefined;
  }

  async #write(slices: readonly RecordSlice[]): Promise<WrittenFiles | 'overtaken'> {
    const { writer } = this.#options;
    const written = await writer.write(slices, this.#rejects, this.#files);
    if (written !== 'needsRejects') return written;
    if (!(await this.openRejects())) return 'overtaken';
    const again = await writer.write(slices, this.#rejects, this.#files);
    assert(again !== 'needsRejects', 'The dead-letter table must be open');
    return again;
  }

  /** Returns false if another exporter is active. */
  async openRejects(): Promise<boolean> {
    if ((await this.#begin()) === 'overtaken') return false;
    this.#rejects = await this.#options.openRejects(this.#watermark);
    return this.#rejects !== undefined;
  }

  /**
   * Commits the export's start offsets before any rejects. Otherwise, if this exporter stopped after writing rejects
   * and the log start then moved, the next one would start later and no watermark would cover them.
   */
  async #begin(): Promise<AppendOutcome> {
    const { appender, identity } = this.#options;
    const { watermark } = appender.table;
    if (watermark !== undefined && decodeWatermark(watermark)?.topicId === identity.topicId) return 'appended';
    return appender.append({ files: [], watermark: encodeWatermark(this.#watermark) });
  }

  /** Whether a recovery lost records that were already read or rejected. Only suspect partitions are queried. */
  async #isRecovered(isSuspect: (partition: number, next: NextOffset) => boolean): Promise<boolean> {
    const { next } = this.#cursor;
    const pending = [...(this.#rejects?.pending.ends ?? [])].filter(
      ([partition, { offset }]) => offset > (next.get(partition)?.offset ?? 0),
    );
    const suspects = new Map([...next, ...pending].filter(([partition, end]) => isSuspect(partition, end)));
    return (await lostByRecovery(this.#options.source, suspects)).size > 0;
  }

  /** A partition that ends before its exported offset has a different history. */
  #checkEnds(positions: readonly PartitionPosition[], { next }: TopicCursor): void {
    for (const { partition, endOffset } of positions) {
      const exported = next.get(partition)?.offset ?? 0;
      if (exported <= endOffset) continue;
      throw new ExportError(
        'foreign',
        `Partition ${partition} ends at offset ${endOffset}, but ${this.#options.appender.table.location} has its records up to ${exported}: the topic was restored from an older state`,
      );
    }
  }

  get #hasMoved(): boolean {
    const { next } = this.#committed;
    return [...this.#cursor.offsets].some(([partition, offset]) => next.get(partition) !== offset);
  }

  #newAppend(cursor: TopicCursor): Append {
    const completeUntil = this.#completeUntil;
    const watermark = watermarkOf(this.#options.identity, cursor, completeUntil.wallMs);
    const files = this.#files;
    this.#files = [];
    return {
      files,
      watermark: encodeWatermark(watermark),
      committed: { next: cursor.offsets, completeUntil },
      becomes: watermark,
      isGiven: false,
    };
  }

  async #settle(append: Append): Promise<'appended' | 'overtaken'> {
    const { appender, clock, counters, source } = this.#options;
    const beganMs = clock.monotonicMs();
    try {
      // Rejects are committed first, so that a record is never missing from both tables.
      if ((await this.#rejects?.append(append.becomes)) === 'overtaken') return 'overtaken';
      append.isGiven = true;
      if ((await appender.append(append)) === 'overtaken') return 'overtaken';
    } finally {
      counters.commitSeconds.observe((clock.monotonicMs() - beganMs) / 1000);
    }
    this.#append = undefined;
    this.#appendedMs = clock.monotonicMs();
    this.#committed = append.committed;
    this.#watermark = append.becomes;
    counters.commits++;
    const rows = append.files.reduce((sum, { recordCount }) => sum + recordCount, 0);
    const bytes = append.files.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
    counters.rows += rows;
    counters.bytes += bytes;
    const commit = {
      timeMs: Math.round(clock.wallMs()),
      rows,
      bytes,
      durationMs: Math.round(this.#appendedMs - this.#readMs),
    };
    counters.lastCommits = [commit, ...counters.lastCommits].slice(0, LAST_COMMITS_MAX);
    await source.noteExported(append.committed.next);
    return 'appended';
  }
}

function watermarkOf(
  identity: ExporterIdentity,
  { first, next, lost, withoutRows }: TopicCursor,
  completeUntilMs: number,
): ExportWatermark {
  return { ...identity, first, next, lost, withoutRows, completeUntilMs };
}
