/**
 * Decides when each job of a group with delays, priorities or order by key may be delivered. It does no I/O and reads no
 * clock: `step` takes an event and returns effects.
 *
 *     log ─┬─────────────────────────────┬─► blocked by its key ─► ready
 *          └─► in a block ─► nearly due ─┘
 *
 * Only the blocks are stored. To the replicated state the others are just unfinished, so a new leader reads them again.
 */

import TinyQueue from 'tinyqueue';
import type { DelayBlock, DelayedJob } from '../../../../broker/partition/shares/delay-block.ts';
import { OffsetRanges, type OffsetsView, sizeOf, spansOf } from '../../../../broker/partition/shares/offset-ranges.ts';
import { assert, unreachable } from '../../../../std/assert.ts';
import { contains, type OffsetRange } from '../../../../std/offset-range.ts';
import { Backlog } from './backlog.ts';
import { READS_AT_ONCE } from './clusters.ts';
import { type BlockChange, DelayBlocks, isExplained } from './delay-blocks.ts';
import { DueOrder, isDelayed } from './due-order.ts';
import type { Lane, Origin, Turn } from './lanes.ts';
import { type PlainStretch, plainStretchOf } from './plain-stretch.ts';
import { ReadyJobs } from './ready-jobs.ts';
import { Takeover } from './takeover.ts';
import type {
  BlockRecords,
  Inherited,
  Job,
  JobsRead,
  NewRecords,
  SchedulerEffect,
  SchedulerEvent,
  SchedulerOptions,
  Situation,
} from './types.ts';

/** A job that is due within this time is nearly due. It waits in memory, so that no commit or read makes it late. */
export const AHEAD_MS = 2000;
/** Less than {@link AHEAD_MS}, so that each promotion takes the jobs of half a second. */
const PROMOTE_AHEAD_MS = AHEAD_MS - 500;
/** A block is read this long before its first job is due. */
const INDEX_AHEAD_MS = 60_000;
/** How long a new leader delivers no new jobs to an ordered group, while overdue ones take their places. */
const SORTING_MS_MAX = 2000;
/** The limit on nearly due jobs, in multiples of the lookahead. */
export const NEARLY_DUE_MAX = 5;
/** The limit on the runs of neighbouring jobs that the leader remembers, in multiples of the lookahead. */
export const RUNS_MAX = 10;
const REREADING_BYTES = 4 * 2 ** 20;
const JOBS_IN_A_READ = { min: 64, max: 4096 };
const JOBS_IN_A_PROMOTION_MAX = 1000;

type DelayedOrigin = Extract<Origin, 'block' | 'log'>;
type NearlyDueJob = Job & DelayedJob & { readonly origin: DelayedOrigin };
/** New records that have been read or passed, at `readMs`, and are neither deferred nor admitted yet. */
type Arrival = NewRecords & { readonly readMs: number; readonly stretch?: PlainStretch };
type PendingChange = { readonly planned: BlockChange } & (
  | { readonly kind: 'correction' | 'promotion' }
  /** The rest of the arrival is admitted once its other jobs are in the blocks. */
  | { readonly kind: 'deferral'; readonly arrival: Arrival; readonly rest: readonly Job[]; readonly runAtMaxMs: number }
);

export class SchedulerCore {
  readonly #options: SchedulerOptions;
  readonly #order: DueOrder;
  readonly #blocks: DelayBlocks;
  readonly #nearlyDue: TinyQueue<NearlyDueJob>;
  readonly #ready = new ReadyJobs();
  readonly #takeover: Takeover;
  readonly #backlog = new Backlog();
  #nextOffset: number;
  /** No job from this offset on has been admitted. */
  #admittedTo = 0;
  #logStartOffset = 0;
  /** An ordered group with delays needs the time before its takeover, and then sorts until `#sortingUntilMs`. */
  #phase: 'created' | 'awaitingTime' | 'sorting' | 'running' = 'created';
  #sortingUntilMs = 0;
  #dueSinceMs: number | undefined;

