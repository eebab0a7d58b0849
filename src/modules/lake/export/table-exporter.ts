/**
 * Exports one topic to one table, each record exactly once. It reads the committed records after the watermark, writes
 * data files, and appends them together with the next watermark. The table is the source of truth: a new exporter
 * resumes at its watermark, whatever the previous one had in progress.
 */

import type {
  Duplicates,
  ExportStatus,
  RejectsSummary,
  Replay,
  Rewind,
  RewindTarget,
  SplitField,
  VerifiedPartition,
} from '../../../admin-api/lake.ts';
import { TableError } from '../../../iceberg/table-error.ts';
import { backoffMs } from '../../../std/backoff.ts';
import { flotillaCommand } from '../../../std/command-text.ts';
import type { TimerHandle, Timers } from '../../../std/environment.ts';
import { messageOf } from '../../../std/message-of.ts';
import { Semaphore } from '../../../std/semaphore.ts';
import { errorTypeOf } from './export-error.ts';
import type { Committed, ExportRun, Moment } from './export-run.ts';
import { type ExportCounters, newCounters } from './export-status.ts';
import { findDuplicates } from './find-duplicates.ts';
import { summarizeRejects } from './summarize-rejects.ts';
import { type Mismatch, mismatchOf, TableRepairs } from './table-repairs.ts';
import type { PartitionPosition } from './topic-cursor.ts';
import { remakeHint, TopicTables, type TopicTablesOptions } from './topic-tables.ts';

const BACKOFF_MS_MIN = 500;
const BACKOFF_MS_MAX = 30_000;
/** If no cycle completes for this long beyond the interval, a lag of 0 records is no longer trusted. */
const SILENCE_MS_MAX = 300_000;
const REJECTING_MS = 3_600_000;
/** Rows are counted after an hour, then slightly more often than daily, so a one-day alert window has no gap. */
const FIRST_COMPARE_MS = 3_600_000;
const COMPARE_MS = 23 * 3_600_000;

export interface TableExporterOptions extends TopicTablesOptions {
  /** Shared by a broker's exporters to bound their memory. */
  readonly gate: Semaphore;
  readonly timers: Timers;
}

export class TableExporter {
  readonly counters: ExportCounters = newCounters();
  readonly #options: TableExporterOptions;
  readonly #tables: TopicTables;
  readonly #repairs: TableRepairs;
  /** Serializes operations on the tables. */
  readonly #turn = new Semaphore(1);
  #run: ExportRun | undefined;
  /** While there is no run, the lag counts from this time. */
  #behindSinceMs: number;
  #positions: readonly PartitionPosition[] = [];
  #problem: string | undefined;
  #failures = 0;
  #rejected = { count: 0, lastMs: Number.NEGATIVE_INFINITY };
  #omittedFields: readonly string[] = [];
  #splitFields: readonly SplitField[] = [];
  #comparesMs: number;
  #isPaused = false;
  #isStopped = false;
  #isTriggered = false;
  #wake: (() => void) | undefined;

  constructor(options: TableExporterOptions) {
    this.#options = options;
    this.#behindSinceMs = options.clock.monotonicMs();
    this.#comparesMs = options.clock.monotonicMs() + FIRST_COMPARE_MS;
    this.#tables = new TopicTables(options, this.counters);
    this.#repairs = new TableRepairs(options, this.#tables);
  }

