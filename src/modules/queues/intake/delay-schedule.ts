/**
 * The leader's side of a group's blocks of delayed jobs. It defers jobs into the newest block, and promotes them out of
 * all blocks shortly before they are due, in the order of their times. One change is in flight at a time.
 */
import pMap from 'p-map';
import TinyQueue from 'tinyqueue';
import {
  byRunAt,
  type DelayBlock,
  type DelayedJob,
  type Rescheduling,
} from '../../../broker/partition/shares/delay-block.ts';
import { spanOf, spansOf } from '../../../broker/partition/shares/offset-ranges.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { runAtOf } from '../../../kafka-protocol/run-at-header.ts';
import type { OffsetRange } from '../../../std/offset-range.ts';
import type { Settler } from '../settler.ts';
import type { ShareHost } from '../share-host.ts';
import { BlockIndex } from './block-index.ts';
import { IntakeEndedError } from './intake-ended-error.ts';
import { type Job, type JobReader, READS_AT_ONCE } from './job-reader.ts';

/** A job that is due within this time waits in memory, so that no commit or read makes it late. */
export const AHEAD_MS = 2000;
/** A block is indexed this long before its first job is due. */
const INDEX_AHEAD_MS = 60_000;
const INDEXED_IN_A_ROUND_MAX = 64;
const PROMOTED_MAX = 1000;
/** Each block allows the next to span more of the log, so their number grows with the square root of its size. */
const BLOCK = { jobs: 4096, bytes: 256 * 1024, bytesPerBlock: 1024 };

/** The block that this leader still extends. Its index is complete. */
interface OpenBlock {
  readonly from: number;
  jobsEver: number;
  bytesLeft: number;
  /** The latest time of a job since `from` that the block does not owe. An earlier job would make it owed again. */
  passedMs: number;
}

interface IndexedBlock {
  readonly block: DelayBlock;
  readonly index: BlockIndex;
}

export class DelaySchedule {
  readonly #host: ShareHost;
  readonly #settler: Pick<Settler, 'reschedule'>;
  readonly #reader: JobReader;
  readonly #indexes = new WeakMap<DelayBlock, BlockIndex>();
  #open: OpenBlock | undefined;
  #first: DelayedJob | undefined;
  #firstUnindexed: DelayedJob | undefined;
  /** The jobs that are being promoted and have not been handed over yet. */
  #inTransit: { readonly first: DelayedJob; count: number } | undefined;
  #lastChange: Promise<unknown> = Promise.resolve();

  constructor(host: ShareHost, settler: Pick<Settler, 'reschedule'>, reader: JobReader) {
    this.#host = host;
    this.#settler = settler;
    this.#reader = reader;
    this.review();
  }

  readonly compare = (some: DelayedJob, other: DelayedJob): number =>
    this.dueMsOf(some) - this.dueMsOf(other) || some.offset - other.offset;

  /** The earliest job that has not been handed over. */
  get first(): DelayedJob | undefined {
    return this.#earlier(this.#first, this.#inTransit?.first);
  }

  get needsIndexing(): boolean {
    const { state, log, reachedMs } = this.#host;
    if ((state.blocks.first?.from ?? Number.POSITIVE_INFINITY) < log.logStartOffset) return true;
    return this.#firstUnindexed !== undefined && this.dueMsOf(this.#firstUnindexed) <= reachedMs() + INDEX_AHEAD_MS;
  }

  /** Infinite without a job. */
  dueMsOf(job: DelayedJob | undefined): number {
    return job === undefined ? Number.POSITIVE_INFINITY : job.runAtMs - this.#skippedMsAt(job.offset);
  }