  #arrival: Arrival | 'reading' | 'deferring' | undefined;
  /** There was no room when the arrival's read began. */
  #isArrivalAhead = false;
  /** The reads of promoted jobs, each with its jobs in the order of their times. */
  readonly #promotedReads = new Map<JobsRead, readonly DelayedJob[]>();
  /** A block's records are kept until no change is in flight, because they may call for a correction. */
  readonly #blockReads = new Map<DelayBlock, BlockRecords | 'reading'>();
  /** The one change of the blocks that is in flight. */
  #change: PendingChange | undefined;

  /** These two belong to the current step. */
  #situation!: Situation;
  #effects: SchedulerEffect[] = [];

  constructor(options: SchedulerOptions, inherited: Inherited) {
    this.#options = options;
    this.#order = new DueOrder(options.dueMsOf);
    this.#blocks = new DelayBlocks(inherited.blocks, this.#order, options.jobsPerBlock);
    this.#nearlyDue = new TinyQueue<NearlyDueJob>([], this.#order.compare);
    this.#takeover = new Takeover(options.isOrdered ? inherited : { ...inherited, started: [] });
    this.#nextOffset = inherited.nextOffset;
  }

  get ready(): Pick<ReadyJobs, 'lanes' | 'blocked' | 'busiestKey' | 'overlaps' | 'nextOfKey'> {
    return this.#ready;
  }

  /** What a fetch may take, in that order. */
  get turns(): readonly Turn[] {
    return this.#phase === 'running' ? this.#ready.lanes.turns : [];
  }

  get backlog(): OffsetsView<true> {
    return this.#backlog.offsets;
  }

  /** Whether jobs with a priority or a time wait in the log, because the leader remembers too many runs. */
  get isOutOfRuns(): boolean {
    return this.#phase === 'running' && this.#nextOffset < this.#situation.notes.markedTo && !this.#hasRoomForRuns;
  }

  /** No job from this offset on has been admitted or deferred. */
  get nextOffset(): number {
    return this.#nextOffset;
  }

  get nearlyDueCount(): number {
    return this.#nearlyDue.length;
  }

  /** The jobs in the blocks. */
  get deferredCount(): number {
    return this.#blocks.jobCount;
  }

  /** When the earliest job is due that is in a block, or on its way from one. */
  get firstDeferredMs(): number {
    return this.#order.dueMs(this.#firstDeferred);
  }

  /** The monotonic time since which delayed jobs have been ready without a break. */
  get dueSinceMs(): number | undefined {
    return this.#dueSinceMs;
  }

