/**
 * The new jobs of a group with delays or order by key. It reads each record before a member may get it.
 *
 *     log ─┬─────────────────────────────────┬─► parked behind its key ─► deliverable
 *          └─► in a block ─► due within 2 s ─┘
 *
 * Only the blocks are stored. To the replicated state the others are just unfinished, so a new leader reads them again.
 */

import TinyQueue from 'tinyqueue';
import type { DelayedJob } from '../../../broker/partition/shares/delay-block.ts';
import { OffsetRanges, spanOf, spansOf, type ValuedRange } from '../../../broker/partition/shares/offset-ranges.ts';
import { awaitsAttempt, type LastAttempt } from '../../../broker/partition/shares/share-state.ts';
import type { OffsetRange } from '../../../std/offset-range.ts';
import { sleep } from '../../../std/sleep.ts';
import { BatchSource } from '../batch-source.ts';
import { endOffsetOf, isolationOf, type ListedSupply, type NewJobs, type Supply } from '../new-jobs.ts';
import type { Settler } from '../settler.ts';
import type { ShareHost } from '../share-host.ts';
import { SWEEP_MS, SweepTimer } from '../sweep-timer.ts';
import { AHEAD_MS, DelaySchedule, isDelayed } from './delay-schedule.ts';
import { IntakeEndedError } from './intake-ended-error.ts';
import { clustersOf, type IntakeMode, type Job, JobReader, READS_AT_ONCE, type ReadStall } from './job-reader.ts';
import { KeyLines, type LongestLine } from './key-lines.ts';

/** In multiples of the lookahead. Beyond it, no new records are read. */
const NEARLY_DUE_MAX = 5;
const JOBS_IN_A_READ = { min: 64, max: 4096 };
/** How long a new leader delivers no new jobs to an ordered group, while overdue ones take their places. */
const SORTING_MS_MAX = 2000;
/** Less than {@link AHEAD_MS}, so that each promotion takes the jobs of half a second. */
const PROMOTE_MS = AHEAD_MS - 500;
const REMOVED_POLL_MS = 100;
const WINDOWS = 64;

export interface IntakeOwner {
  readonly settler: Pick<Settler, 'reschedule'>;
  /** How many more records the group may hold in memory. */
  room(): number;
  /** Finishes offsets that have no job. */
  skip(spans: readonly OffsetRange[]): void;
  /** Finishes those of these offsets that wait for another attempt. */
  skipRetries(spans: readonly OffsetRange[]): void;
  /** Calls {@link Intake.review}, and then wakes the fetches. */
  review(): void;
}

export class Intake implements NewJobs {
  readonly mode: IntakeMode;
  nextOffset: number;
  readonly #host: ShareHost;
  readonly #owner: IntakeOwner;
  /** These two are apart, so that due jobs pass a backlog, and a slow read of old records holds up no new ones. */
  readonly #due: ListedSupply;
  readonly #immediate: ListedSupply;
  readonly #supplies: readonly ListedSupply[];
  readonly #reader: JobReader;
  readonly #schedule: DelaySchedule;
  readonly #nearlyDue: TinyQueue<Job & DelayedJob>;
  readonly #lines = new KeyLines((offset) => this.#mayRunAgain(offset));
  readonly #timer: SweepTimer;
  /** The conditions that the background work waits for. */
  readonly #waits = new Map<() => boolean, () => void>();
  #inherited: { readonly started: OffsetRange[]; readonly unstarted: OffsetRange[] } = { started: [], unstarted: [] };
  /** On the monotonic clock. Undefined once the wait is over. */
  #sortingUntilMs: number | undefined;
  #deletedTo: number;
  /** The monotonic time since which due jobs have been deliverable without a break. */
  #dueSinceMs: number | undefined;

