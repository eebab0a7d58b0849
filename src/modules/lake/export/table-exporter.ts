/**
 * Exports one topic into one table, each record exactly once: reads what is committed behind the table's watermark, writes it as
 * data files, and appends these together with the next watermark. The table is the truth: whatever was under way when an exporter
 * ended, the next one goes on behind the watermark that it finds.
 */

import type {
  ExportStatus,
  RejectsSummary,
  Replay,
  Rewind,
  RewindTarget,
  VerifiedPartition,
} from '../../../admin-api/lake.ts';
import { TableError } from '../../../iceberg/table-error.ts';
import { flotillaCommand } from '../../../std/command-text.ts';
import type { TimerHandle, Timers } from '../../../std/environment.ts';
import { messageOf } from '../../../std/message-of.ts';
import { errorTypeOf } from './export-error.ts';
import type { Committed, ExportRun, Moment } from './export-run.ts';
import { type ExportCounters, newCounters } from './export-status.ts';
import { summarizeRejects } from './summarize-rejects.ts';
import { type Mismatch, mismatchOf, TableRepairs } from './table-repairs.ts';
import { TaskGate } from './task-gate.ts';
import type { PartitionPosition } from './topic-cursor.ts';
import { remakeHint, TopicTables, type TopicTablesOptions } from './topic-tables.ts';

const BACKOFF_MS_MIN = 500;
const BACKOFF_MS_MAX = 30_000;
/** After an interval and so much more without a cycle nobody knows what the topic has by now. */
const SILENCE_MS_MAX = 300_000;
/** Rows are counted an hour after an export began here, and then every day: a little earlier, so that an alert that looks back a day goes on. */
const FIRST_COMPARE_MS = 3_600_000;
const COMPARE_MS = 23 * 3_600_000;

export interface TableExporterOptions extends TopicTablesOptions {
  /** Shared by the exporters of a broker: bounds what they hold at a time. */
  readonly gate: TaskGate;
  readonly timers: Timers;
}

const NOTHING: Committed = { next: new Map(), completeUntil: { wallMs: 0, monotonicMs: 0 } };

export class TableExporter {
  readonly counters: ExportCounters = newCounters();
  readonly #options: TableExporterOptions;
  readonly #tables: TopicTables;
  readonly #repairs: TableRepairs;
  /** What is done with the tables, one after the other. */
  readonly #turn = new TaskGate(1);
  #run: ExportRun | undefined;
  #positions: readonly PartitionPosition[] = [];
  #problem: string | undefined;
  #failures = 0;
  #comparesMs: number;
  #isPaused = false;
  #isStopped = false;
  #isTriggered = false;
  #wake: (() => void) | undefined;

  constructor(options: TableExporterOptions) {
    this.#options = options;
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
      if (outcome === 'more') continue;
      const backoffMs = Math.min(BACKOFF_MS_MAX, BACKOFF_MS_MIN * 2 ** this.#failures);
      await this.#pause(outcome === 'failed' ? backoffMs : Math.max(0, settings().commitIntervalMs - tookMs));
    }
    await this.#turn.run(async () => this.#endRun());
  }

  /** What is under way ends by itself: nothing depends on it. */
  stop(): void {
    this.#isStopped = true;
    this.#wake?.();
  }

  /** Does not wait for the next interval; what is under way may have looked at the topic too early, so it is repeated. */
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
    // Also those that were found before: an alert lasts as long as there is something to find.
    counters.duplicates += duplicates;
    counters.missing += missing;
    this.#options.log.error(
      { ...this.#names, duplicates, missing },
      `The table does not have what was exported: ${flotillaCommand('lake', 'verify', { operand: this.#options.source.topic })} says which records`,
    );
  }

  rejects(): Promise<RejectsSummary> {
    return this.#inTurn(() => summarizeRejects(this.#options.readFiles('rejects')));
  }

  /** Tries records again that did not fit the table. */
  replay(): Promise<Replay> {
    return this.#repair(() => this.#repairs.replay());
  }

  /** The export goes on from other offsets. Unless it is confirmed, it is only said what that means. */
  rewind(to: RewindTarget, isConfirmed: boolean): Promise<Rewind> {
    return this.#repair(() => this.#repairs.rewind(to, isConfirmed));
  }

  /** Afterwards the export looks anew where the table stands. */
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
    const { next, completeUntil } = this.#run?.committed ?? NOTHING;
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
    };
  }

  async #attempt(): Promise<'more' | 'done' | 'failed'> {
    this.#isPaused = this.#options.settings().isPaused;
    try {
      // A cycle may fail before it asks how far the topic is.
      if (this.#isPaused || this.#problem !== undefined) await this.#look();
      if (this.#isPaused) return 'done';
      const isMore = await this.#inTurn(() => this.#cycle().catch((error: unknown) => this.#cycleFailed(error)));
      if (this.#problem !== undefined)
        this.#options.log.info({ event: 'export-resumed', ...this.#names }, 'The export goes on');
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
        'A topic can not be exported now',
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

  /** Where the partitions end. Gives the moment before it asked, if all of them answered. */
  async #look(): Promise<Moment | undefined> {
    const { source, clock, partitionCount } = this.#options;
    const askedAt = { wallMs: Math.round(clock.wallMs()), monotonicMs: clock.monotonicMs() };
    this.#positions = await source.positions();
    if (this.#positions.length !== partitionCount()) return undefined;
    this.#run?.noteEnds(this.#positions, askedAt);
    return askedAt;
  }

  /** True: there is more to do at once. */
  async #cycle(): Promise<boolean> {
    const completeAt = await this.#look();
    if (this.#isStopped) return false;
    this.#tables.checkOwner();
    const positions = this.#positions;
    if (this.#run === undefined) {
      this.#run = await this.#tables.begin(positions);
      if (completeAt !== undefined) this.#run?.noteEnds(positions, completeAt);
    }
    const outcome = await this.#run?.advance(positions, completeAt);
    if (outcome === 'done') await this.#keep();
    if (outcome === 'more' || outcome === 'done') return outcome === 'more';
    this.#endRun();
    // The next run sets the rows of the lost records aside.
    if (outcome === 'recovered') return true;
    this.#options.log.info(
      { event: 'export-watermark-moved', ...this.#names },
      'Somebody else exports this topic, or moved the watermark of its table: going on behind it',
    );
    return false;
  }

  /** A dropped table of rejects is created again by the next run; the topic's own table waits for a rewind. */
  #cycleFailed(error: unknown): never {
    if (isDropped(error)) {
      this.#endRun();
      this.#tables.forget(['rejects']);
    }
    throw error;
  }

  #endRun(): void {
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

function isDropped(error: unknown): boolean {
  return error instanceof TableError && error.kind === 'gone';
}