  /** The jobs that are known not to be due. In an ordered group, nearly due jobs can be held up beyond their time. */
  scheduledCount(nowMs: number, cancelled: OffsetsView<true>, cancelledInBlocks: number): number {
    let count = Math.max(0, this.#blocks.countAfter(nowMs) - cancelledInBlocks);
    for (const jobs of [this.#nearlyDue.data, ...this.#promotedReads.values()])
      for (const job of jobs) if (this.#order.dueMs(job) > nowMs && !cancelled.at(job.offset)) count++;
    return count;
  }

  /** For a fetch. This has no effects, so that one tick after the whole fetch is enough. */
  take(range: OffsetRange, lane: Lane): void {
    this.#ready.lanes.take(range, lane);
  }

  step(event: SchedulerEvent, situation: Situation): readonly SchedulerEffect[] {
    this.#situation = situation;
    this.#effects = [];
    this.#moveLogStart(situation.logStartOffset);
    this.#handle(event);
    if (this.#phase !== 'created') this.#decide();
    return this.#effects;
  }

  get #firstDeferred(): DelayedJob | undefined {
    let { first } = this.#blocks;
    for (const jobs of this.#promotedReads.values()) first = this.#order.earlier(first, jobs[0]);
    return first;
  }

  /** The offsets on the disk, and those in the bucket. Each tier has its own reads, so that neither waits for the other. */
  get #tiers(): readonly OffsetRange[] {
    const disk = { from: this.#diskFrom, to: Number.POSITIVE_INFINITY };
    return disk.from === 0 ? [disk] : [disk, { from: 0, to: disk.from }];
  }

  /** An ordered group must know a job's key before any later job goes on, so it treats the whole log as one tier. */
  get #diskFrom(): number {
    const { localStartOffset } = this.#situation;
    return this.#options.isOrdered || localStartOffset <= this.#logStartOffset ? 0 : localStartOffset;
  }

  /** How many more jobs may wait for their keys. */
  get #roomForBlocked(): number {
    return this.#situation.blockedMax - this.#ready.blocked.size;
  }

  /** Whether members may soon need more new jobs. While none is ready, the reads go on in search of a free key. */
  get #hasRoom(): boolean {
    const { lookahead } = this.#situation;
    const { lanes, blocked } = this.#ready;
    if (this.#nearlyDue.length >= NEARLY_DUE_MAX * lookahead || this.#roomForBlocked <= 0) return false;
    const size = lanes.sizeOf('log') + lanes.sizeOf('tick') + lanes.sizeOf('immediate');
    return size === 0 || size + blocked.size < lookahead;
  }

  /** Jobs with a time that are read again have the origin `block`. */
  get #hasRoomForBacklog(): boolean {
    return this.#hasRoom && this.#ready.lanes.sizeOf('block') < this.#situation.lookahead;
  }

  /** A job that goes ahead splits the offsets that it passes, here and in the replicated state. */
  get #hasRoomForRuns(): boolean {
    return this.#ready.lanes.rangeCount + this.#backlog.offsets.rangeCount < RUNS_MAX * this.#situation.lookahead;
  }

  /** Whether the rest of the log may have a job that is to pass those that wait. */
  get #looksAhead(): boolean {
    const { notes, lookahead } = this.#situation;
    const isWorthwhile = this.#nextOffset < notes.markedTo || this.#ready.lanes.has('low');
    return isWorthwhile && this.#nearlyDue.length < NEARLY_DUE_MAX * lookahead && this.#hasRoomForRuns;
  }

  get #jobsInARead(): number {
    const { lookahead, blockedMax } = this.#situation;
    return Math.min(Math.max(this.#roomForBlocked, JOBS_IN_A_READ.min), JOBS_IN_A_READ.max, lookahead, blockedMax);
  }

  /** None of the jobs is delivered before all of them are read. */
  get #jobsInARereading(): number {
    const { lookahead, bytesPerJob } = this.#situation;
    return Math.min(lookahead, Math.ceil(REREADING_BYTES / bytesPerJob));
  }