  /** Resolves when it has stopped. */
  async run(): Promise<void> {
    const { clock, settings } = this.#options;
    while (!this.#isStopped) {
      const beganMs = clock.monotonicMs();
      const outcome = await this.#attempt();
      const tookMs = clock.monotonicMs() - beganMs;
      if (!this.#isPaused) this.counters.cycleSeconds.observe(tookMs / 1000);
      const count = this.counters.rejects;
      if (count > this.#rejected.count) this.#rejected = { count, lastMs: beganMs + tookMs };
      if (outcome === 'more') continue;
      const retryMs = backoffMs(BACKOFF_MS_MIN, this.#failures, BACKOFF_MS_MAX);
      await this.#pause(outcome === 'failed' ? retryMs : Math.max(0, settings().commitIntervalMs - tookMs));
    }
    await this.#turn.run(async () => this.#endRun());
  }

  /** Does not wait for work in progress, which is safe to abandon. */
  stop(): void {
    this.#isStopped = true;
    this.#wake?.();
  }

  /** Starts a cycle now, or right after the current one, which may have missed the newest records. */
  trigger(): void {
    this.#isTriggered = true;
    this.#wake?.();
  }

  /** Compares the table with what was exported. */
  async verify(): Promise<readonly VerifiedPartition[]> {
    const partitions = await this.#inTurn(() => this.#repairs.verify());
    this.#found(mismatchOf(partitions));
    return partitions;
  }

  #found({ duplicates, missing }: Mismatch): void {
    if (duplicates + missing === 0) return;
    const { counters } = this;
    // Known mismatches count again, so that the alert lasts until they are fixed.
    counters.duplicates += duplicates;
    counters.missing += missing;
    this.#options.log.error(
      { ...this.#names, duplicates, missing },
      `The table has duplicate or missing records. For details: ${flotillaCommand('lake', 'verify', { operand: this.#options.source.topic })}`,
    );
  }

  /** The export goes on meanwhile, because the search only reads. */
  async duplicates(field: string): Promise<Duplicates> {
    const { schema, origins } = await this.#inTurn(async () => (await this.#tables.open('records')).table);
    return findDuplicates({ schema, origins, files: this.#options.readFiles('records') }, field);
  }

  rejects(): Promise<RejectsSummary> {
    return this.#inTurn(() => summarizeRejects(this.#options.readFiles('rejects')));
  }

  /** Retries the records in the dead-letter table. */
  replay(): Promise<Replay> {
    return this.#repair(() => this.#repairs.replay());
  }

  /** Moves the export to other offsets. Without `isConfirmed`, only reports the effect. */
  rewind(to: RewindTarget, isConfirmed: boolean): Promise<Rewind> {
    return this.#repair(() => this.#repairs.rewind(to, isConfirmed));
  }

  /** Ends the current run, so that the export reads the watermark again after `task`. */
  async #repair<Result>(task: () => Promise<Result>): Promise<Result> {
    try {
      return await this.#inTurn(() => {
        this.#endRun();
        return task();
      });
    } finally {
      this.trigger();
    }
  }

  #inTurn<Result>(task: () => Promise<Result>): Promise<Result> {
    return this.#turn.run(() => this.#options.gate.run(task));
  }