  constructor(host: ShareHost, owner: IntakeOwner) {
    const { log, state, configs } = host;
    const createSupply = (): ListedSupply => ({
      offsets: new OffsetRanges(),
      source: new BatchSource({ ...host, onReady: () => host.wake(), windowsMax: WINDOWS, isScattered: true }),
    });
    this.#host = host;
    this.#owner = owner;
    this.mode = {
      hasDelays: log.hasDelays || state.blocks.size > 0,
      isOrdered: configs()['share.key.ordering.enable'],
      isolation: isolationOf(host),
    };
    this.#due = createSupply();
    this.#immediate = createSupply();
    this.#supplies = [this.#due, this.#immediate];
    this.nextOffset = state.nextOffset;
    this.#deletedTo = log.logStartOffset;
    this.#reader = new JobReader(host, this.mode);
    this.#schedule = new DelaySchedule(host, owner.settler, this.#reader);
    this.#nearlyDue = new TinyQueue<Job & DelayedJob>([], this.#schedule.compare);
    this.#timer = new SweepTimer(host, () => owner.review());
  }

  get supplies(): readonly Supply[] {
    return this.#sortingUntilMs === undefined ? this.#supplies : [];
  }

  get isOutdated(): boolean {
    const { hasDelays, isOrdered, isolation } = this.mode;
    const { log, configs } = this.#host;
    return (
      (log.hasDelays && !hasDelays) ||
      configs()['share.key.ordering.enable'] !== isOrdered ||
      isolationOf(this.#host) !== isolation
    );
  }

  get backlogOffset(): number {
    return this.#oldestWith(this.#lines.parked.first);
  }

  /** The oldest job without a delay that has not started. */
  get oldestImmediateOffset(): number {
    return this.#oldestWith(this.#lines.parked.all.find(({ value }) => value === this.#immediate.offsets));
  }

  /** The jobs that wait for their keys. */
  get parkedCount(): number {
    return this.#lines.parked.size;
  }

  /** The jobs that are known not to be due. */
  get scheduledCount(): number {
    return this.#schedule.countAfter(this.#host.reachedMs()) + this.#nearlyDue.length;
  }

  get dueSinceMs(): number | undefined {
    return this.#dueSinceMs;
  }

  get stall(): ReadStall | undefined {
    return this.#reader.stall;
  }

  get longestLine(): LongestLine | undefined {
    return this.#lines.longest;
  }

  /** Whether jobs wait in the log because the group holds too many. */
  get isHeldUp(): boolean {
    const isOverdue = this.#firstDueMs <= this.#host.reachedMs();
    return this.#owner.room() <= 0 && (isOverdue || this.nextOffset < endOffsetOf(this.#host));
  }

  overlaps(span: OffsetRange): boolean {
    return this.#lines.parked.overlaps(span) || this.#supplies.some(({ offsets }) => offsets.overlaps(span));
  }

  /** Takes the unfinished records that no leader has delivered, and returns the others. */
  inherit(unfinished: readonly ValuedRange<LastAttempt>[]): readonly ValuedRange<LastAttempt>[] {
    const isUnstarted = ({ value }: ValuedRange<LastAttempt>): boolean =>
      value.outcome === 'released' && value.deliveries === 0;
    const started = unfinished.filter((range) => !isUnstarted(range));
    this.#inherited = { started: this.mode.isOrdered ? [...started] : [], unstarted: unfinished.filter(isUnstarted) };
    return started;
  }

  /** To be called once the group's configs are confirmed. */
  start(): void {
    const { hasDelays, isOrdered } = this.mode;
    const inherited =
      hasDelays && isOrdered ? this.#beginSorting().then(() => this.#readInherited()) : this.#readInherited();
    const tasks = [
      inherited.then(() => this.#promoteDue()),
      isOrdered ? inherited.then(() => this.#readNew()) : this.#readNew(),
    ];
    for (const task of tasks)
      task.catch((error: unknown) =>
        error instanceof IntakeEndedError ? this.#host.restart() : this.#host.fail(error),
      );
  }

  /** To be called with the settlements that are applied. */
  didSettle(spans: readonly OffsetRange[]): void {
    if (this.mode.isOrdered) for (const span of spans) this.#lines.free(span);
  }

  dropDeleted(): void {
    const deleted = { from: 0, to: this.#host.log.logStartOffset };
    if (deleted.to === this.#deletedTo) return;
    this.#deletedTo = deleted.to;
    for (const { offsets } of this.#supplies) offsets.take(deleted);
    this.#lines.parked.take(deleted);
    this.#lines.free(deleted);
    this.#due.source.dropSinglesBelow(deleted.to);
    this.#schedule.review();
  }

  review(): void {
    if (!this.#host.isCurrent()) return;
    if (this.#nearlyDue.length > 0 || this.#schedule.first !== undefined) this.#passDue(this.#host.reachedMs());
    this.#dueSinceMs = this.#due.offsets.size === 0 ? undefined : (this.#dueSinceMs ?? this.#host.clock.monotonicMs());
    if (this.#isSorted()) this.#sortingUntilMs = undefined;
    const parkedFrom = this.#lines.parked.first?.from ?? this.nextOffset;
    for (const { offsets, source } of this.#supplies) {
      // The next due job is probably in the window of the last one.
      if (offsets === this.#due.offsets && this.#nearlyDue.length > 0) continue;
      source.dropWindowsBelow(Math.min(parkedFrom, offsets.first?.from ?? parkedFrom));
    }
    for (const [isOver, resume] of this.#waits) if (isOver() && this.#waits.delete(isOver)) resume();
  }

  close(): void {
    this.#timer.cancel();
    this.#waits.clear();
    for (const { source } of this.#supplies) source.clear();
  }

  get #firstDueMs(): number {
    return this.#schedule.dueMsOf(this.#schedule.first);
  }

  /** Without the time, an overdue job could not take its place before the later ones of its key. */
  async #beginSorting(): Promise<void> {
    const { clock, timers, reachedMs, isCurrent } = this.#host;
    while (!Number.isFinite(reachedMs())) {
      await sleep(timers, SWEEP_MS.max);
      if (!isCurrent()) throw new IntakeEndedError();
    }
    this.#sortingUntilMs = clock.monotonicMs() + SORTING_MS_MAX;
  }

  /** The jobs that have started come first, because they hold their keys whatever their offsets are. */
  async #readInherited(): Promise<void> {
    for (const clusters = clustersOf(this.#inherited.started.splice(0)); clusters.length > 0; ) {
      const some = clusters.splice(0, READS_AT_ONCE);
      const jobs = await this.#reader.readClusters(some);
      for (const { offset, key } of jobs) if (key !== undefined) this.#lines.addStarted(offset, key);
      await this.#endRemoved(gapsIn(some.flat(), jobs));
    }
    for (const clusters = clustersOf(this.#inherited.unstarted.splice(0)); clusters.length > 0; ) {
      const some = clusters.splice(0, READS_AT_ONCE);
      const jobs = await this.#reader.readClusters(some, this.#due.source);
      this.#admit(jobs, gapsIn(some.flat(), jobs));
    }
  }

  /** A job whose record was compacted or deleted could have any key, and another replica may still have that record. */
  async #endRemoved(gaps: readonly OffsetRange[]): Promise<void> {
    const { state, timers, isCurrent } = this.#host;
    while (gaps.some((gap) => state.unfinished.within(gap).some(({ from }) => this.#mayRunAgain(from)))) {
      if (!isCurrent()) throw new IntakeEndedError();
      this.#owner.skipRetries(gaps);
      await sleep(timers, REMOVED_POLL_MS);
    }
  }

  /** No job is admitted before those ahead of it are deferred. Otherwise a new leader would find them unfinished. */
  async #readNew(): Promise<never> {
    const host = this.#host;
    for (;;) {
      await this.#until(() => this.#wantsNew());
      const from = this.nextOffset;
      const jobsMax = Math.min(
        Math.max(this.#owner.room(), JOBS_IN_A_READ.min),
        JOBS_IN_A_READ.max,
        host.lookahead(),
        host.waitingMax(),
      );
      const { jobs, to, sizeBytes } = await this.#reader.readFirst(
        { from, to: Math.max(from + 1, endOffsetOf(host)) },
        jobsMax,
      );
      if (this.mode.isOrdered) {
        // A job that was due before these arrived must be ahead of them.
        const readMs = host.reachedMs();
        await this.#until(() => this.#firstDueMs > Math.min(readMs, host.reachedMs()));
      }
      const rest = await this.#schedule.defer(jobs, sizeBytes);
      this.nextOffset = to;
      this.#admit(rest, gapsIn([{ from, to }], jobs));
    }
  }

  #isSorted(): boolean {
    const { clock, reachedMs } = this.#host;
    return (
      this.#sortingUntilMs === undefined ||
      this.#firstDueMs > reachedMs() ||
      clock.monotonicMs() >= this.#sortingUntilMs
    );
  }

  #wantsNew(): boolean {
    const { size } = this.#immediate.offsets;
    const lookahead = this.#host.lookahead();
    if (this.nextOffset >= endOffsetOf(this.#host) || this.#nearlyDue.length >= NEARLY_DUE_MAX * lookahead)
      return false;
    return (size === 0 || size + this.#lines.parked.size < lookahead) && this.#owner.room() > 0;
  }

  async #promoteDue(): Promise<never> {
    const schedule = this.#schedule;
    for (;;) {
      await this.#until(() => this.#wantsDue() || schedule.needsIndexing);
      const isWanted = this.#wantsDue();
      if (schedule.needsIndexing) await schedule.index();
      const promoted = isWanted ? await schedule.promote() : [];
      const jobs = await this.#reader.readClusters(clustersOf(promoted), this.#due.source);
      schedule.didHandOver();
      this.#admit(jobs, gapsIn(promoted, jobs));
    }
  }

  #wantsDue(): boolean {
    const { offsets, source } = this.#due;
    if (this.#schedule.first === undefined) return false;
    const lookahead = this.#host.lookahead();
    const leftMs = this.#firstDueMs - this.#host.reachedMs();
    if (leftMs > (this.#nearlyDue.length < lookahead ? PROMOTE_MS : 0)) return false;
    // Due jobs have room of their own, or a key that fills the limit would hold up jobs from before its own.
    if (this.#owner.room() + lookahead <= 0) return false;
    return offsets.size === 0 || (offsets.size < lookahead && source.hasRoomForSingles);
  }

  #admit(jobs: readonly Job[], gaps: readonly OffsetRange[]): void {
    if (!this.#host.isCurrent() || this.isOutdated) throw new IntakeEndedError();
    this.dropDeleted();
    for (const job of jobs) if (isDelayed(job)) this.#nearlyDue.push(job);
    this.#offer(
      jobs.filter((job) => !isDelayed(job)),
      this.#immediate,
    );
    this.#owner.skip(gaps);
    this.#owner.review();
  }

  /** In an ordered group, no job passes an earlier one that is still on its way from a block. */
  #passDue(nowMs: number): void {
    const schedule = this.#schedule;
    const limit = this.mode.isOrdered ? schedule.first : undefined;
    const nextMs = (): number => {
      const next = this.#nearlyDue.peek();
      return next && limit && schedule.compare(limit, next) < 0 ? Number.POSITIVE_INFINITY : schedule.dueMsOf(next);
    };
    const due: Job[] = [];
    while (nextMs() <= nowMs) due.push(this.#nearlyDue.pop()!);
    this.#offer(due, this.#due);
    const timesMs = [nextMs(), this.#firstDueMs - PROMOTE_MS, this.#firstDueMs].filter((timeMs) => timeMs > nowMs);
    this.#timer.within(Math.min(...timesMs) - nowMs);
  }

  #offer(jobs: readonly Job[], { offsets }: ListedSupply): void {
    const keyless: Job[] = [];
    for (const job of jobs) {
      if (job.offset < this.#deletedTo) continue;
      if (job.key === undefined) keyless.push(job);
      else this.#lines.add(job.offset, job.key, offsets);
    }
    for (const span of spansOf(keyless)) offsets.set(span, 0);
  }

  #oldestWith(parked: OffsetRange | undefined): number {
    return Math.min(this.#immediate.offsets.first?.from ?? this.nextOffset, parked?.from ?? this.nextOffset);
  }

  #mayRunAgain(offset: number): boolean {
    const { nextOffset, unfinished } = this.#host.state;
    const last = unfinished.within(spanOf(offset))[0]?.value;
    return last === undefined ? offset >= nextOffset : last.outcome === 'leased' || awaitsAttempt(last);
  }

  #until(isOver: () => boolean): Promise<void> | undefined {
    return isOver() ? undefined : new Promise((resume) => this.#waits.set(isOver, resume));
  }
}

/** The offsets of markers, aborted records, and records that compaction has removed. */
function gapsIn(spans: readonly OffsetRange[], jobs: readonly Job[]): readonly OffsetRange[] {
  const gaps = new OffsetRanges<true>();
  for (const span of spans) gaps.set(span, true);
  for (const span of spansOf(jobs)) gaps.take(span);
  return gaps.all;
}