  #moveLogStart(to: number): void {
    if (to === this.#logStartOffset) return;
    assert(to > this.#logStartOffset, 'The log start has moved back');
    this.#logStartOffset = to;
    this.#ready.dropBelow(to);
    this.#backlog.dropBelow(to);
    this.#blocks.moveLogStart(to);
  }

  #handle(event: SchedulerEvent): void {
    switch (event.kind) {
      case 'start':
        assert(this.#phase === 'created', 'A scheduler was started twice');
        this.#phase = this.#options.hasDelays && this.#options.isOrdered ? 'awaitingTime' : 'running';
        return;
      case 'tick':
        return;
      case 'ended':
        for (const range of event.ranges) {
          this.#takeover.end(range);
          this.#ready.end(range);
        }
        return;
      case 'revived':
        for (const range of event.ranges) this.#takeover.addRevived(range);
        return;
      case 'didReadNew':
        assert(this.#arrival === 'reading' && event.records.to > this.#nextOffset, 'Unexpected new records');
        this.#arrival = { ...this.#withOneShift(event.records), readMs: this.#situation.nowMs };
        return;
      case 'didReadJobs':
        return this.#didReadJobs(event.read, event.jobs);
      case 'didReadBlock':
        assert(this.#blockReads.get(event.block) === 'reading', 'Unexpected records of a block');
        this.#blockReads.set(event.block, event.records);
        return;
      case 'didReschedule':
        return this.#didReschedule(event.isApplied);
      default:
        unreachable(event, 'event of the scheduler');
    }
  }

  /** Corrections, deferrals and promotions get the change in this order. Each needs a read before it can have another. */
  #decide(): void {
    const { nowMs, monotonicMs } = this.#situation;
    if (this.#phase === 'awaitingTime') {
      // Without the time, an overdue job could not take its place before the later ones of its key.
      if (!Number.isFinite(nowMs)) return this.#emit({ kind: 'setTimer', inMs: Number.POSITIVE_INFINITY });
      this.#phase = 'sorting';
      this.#sortingUntilMs = monotonicMs + SORTING_MS_MAX;
    }
    if (!this.#takeover.isDone) this.#takeOver();
    this.#indexBlocks();
    this.#placeArrival();
    this.#passDue();
    if (this.#takeover.isDone || !this.#options.isOrdered) {
      this.#readBacklog();
      this.#promote();
      this.#readBlocks();
      this.#readNew();
    }
    if (this.#phase === 'sorting' && (this.firstDeferredMs > nowMs || monotonicMs >= this.#sortingUntilMs))
      this.#phase = 'running';
    const { lanes } = this.#ready;
    this.#dueSinceMs =
      lanes.sizeOf('block') + lanes.sizeOf('log') + lanes.sizeOf('tick') === 0
        ? undefined
        : (this.#dueSinceMs ?? monotonicMs);
    this.#setTimer();
  }

  #takeOver(): void {
    const { removed } = this.#takeover;
    if (removed.length > 0) this.#emit({ kind: 'skipRetries', ranges: removed });
    for (const tier of this.#tiers) {
      this.#passInherited(tier);
      const read = this.#takeover.nextRead(tier, this.#jobsInARereading);
      if (read !== undefined) this.#emit({ kind: 'readJobs', read });
    }
  }

  /** An earlier leader may have passed a long backlog. */
  #passInherited(tier: OffsetRange): void {
    for (;;) {
      const range = this.#takeover.nextUnstarted(tier);
      const stretch = range && this.#isInheritedAhead(range.from) ? this.#plainStretchIn(range) : undefined;
      if (stretch === undefined) return;
      this.#takeover.passOver(stretch);
      this.#admitStretch(stretch);
    }
  }

  /** A retried job must not stay behind a later one of its key that is in memory already. */
  #isInheritedAhead(offset: number): boolean {
    if (this.#options.isOrdered && offset < this.#admittedTo) return false;
    return !this.#hasRoomForBacklog || this.#backlog.offsets.size > 0;
  }

  #plainStretchIn({ from, to }: OffsetRange): PlainStretch | undefined {
    if (from < this.#logStartOffset) return undefined;
    const note = this.#situation.notes.stretchAt(from);
    return plainStretchOf({ ...note, to: Math.min(note.to, to) }, this.#options.isOrdered);
  }

  #admitStretch({ place, ...whole }: PlainStretch): void {
    const range = { from: Math.max(whole.from, this.#logStartOffset), to: whole.to };
    if (range.from >= range.to) return;
    if (place === 'backlog') return this.#backlog.add(range);
    this.#emit({ kind: 'admit', ranges: [range] });
    this.#ready.addUnordered(range, this.#ready.lanes.of(place, 'immediate'));
  }

  #didReadJobs(read: JobsRead, jobs: readonly Job[]): void {
    if (read.purpose === 'started') {
      for (const { offset, key } of this.#takeover.didReadStarted(read, jobs))
        if (key !== undefined) this.#ready.addStarted(offset, key);
      return;
    }
    this.#skipGaps(read.ranges, jobs);
    if (read.purpose === 'unstarted') {
      const isAhead = this.#isInheritedAhead(read.ranges[0]!.from);
      return this.#admit(this.#takeover.didReadUnstarted(read, jobs), 'block', this.#situation.runAtMaxMs, isAhead);
    }
    if (read.purpose === 'backlog') this.#backlog.didRead(read);
    else assert(this.#promotedReads.delete(read), 'Unexpected records of promoted jobs');
    this.#admit(jobs, 'block');
  }

  #readBacklog(): void {
    if (this.#backlog.offsets.size === 0 || !this.#hasRoomForBacklog) return;
    const read = this.#backlog.nextRead(Math.min(this.#jobsInARead, this.#jobsInARereading));
    if (read !== undefined) this.#emit({ kind: 'readJobs', read });
  }

  #readNew(): void {
    const { endOffset, nowMs, bytesPerJob } = this.#situation;
    while (this.#arrival === undefined && this.#nextOffset < endOffset) {
      const range = { from: this.#nextOffset, to: endOffset };
      this.#isArrivalAhead = !this.#hasRoom || this.#backlog.offsets.size > 0;
      if (this.#isArrivalAhead && !this.#looksAhead) return;
      const stretch = this.#isArrivalAhead ? this.#plainStretchIn(range) : undefined;
      if (stretch === undefined) {
        const aheadMax = Math.min(JOBS_IN_A_READ.max, this.#situation.lookahead);
        this.#arrival = 'reading';
        return this.#emit({ kind: 'readNew', range, jobsMax: this.#isArrivalAhead ? aheadMax : this.#jobsInARead });
      }
      this.#arrival = { jobs: [], to: stretch.to, sizeBytes: sizeOf([stretch]) * bytesPerJob, readMs: nowMs, stretch };
      this.#placeArrival();
      this.#readBacklog();
    }
  }

  /** Leaves the jobs that could not share a block with the first one to the next read. */
  #withOneShift(records: NewRecords): NewRecords {
    const { jobs } = records;
    const hasOtherShift = ({ offset }: Job): boolean =>
      this.#order.shiftMsAt(offset) !== this.#order.shiftMsAt(jobs[0]!.offset);
    if (jobs.length === 0 || !hasOtherShift(jobs.at(-1)!)) return records;
    const end = jobs.findIndex(hasOtherShift);
    return { ...records, jobs: jobs.slice(0, end), to: jobs[end]!.offset };
  }

  /** No job is admitted before those ahead of it are deferred. Otherwise a new leader would find them unfinished. */
  #placeArrival(): void {
    const arrival = this.#arrival;
    if (typeof arrival !== 'object') return;
    const { nowMs, runAtMaxMs, localStartOffset } = this.#situation;
    // A job that was due before these arrived must be ahead of them.
    if (this.#options.isOrdered && this.firstDeferredMs <= Math.min(arrival.readMs, nowMs)) return;
    const jobs = arrival.jobs.filter(({ offset }) => offset >= this.#logStartOffset);
    if (!jobs.some(isDelayed)) return this.#admitArrival(arrival, jobs, runAtMaxMs);
    if (this.#change !== undefined) return;
    const horizon = { fromMs: nowMs + AHEAD_MS, toMs: runAtMaxMs };
    const { change, rest } = this.#blocks.planDeferral(jobs, horizon, localStartOffset);
    if (change === undefined) return this.#admitArrival(arrival, rest, runAtMaxMs);
    this.#arrival = 'deferring';
    this.#propose({ kind: 'deferral', planned: change, arrival, rest, runAtMaxMs });
  }

  #admitArrival({ jobs, to, sizeBytes, stretch }: Arrival, rest: readonly Job[], runAtMaxMs: number): void {
    this.#blocks.didPass(rest, sizeBytes, runAtMaxMs);
    if (stretch === undefined) this.#skipGaps([{ from: this.#nextOffset, to }], jobs);
    else this.#admitStretch(stretch);
    this.#nextOffset = to;
    this.#arrival = undefined;
    this.#admit(rest, 'log', runAtMaxMs, this.#isArrivalAhead);
  }

  #readBlocks(): void {
    if (this.#blocks.first === undefined) return;
    for (const tier of this.#tiers) {
      const isInTier = (block: DelayBlock): boolean => contains(tier, this.#restOf(block).from);
      let readsLeft = READS_AT_ONCE - [...this.#blockReads.keys()].filter(isInTier).length;
      for (const block of this.#blocks.toRead(this.#situation.nowMs + INDEX_AHEAD_MS)) {
        if (readsLeft <= 0) break;
        if (!isInTier(block) || this.#blockReads.has(block)) continue;
        readsLeft--;
        this.#blockReads.set(block, 'reading');
        this.#emit({ kind: 'readBlock', block, range: this.#restOf(block) });
      }
    }
  }

  #restOf({ from, to }: DelayBlock): OffsetRange {
    return { from: Math.max(from, this.#logStartOffset), to };
  }

  #indexBlocks(): void {
    for (const [block, records] of this.#blockReads) {
      if (records === 'reading' || this.#change !== undefined) continue;
      this.#blockReads.delete(block);
      const correction = this.#blocks.didRead(block, records);
      if (correction === undefined) continue;
      const found = correction.rescheduling.blocks[0]!.count;
      if (!isExplained(block, records)) this.#emit({ kind: 'reportMismatch', block, found });
      this.#propose({ kind: 'correction', planned: correction });
    }
  }

  #promote(): void {
    if (this.#blocks.first === undefined || this.#change !== undefined || !this.#hasRoomForPromoted()) return;
    const { nowMs, lookahead } = this.#situation;
    const reads = [...this.#promotedReads.keys()];
    const idleTiers = this.#tiers.filter((tier) => !reads.some(({ ranges }) => contains(tier, ranges[0]!.from)));
    if (idleTiers.length === 0) return;
    // The more jobs are nearly due, the later further ones leave their blocks. An overdue job never waits for them.
    const nearlyDue = this.#nearlyDue.length;
    const change = this.#blocks.planPromotion({
      firstByMs: nowMs + (nearlyDue < lookahead ? PROMOTE_AHEAD_MS : 0),
      lastByMs: nowMs + (nearlyDue < NEARLY_DUE_MAX * lookahead ? AHEAD_MS : 0),
      jobsMax: Math.min(JOBS_IN_A_PROMOTION_MAX, lookahead),
      canRead: (offset) => idleTiers.some((tier) => contains(tier, offset)),
      mayPass: (offset) => offset < this.#diskFrom,
    });
    if (change !== undefined) this.#propose({ kind: 'promotion', planned: change });
  }

  #hasRoomForPromoted(): boolean {
    const { lookahead, hasRoomForCopies, notes } = this.#situation;
    // These jobs have room of their own, or a key that fills the limit would hold up jobs from before its own.
    if (this.#roomForBlocked + lookahead <= 0) return false;
    // Promoted jobs may join the backlog. If that waits for the nearly due ones, they may wait for a promotion in turn.
    if (this.#backlog.offsets.size > 0 && !this.#hasRoomForRuns)
      return this.#nearlyDue.length >= NEARLY_DUE_MAX * lookahead && this.#nextDueMs() === Number.POSITIVE_INFINITY;
    const size = this.#ready.lanes.sizeOf('block');
    if (size === 0 || (size < lookahead && hasRoomForCopies)) return true;
    // A block does not know its jobs' priorities. Without keys, a ready job costs no more than its offset.
    return !this.#options.isOrdered && notes.prioritizedTo > this.#logStartOffset && this.#hasRoomForRuns;
  }

  /** The index has no keys, and the records are then at hand when the jobs are due. */
  #readPromoted(promoted: readonly DelayedJob[]): void {
    for (const tier of this.#tiers) {
      const jobs = promoted.filter(({ offset }) => contains(tier, offset));
      if (jobs.length === 0) continue;
      const ranges = spansOf(jobs.toSorted((some, other) => some.offset - other.offset));
      const read: JobsRead = { purpose: 'promoted', ranges };
      this.#promotedReads.set(read, jobs);
      this.#emit({ kind: 'readJobs', read });
    }
  }

  #propose(change: PendingChange): void {
    assert(this.#change === undefined, 'Two changes of the blocks are in flight');
    this.#change = change;
    this.#emit({ kind: 'reschedule', change: change.planned.rescheduling });
  }

  #didReschedule(isApplied: boolean): void {
    const change = this.#change;
    assert(change !== undefined, 'No change of the blocks was in flight');
    this.#change = undefined;
    if (!isApplied) {
      if (change.kind === 'deferral') this.#arrival = change.arrival;
      return;
    }
    this.#blocks.apply(change.planned);
    if (change.kind === 'deferral') this.#admitArrival(change.arrival, change.rest, change.runAtMaxMs);
    if (change.kind === 'promotion') this.#readPromoted(change.planned.jobs);
  }

  /** Finishes the offsets of markers, aborted records, and records that compaction has removed. */
  #skipGaps(ranges: readonly OffsetRange[], jobs: readonly Job[]): void {
    const gaps = new OffsetRanges<true>();
    for (const range of ranges) gaps.set(range, true);
    const found = spansOf(jobs).flatMap((range) => gaps.take(range));
    assert(sizeOf(found) === jobs.length, 'A read returned a job twice, or one that was not asked for');
    if (gaps.size > 0) this.#emit({ kind: 'skip', ranges: gaps.all });
  }

  /** `origin` is for the jobs with a time. If they are ahead of the members' needs, those with keys join the backlog. */
  #admit(found: readonly Job[], origin: DelayedOrigin, runAtMaxMs = Number.POSITIVE_INFINITY, isAhead = false): void {
    const jobs = found.filter(({ offset }) => offset >= this.#logStartOffset);
    if (jobs.length === 0) return;
    this.#emit({ kind: 'admit', ranges: spansOf(jobs) });
    this.#admittedTo = Math.max(this.#admittedTo, jobs.at(-1)!.offset + 1);
    const backlogFrom = isAhead ? 0 : this.#backlog.firstOffset;
    const immediate: Job[] = [];
    const tooLate: Job[] = [];
    const behind: Job[] = [];
    for (const job of jobs) {
      if (isDelayed(job) && job.runAtMs > runAtMaxMs) tooLate.push(job);
      else if (job.key !== undefined && job.offset >= backlogFrom) behind.push(job);
      else if (isDelayed(job)) this.#nearlyDue.push({ ...job, origin });
      else immediate.push(job);
    }
    if (tooLate.length > 0) this.#emit({ kind: 'reject', ranges: spansOf(tooLate) });
    for (const range of spansOf(behind)) this.#backlog.add(range);
    this.#makeReady(immediate, 'immediate');
  }

  /** In an ordered group, no job passes an earlier one that is still on its way from a block. */
  #nextDueMs(): number {
    const next = this.#nearlyDue.peek();
    const isPassing = this.#options.isOrdered && this.#order.earlier(next, this.#firstDeferred) !== next;
    return isPassing ? Number.POSITIVE_INFINITY : this.#order.dueMs(next);
  }

  #passDue(): void {
    if (this.#nearlyDue.length === 0) return;
    const due: Record<DelayedOrigin, Job[]> = { log: [], block: [] };
    while (this.#nextDueMs() <= this.#situation.nowMs) {
      const job = this.#nearlyDue.pop()!;
      if (job.offset >= this.#logStartOffset) due[job.origin].push(job);
    }
    this.#makeReady(due.block, 'block');
    this.#makeReady(due.log, 'log');
  }

  #makeReady(jobs: readonly Job[], origin: Origin): void {
    if (jobs.length === 0) return;
    const { cancelled } = this.#situation;
    const laneOf = ({ priority, isTick }: Job): Lane => this.#ready.lanes.of(priority, isTick ? 'tick' : origin);
    const skipped: Job[] = [];
    const keyless: Job[] = [];
    for (const job of jobs) {
      if (cancelled.at(job.offset)) skipped.push(job);
      else if (job.key === undefined) keyless.push(job);
      else this.#ready.add(job.offset, job.key, laneOf(job));
    }
    for (const [lane, some] of Map.groupBy(keyless, laneOf))
      for (const range of spansOf(some)) this.#ready.addUnordered(range, lane);
    if (skipped.length > 0) this.#emit({ kind: 'skip', ranges: spansOf(skipped) });
  }

  #setTimer(): void {
    if (this.#nearlyDue.length === 0 && this.#firstDeferred === undefined) return;
    const { nowMs } = this.#situation;
    const { firstDeferredMs } = this;
    const timesMs = [this.#nextDueMs(), firstDeferredMs - PROMOTE_AHEAD_MS, firstDeferredMs];
    this.#emit({ kind: 'setTimer', inMs: Math.min(...timesMs.filter((timeMs) => timeMs > nowMs)) - nowMs });
  }

  #emit(effect: SchedulerEffect): void {
    this.#effects.push(effect);
  }
}