  get status(): ExportStatus {
    const { next, completeUntil } = this.#run?.committed ?? nothingSince(this.#behindSinceMs);
    const lagRecords = this.#positions.reduce(
      (sum, { partition, logStartOffset, endOffset }) =>
        sum + Math.max(0, endOffset - Math.max(logStartOffset, next.get(partition) ?? 0)),
      0,
    );
    const sinceMs = this.#options.clock.monotonicMs() - completeUntil.monotonicMs;
    const isCurrent = sinceMs < this.#options.settings().commitIntervalMs + SILENCE_MS_MAX;
    return {
      topic: this.#options.source.topic,
      location: this.#tables.location,
      state: this.#problem !== undefined ? 'failing' : this.#isPaused ? 'paused' : 'running',
      problem: this.#problem,
      next,
      lagRecords,
      lagMs: lagRecords === 0 && isCurrent ? 0 : sinceMs,
      completeUntilMs: completeUntil.wallMs === 0 ? undefined : completeUntil.wallMs,
      deadLetters: this.#tables.deadLetters,
      isRejecting: this.#options.clock.monotonicMs() - this.#rejected.lastMs < REJECTING_MS,
      omittedFields: this.#omittedFields,
      splitFields: this.#splitFields,
      ignoredMode: this.#options.settings().ignoredMode,
    };
  }

  async #attempt(): Promise<'more' | 'done' | 'failed'> {
    this.#isPaused = this.#options.settings().isPaused;
    try {
      // Keep the lag current: a cycle may fail before it fetches the end offsets.
      if (this.#isPaused || this.#problem !== undefined) await this.#poll();
      if (this.#isPaused) return 'done';
      const isMore = await this.#inTurn(() => this.#cycle().catch((error: unknown) => this.#cycleFailed(error)));
      if (this.#problem !== undefined)
        this.#options.log.info({ event: 'export-resumed', ...this.#names }, 'The export has resumed');
      this.#problem = undefined;
      this.#failures = 0;
      this.counters.cyclesSucceeded++;
      return isMore ? 'more' : 'done';
    } catch (error) {
      this.#failed(error);
      return 'failed';
    }
  }

  #failed(error: unknown): void {
    const type = errorTypeOf(error);
    const message = messageOf(error);
    const problem = isDropped(error) ? `${message}: ${remakeHint(this.#options.source.topic)}` : message;
    if (problem !== this.#problem) {
      const details = type === 'internal' && error instanceof Error ? { stack: error.stack } : {};
      this.#options.log.error(
        { event: 'export-failed', ...this.#names, type, problem, ...details },
        'The export of a topic failed; retrying',
      );
    }
    this.#problem = problem;
    this.#failures++;
    this.counters.cyclesFailed++;
    this.counters.errors.set(type, (this.counters.errors.get(type) ?? 0) + 1);
  }

  get #names(): object {
    return { topic: this.#options.source.topic, table: this.#tables.location };
  }

  /** Fetches the partitions' end offsets. Returns the time of the request if all partitions responded. */
  async #poll(): Promise<Moment | undefined> {
    const { source, clock, partitionCount } = this.#options;
    const askedAt = { wallMs: Math.round(clock.wallMs()), monotonicMs: clock.monotonicMs() };
    this.#positions = await source.positions();
    if (this.#positions.length !== partitionCount()) return undefined;
    this.#run?.noteEnds(this.#positions, askedAt);
    return askedAt;
  }

  /** Returns true if a backlog remains. */
  async #cycle(): Promise<boolean> {
    const completeAt = await this.#poll();
    if (this.#isStopped) return false;
    this.#tables.checkOwner();
    const positions = this.#positions;
    if (this.#run === undefined) {
      this.#run = await this.#tables.begin(positions);
      if (completeAt !== undefined) this.#run?.noteEnds(positions, completeAt);
    }
    const outcome = await this.#run?.advance(positions, completeAt);
    this.#omittedFields = this.#tables.omittedFields();
    this.#splitFields = this.#tables.splitFields();
    if (outcome === 'done') await this.#keep();
    if (outcome === 'more' || outcome === 'done') return outcome === 'more';
    this.#endRun();
    // The next run sets the rows of the lost records aside.
    if (outcome === 'recovered') return true;
    this.#options.log.info(
      { event: 'export-watermark-moved', ...this.#names },
      "Another writer changed the table's watermark or columns; resuming from its watermark",
    );
    return false;
  }

  /** The next run recreates a dropped dead-letter table. A dropped main table needs a rewind. */
  #cycleFailed(error: unknown): never {
    if (isDropped(error)) {
      this.#endRun();
      this.#tables.forget(['rejects']);
    } else if (this.#tables.lacksPartitionColumn) {
      this.#endRun();
      this.#tables.forget(['records']);
    }
    throw error;
  }

  #endRun(): void {
    this.#behindSinceMs = this.#run?.committed.completeUntil.monotonicMs ?? this.#behindSinceMs;
    this.#run?.end();
    this.#run = undefined;
  }

  async #keep(): Promise<void> {
    await this.#tables.keep();
    const nowMs = this.#options.clock.monotonicMs();
    if (nowMs < this.#comparesMs) return;
    this.#comparesMs = nowMs + COMPARE_MS;
    this.#found(await this.#repairs.compareCounts());
  }

  async #pause(ms: number): Promise<void> {
    if (!this.#isStopped && !this.#isTriggered) {
      let timer: TimerHandle | undefined;
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
        timer = this.#options.timers.after(ms, resolve);
      });
      timer?.cancel();
      this.#wake = undefined;
    }
    this.#isTriggered = false;
  }
}

function nothingSince(monotonicMs: number): Committed {
  return { next: new Map(), completeUntil: { wallMs: 0, monotonicMs } };
}

function isDropped(error: unknown): boolean {
  return error instanceof TableError && error.kind === 'gone';
}