  /** The jobs that are not due. Of a block that is due in part, it includes the due ones that its index lacks. */
  countAfter(nowMs: number): number {
    let count = this.#inTransit && this.dueMsOf(this.#inTransit.first) > nowMs ? this.#inTransit.count : 0;
    for (const block of this.#blocks()) {
      const timeMs = nowMs + this.#skippedMsAt(block.from);
      if (block.first.runAtMs > timeMs) count += block.count;
      else if (block.lastMs > timeMs) count += block.count - (this.#indexes.get(block)?.countUntil(timeMs) ?? 1);
    }
    return count;
  }

  /** To be called when the log start has moved. */
  review(): void {
    this.#first = undefined;
    this.#firstUnindexed = undefined;
    for (const block of this.#blocks()) {
      this.#first = this.#earlier(this.#first, block.first);
      if (this.#promotable(block) === 0) this.#firstUnindexed = this.#earlier(this.#firstUnindexed, block.first);
    }
  }

  /** Gets all new jobs in ascending order, with the size of their records. Returns those that it has not deferred. */
  async defer(jobs: readonly Job[], sizeBytes: number): Promise<readonly Job[]> {
    let rest = jobs.some(isDelayed) ? undefined : jobs;
    while (rest === undefined) rest = await this.#inTurn(() => this.#tryDefer(jobs));
    if (this.#open !== undefined) this.#open.bytesLeft -= sizeBytes;
    return rest;
  }

  /** Reads the blocks that are needed soonest. */
  async index(): Promise<void> {
    const { log, reachedMs } = this.#host;
    const nowMs = reachedMs();
    const neededMs = (block: DelayBlock): number =>
      block.from < log.logStartOffset ? nowMs : this.dueMsOf(block.first);
    const wanted = this.#blocks()
      .filter((block) => this.#promotable(block) === 0 && neededMs(block) <= nowMs + INDEX_AHEAD_MS)
      .sort((some, other) => neededMs(some) - neededMs(other))
      .filter((block, at) => at < (neededMs(block) <= nowMs + AHEAD_MS ? INDEXED_IN_A_ROUND_MAX : READS_AT_ONCE));
    await pMap(wanted, (block) => this.#indexBlock(block), { concurrency: READS_AT_ONCE });
    this.review();
  }

  /** Takes the next jobs out of their blocks. They count as the schedule's until {@link didHandOver}. */
  promote(): Promise<readonly OffsetRange[]> {
    return this.#inTurn(async () => {
      const { jobs, taken } = this.#nextJobs(this.#host.reachedMs() + AHEAD_MS);
      if (jobs.length === 0) return [];
      const changed = Array.from(taken, ([block, count]) => this.#without(block, count));
      const promoted = spansOf(jobs.toSorted((some, other) => some.offset - other.offset));
      this.#inTransit = { first: jobs[0]!, count: 0 };
      if (!(await this.#commit(changed, { promoted }))) return [];
      this.#inTransit.count = jobs.length;
      const open = this.#open;
      if (open !== undefined)
        open.passedMs = latestMs(
          jobs.filter(({ offset }) => offset >= open.from),
          open.passedMs,
        );
      return promoted;
    });
  }

  didHandOver(): void {
    this.#inTransit = undefined;
    this.review();
  }

  /** Undefined if it has to be tried again. */
  async #tryDefer(jobs: readonly Job[]): Promise<readonly Job[] | undefined> {
    const { log, reachedMs } = this.#host;
    const skippedMs = this.#skippedMsAt(jobs[0]!.offset);
    const present = jobs.filter(({ offset }) => offset >= log.logStartOffset);
    let known = this.#extensible(skippedMs);
    // Whatever follows the open block's first job would count as owed once the block is extended over it.
    const fromMs = Math.min(reachedMs() + skippedMs + AHEAD_MS, known?.block.first.runAtMs ?? Number.POSITIVE_INFINITY);
    const isDeferred = (job: Job): job is Job & DelayedJob => isDelayed(job) && job.runAtMs >= fromMs;
    const deferred = present.filter(isDeferred);
    const rest = present.filter((job) => !isDeferred(job));
    if (deferred.length > 0) {
      const sorted = deferred.toSorted(byRunAt);
      if (known !== undefined && sorted[0]!.runAtMs < this.#open!.passedMs) known = this.#seal();
      const span = { from: known?.block.from ?? deferred[0]!.offset, to: deferred.at(-1)!.offset + 1 };
      const index = (known?.index ?? BlockIndex.EMPTY).with(sorted);
      if (!(await this.#commit([{ block: blockOf(span, index), index }], { deferred: spansOf(deferred) })))
        return undefined;
      this.#open ??= { from: span.from, jobsEver: 0, bytesLeft: this.#nextBlockBytes(), passedMs: 0 };
      this.#open.jobsEver += deferred.length;
      this.#first = this.#earlier(this.#first, sorted[0]);
    }
    if (this.#open !== undefined) this.#open.passedMs = latestMs(rest, this.#open.passedMs);
    return rest;
  }

  #nextBlockBytes(): number {
    return BLOCK.bytes + BLOCK.bytesPerBlock * this.#host.state.blocks.all.length;
  }

  /** The open block, which is sealed unless it can take more jobs. */
  #extensible(skippedMs: number): IndexedBlock | undefined {
    const open = this.#open;
    if (open === undefined || open.jobsEver >= BLOCK.jobs || open.bytesLeft <= 0) return this.#seal();
    const block = this.#blockAt(open.from);
    const isIntact = block !== undefined && open.from >= this.#host.log.logStartOffset;
    if (!isIntact || this.#skippedMsAt(open.from) !== skippedMs) return this.#seal();
    return { block, index: this.#indexes.get(block)! };
  }

  #seal(): undefined {
    const open = this.#open;
    const block = open && this.#blockAt(open.from);
    if (block) this.#indexes.set(block, this.#indexes.get(block)!.shortened(open.jobsEver));
    this.#open = undefined;
  }

  /** Merges the indexes, up to the first job of a block that has to be read again. */
  #nextJobs(untilMs: number): { jobs: DelayedJob[]; taken: Map<DelayBlock, number> } {
    const near = this.#blocks().filter(({ first }) => this.dueMsOf(first) < untilMs);
    const heads = new TinyQueue(
      near.map((block) => ({ block, job: block.first })),
      (some, other) => this.compare(some.job, other.job),
    );
    const jobs: DelayedJob[] = [];
    const taken = new Map<DelayBlock, number>();
    while (heads.length > 0 && jobs.length < PROMOTED_MAX) {
      const { block, job } = heads.pop()!;
      const count = (taken.get(block) ?? 0) + 1;
      if (this.dueMsOf(job) >= untilMs || count > this.#promotable(block)) break;
      jobs.push(job);
      taken.set(block, count);
      if (count < block.count) heads.push({ block, job: this.#indexes.get(block)!.at(count) });
    }
    return { jobs, taken };
  }

  /** The last job of a shortened index has to stay, as the block's next `first`. */
  #promotable(block: DelayBlock): number {
    const index = this.#indexes.get(block);
    if (index === undefined || block.from < this.#host.log.logStartOffset) return 0;
    return index.length === block.count ? index.length : index.length - 1;
  }

  #without(block: DelayBlock, count: number): IndexedBlock {
    const index = this.#indexes.get(block)!.withoutFirst(count);
    return {
      block: { ...block, count: block.count - count, first: index.length > 0 ? index.at(0) : block.first },
      index,
    };
  }

  /** Corrects the block if records were deleted, or the group's isolation level has changed. */
  async #indexBlock(block: DelayBlock): Promise<void> {
    const { log } = this.#host;
    const span = { from: Math.max(block.from, log.logStartOffset), to: block.to };
    const owed: DelayedJob[] = [];
    let jobsEver = 0;
    await this.#reader.scanAll(span, (offset, record) => {
      const runAtMs = (record && runAtOf(record)) ?? Number.NaN;
      if (Number.isNaN(runAtMs)) return true;
      jobsEver++;
      if (byRunAt({ runAtMs, offset }, block.first) >= 0) owed.push({ runAtMs, offset });
      return true;
    });
    const whole = BlockIndex.EMPTY.with(owed.sort(byRunAt));
    const index = whole.shortened(jobsEver);
    await this.#inTurn(async () => {
      if (this.#blockAt(block.from) !== block || span.from < log.logStartOffset || this.#promotable(block) > 0) return;
      const isWhole = span.from === block.from;
      if (isWhole && owed.length === block.count && owed[0]!.offset === block.first.offset)
        return void this.#indexes.set(block, index);
      const corrected = owed.length === 0 ? { ...block, count: 0 } : blockOf(span, whole);
      await this.#commit([{ block: corrected, index }], {
        deleted: isWhole ? 0 : Math.max(0, block.count - owed.length),
      });
    });
  }

  /** Returns false if nothing has changed, because the log start has moved. */
  async #commit(changed: readonly IndexedBlock[], moved: Partial<Rescheduling>): Promise<boolean> {
    const blocks = changed.map(({ block }) => block);
    const errorCode = await this.#settler.reschedule({ blocks, deferred: [], promoted: [], deleted: 0, ...moved });
    if (errorCode === ErrorCode.OFFSET_OUT_OF_RANGE) return false;
    if (errorCode !== ErrorCode.NONE || !this.#host.isCurrent()) throw new IntakeEndedError();
    for (const { block, index } of changed) {
      const stored = this.#blockAt(block.from);
      if (stored !== undefined) this.#indexes.set(stored, index);
    }
    return true;
  }

  /** A change that fails ends all later ones too. */
  #inTurn<Result>(change: () => Promise<Result>): Promise<Result> {
    const result = this.#lastChange.then(change);
    this.#lastChange = result;
    return result;
  }

  #blocks(): DelayBlock[] {
    return this.#host.state.blocks.all.map(({ value }) => value);
  }

  #blockAt(offset: number): DelayBlock | undefined {
    return this.#host.state.blocks.within(spanOf(offset))[0]?.value;
  }

  #earlier(some: DelayedJob | undefined, other: DelayedJob | undefined): DelayedJob | undefined {
    return some === undefined || (other !== undefined && this.compare(other, some) < 0) ? other : some;
  }

  #skippedMsAt(offset: number): number {
    return this.#host.skippedMsAt?.(offset) ?? 0;
  }
}

export function isDelayed(job: Job): job is Job & DelayedJob {
  return job.runAtMs !== undefined;
}

/** The index must be complete. */
function blockOf({ from, to }: OffsetRange, index: BlockIndex): DelayBlock {
  return { from, to, count: index.length, first: index.at(0), lastMs: index.at(index.length - 1).runAtMs };
}

function latestMs(jobs: readonly Pick<Job, 'runAtMs'>[], atLeastMs: number): number {
  return jobs.reduce((latest, { runAtMs = 0 }) => Math.max(latest, runAtMs), atLeastMs);
}
