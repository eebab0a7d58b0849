/**
 * The leader's copy of a group's blocks of delayed jobs, with their indexes. Each change is first planned, then
 * committed by the caller, and only then applied here.
 */
import TinyQueue from 'tinyqueue';
import {
  byRunAt,
  type DelayBlock,
  type DelayedJob,
  owes,
  type Rescheduling,
} from '../../../../broker/partition/shares/delay-block.ts';
import { spansOf } from '../../../../broker/partition/shares/offset-ranges.ts';
import { assert } from '../../../../std/assert.ts';
import type { OffsetRange } from '../../../../std/offset-range.ts';
import { BlockIndex } from './block-index.ts';
import { type DueOrder, isDelayed } from './due-order.ts';
import type { BlockRecords, Job } from './types.ts';

/** Each block allows the next to span more of the log, so their number grows with the square root of its size. */
const BLOCK_BYTES = { first: 256 * 1024, perBlock: 1024 };
/** A sealed block's index has a sixteenth of its jobs, and at least a 64th of a full block. So it is read up to 16 times. */
const INDEX_SHARE = { ofJobs: 1 / 16, ofFullBlock: 1 / 64 };

interface IndexedBlock {
  readonly block: DelayBlock;
  /** It is empty until this leader has read the block. */
  index: BlockIndex;
}

/** The block that this leader still extends. Its index is complete. */
interface OpenBlock {
  readonly from: number;
  /** This also counts the jobs that have left it. */
  jobsEver: number;
  bytesLeft: number;
  /** The latest time of a job since `from` that the block does not owe. An earlier job would make it owed again. */
  passedMs: number;
  /** The earliest time of a job since `from` that was too far ahead. A job at or after it would make that one owed. */
  tooLateMs: number;
}

export interface BlockChange {
  readonly rescheduling: Rescheduling;
  /** The index of each of its blocks. */
  readonly indexes: readonly BlockIndex[];
  /** The jobs that enter the blocks or leave them, in the order of their times. */
  readonly jobs: readonly DelayedJob[];
}

export interface PromotionRules {
  /** There is no promotion unless its first job is due by this time. */
  readonly firstByMs: number;
  readonly lastByMs: number;
  readonly jobsMax: number;
  /** Whether the job at this offset could be read now. */
  canRead(offset: number): boolean;
  /** Whether later jobs may pass one that waits for a read at this offset. */
  mayPass(offset: number): boolean;
}

export class DelayBlocks {
  readonly #order: DueOrder;
  readonly #jobsPerBlock: number;
  /** In the order of their first jobs. */
  #all: IndexedBlock[];
  /** Those that must be read before a job can leave them, the most urgent first. */
  #unindexed: DelayBlock[] = [];
  #open: OpenBlock | undefined;
  #logStartOffset = 0;

  constructor(blocks: readonly DelayBlock[], order: DueOrder, jobsPerBlock: number) {
    this.#order = order;
    this.#jobsPerBlock = jobsPerBlock;
    this.#all = blocks.map((block) => ({ block, index: BlockIndex.EMPTY }));
    this.#sort();
  }

  /** The earliest job of all blocks. */
  get first(): DelayedJob | undefined {
    return this.#all[0]?.block.first;
  }

  get jobCount(): number {
    return this.#all.reduce((sum, { block }) => sum + block.count, 0);
  }

  /** The jobs that are not due. If a block is due in part, this includes the due jobs that its index lacks. */
  countAfter(nowMs: number): number {
    let count = 0;
    for (const { block, index } of this.#all) {
      const timeMs = nowMs - this.#order.shiftMsAt(block.from);
      if (block.first.runAtMs > timeMs) count += block.count;
      else if (block.lastMs > timeMs) count += block.count - Math.max(1, index.countUntil(timeMs));
    }
    return count;
  }

  /** The blocks that need a read for a job that is due by this time, or because they are deleted in part. */
  *toRead(byMs: number): Generator<DelayBlock> {
    for (const block of this.#unindexed) {
      if (!this.#isCut(block) && this.#order.dueMs(block.first) > byMs) return;
      yield block;
    }
  }

  /** As in the replicated state, a block that is deleted in part stays until it is corrected. */
  moveLogStart(to: number): void {
    this.#logStartOffset = to;
    this.#sort();
  }

  /**
   * Plans to defer those of these new jobs that are due at `fromMs` or later and have a time up to `toMs`, and returns the
   * others as `rest`. A block that starts before `localStartOffset` takes no more jobs, or they would depend on the
   * bucket too.
   */
  planDeferral(
    jobs: readonly Job[],
    { fromMs, toMs }: { readonly fromMs: number; readonly toMs: number },
    localStartOffset: number,
  ): { readonly change: BlockChange | undefined; readonly rest: readonly Job[] } {
    const shiftMs = this.#order.shiftMsAt(jobs[0]!.offset);
    let open = this.#extensible(shiftMs, Math.max(localStartOffset, this.#logStartOffset));
    // Whatever follows the open block's first job would count as owed once the block is extended over it.
    const runAtMsMin = Math.min(fromMs - shiftMs, open?.block.first.runAtMs ?? Number.POSITIVE_INFINITY);
    const isDeferred = (job: Job): job is Job & DelayedJob =>
      isDelayed(job) && job.runAtMs >= runAtMsMin && job.runAtMs <= toMs;
    const deferred = jobs.filter(isDeferred);
    const rest = jobs.filter((job) => !isDeferred(job));
    if (deferred.length === 0) return { change: undefined, rest };
    const sorted = deferred.toSorted(byRunAt);
    if (open !== undefined) {
      const { passedMs, tooLateMs } = this.#open!;
      const lastMs = Math.max(open.block.lastMs, sorted.at(-1)!.runAtMs);
      if (sorted[0]!.runAtMs < passedMs || lastMs >= earliestAfter(toMs, rest, tooLateMs)) open = this.#seal();
    }
    const range = { from: open?.block.from ?? deferred[0]!.offset, to: deferred.at(-1)!.offset + 1 };
    const index = (open?.index ?? BlockIndex.EMPTY).with(sorted);
    const change = changeOf([{ block: blockOf(range, index), index }], sorted, { deferred: spansOf(deferred) });
    return { change, rest };
  }

  /** To be called for each read of new jobs, after its deferral, with the jobs that were not deferred. */
  didPass(rest: readonly Job[], sizeBytes: number, toMs: number): void {
    const open = this.#open;
    if (open === undefined) return;
    open.bytesLeft -= sizeBytes;
    open.passedMs = latestMs(
      rest.filter(({ runAtMs = 0 }) => runAtMs <= toMs),
      open.passedMs,
    );
    open.tooLateMs = earliestAfter(toMs, rest, open.tooLateMs);
  }

  /** Merges the indexes, and plans to take the earliest jobs out of their blocks. */
  planPromotion(rules: PromotionRules): BlockChange | undefined {
    const order = this.#order;
    if (order.dueMs(this.first) > rules.firstByMs) return undefined;
    const near = this.#all.filter(({ block }) => order.dueMs(block.first) <= rules.lastByMs);
    const heads = new TinyQueue(
      near.map((each) => ({ each, job: each.block.first })),
      (some, other) => order.compare(some.job, other.job),
    );
    const jobs: DelayedJob[] = [];
    const taken = new Map<IndexedBlock, number>();
    while (heads.length > 0 && jobs.length < rules.jobsMax) {
      const { each, job } = heads.pop()!;
      if (order.dueMs(job) > (jobs.length === 0 ? rules.firstByMs : rules.lastByMs)) break;
      const count = (taken.get(each) ?? 0) + 1;
      const isIndexed = count <= this.#promotable(each);
      if (isIndexed && rules.canRead(job.offset)) {
        jobs.push(job);
        taken.set(each, count);
        if (count < each.block.count) heads.push({ each, job: each.index.at(count) });
      } else if (!rules.mayPass(isIndexed ? job.offset : each.block.from)) break;
    }
    if (jobs.length === 0) return undefined;
    const promoted = spansOf(jobs.toSorted((some, other) => some.offset - other.offset));
    return changeOf(
      Array.from(taken, ([each, count]) => withoutFirst(each, count)),
      jobs,
      { promoted },
    );
  }

  /**
   * Indexes the block if the log has exactly its jobs, and otherwise plans to correct it. They differ if records were
   * deleted, or if the group's isolation level has changed. A block that has changed since the read is left alone.
   */
  didRead(block: DelayBlock, { range, jobs }: BlockRecords): BlockChange | undefined {
    const known = this.#at(block.from);
    if (known?.block !== block || range.from < this.#logStartOffset) return undefined;
    const owed = jobs.filter((job) => owes(block, job)).sort(byRunAt);
    const whole = BlockIndex.EMPTY.with(owed);
    const index = this.#shortened(whole, jobs.length);
    const isWhole = range.from === block.from;
    if (isWhole && owed.length === block.count && owed[0]!.offset === block.first.offset) {
      known.index = index;
      this.#sort();
      return undefined;
    }
    const corrected = owed.length === 0 ? { ...block, count: 0 } : blockOf(range, whole);
    return changeOf([{ block: corrected, index }], [], {
      deleted: isWhole ? 0 : Math.max(0, block.count - owed.length),
    });
  }

  /** To be called once the change is committed. */
  apply({ rescheduling: { blocks, deferred }, indexes, jobs }: BlockChange): void {
    // A correction can move the start of a block, and a deferral its end, but no change moves both.
    const starts = new Set(blocks.map(({ from }) => from));
    const ends = new Set(blocks.map(({ to }) => to));
    this.#all = this.#all.filter(({ block }) => !starts.has(block.from) && !ends.has(block.to));
    for (const [at, block] of blocks.entries()) if (block.count > 0) this.#all.push({ block, index: indexes[at]! });
    if (deferred.length > 0) {
      const bytesLeft = BLOCK_BYTES.first + BLOCK_BYTES.perBlock * this.#all.length;
      this.#open ??= {
        from: blocks[0]!.from,
        jobsEver: 0,
        bytesLeft,
        passedMs: 0,
        tooLateMs: Number.POSITIVE_INFINITY,
      };
      assert(this.#open.from === blocks[0]!.from, 'Jobs were deferred into a block that is not the open one');
      this.#open.jobsEver += jobs.length;
    } else if (this.#open !== undefined) {
      const { from, passedMs } = this.#open;
      this.#open.passedMs = latestMs(
        jobs.filter(({ offset }) => offset >= from),
        passedMs,
      );
    }
    this.#sort();
  }

  /** The open block, which is sealed unless it can take more jobs. */
  #extensible(shiftMs: number, fromMin: number): IndexedBlock | undefined {
    const open = this.#open;
    if (open === undefined || open.jobsEver >= this.#jobsPerBlock || open.bytesLeft <= 0) return this.#seal();
    if (open.from < fromMin || this.#order.shiftMsAt(open.from) !== shiftMs) return this.#seal();
    const known = this.#at(open.from);
    assert(known?.index.length === known?.block.count, 'The index of the open block is incomplete');
    return known ?? this.#seal();
  }

  #seal(): undefined {
    const open = this.#open;
    const known = open && this.#at(open.from);
    if (known) known.index = this.#shortened(known.index, open.jobsEver);
    this.#open = undefined;
  }

  /** An index of two jobs is the shortest that lets one of them leave. */
  #shortened(index: BlockIndex, jobsEver: number): BlockIndex {
    const count = Math.max(2, INDEX_SHARE.ofJobs * jobsEver, INDEX_SHARE.ofFullBlock * this.#jobsPerBlock);
    return index.shortenedTo(Math.ceil(count));
  }

  /** How many jobs can leave before the next read. The last job of a shortened index stays, as the block's `first`. */
  #promotable({ block, index }: IndexedBlock): number {
    if (this.#isCut(block)) return 0;
    return index.length === block.count ? index.length : Math.max(0, index.length - 1);
  }

  #isCut({ from }: DelayBlock): boolean {
    return from < this.#logStartOffset;
  }

  #at(from: number): IndexedBlock | undefined {
    return this.#all.find(({ block }) => block.from === from);
  }

  #sort(): void {
    this.#all = this.#all
      .filter(({ block }) => block.to > this.#logStartOffset)
      .sort((some, other) => this.#order.compare(some.block.first, other.block.first));
    this.#unindexed = this.#all
      .filter((each) => this.#promotable(each) === 0)
      .map(({ block }) => block)
      .sort((some, other) => Number(this.#isCut(other)) - Number(this.#isCut(some)));
  }
}

/**
 * Whether a deletion or another isolation level could account for the difference between a block and the log. Any
 * offset without a record may once have shown a job, and any transactional job may once have been hidden.
 */
export function isExplained(block: DelayBlock, { jobs, recordCount }: BlockRecords): boolean {
  const owed = jobs.filter((job) => owes(block, job));
  const fewest = owed.filter(({ isTransactional }) => !isTransactional).length;
  const most = owed.length + (block.to - block.from - recordCount);
  return fewest < most && fewest <= block.count && block.count <= most;
}

function changeOf(
  changed: readonly IndexedBlock[],
  jobs: readonly DelayedJob[],
  moved: Partial<Rescheduling>,
): BlockChange {
  for (const each of changed) if (each.block.count > 0) assertSound(each);
  const blocks = changed.map(({ block }) => block);
  const indexes = changed.map(({ index }) => index);
  return { rescheduling: { blocks, deferred: [], promoted: [], deleted: 0, ...moved }, indexes, jobs };
}

/** A block is checked before it is proposed, because every replica has to apply what is committed. */
function assertSound({ block: { from, to, count, first, lastMs }, index }: IndexedBlock): void {
  assert(count <= to - from, 'A block has more jobs than offsets');
  assert(from <= first.offset && first.offset < to, 'The first job of a block is outside of its range');
  assert(index.length > 0 && index.length <= count, 'The index of a block is empty, or has more jobs than the block');
  assert(byRunAt(index.at(0), first) === 0, 'The index of a block does not begin with its first job');
  assert(index.at(index.length - 1).runAtMs <= lastMs, 'The index of a block has a job after its last one');
}

/** The index must be complete. */
function blockOf({ from, to }: OffsetRange, index: BlockIndex): DelayBlock {
  return { from, to, count: index.length, first: index.at(0), lastMs: index.at(index.length - 1).runAtMs };
}

function withoutFirst({ block, index }: IndexedBlock, count: number): IndexedBlock {
  const rest = index.withoutFirst(count);
  const first = rest.length > 0 ? rest.at(0) : block.first;
  return { block: { ...block, count: block.count - count, first }, index: rest };
}

function earliestAfter(afterMs: number, jobs: readonly Job[], atMostMs: number): number {
  return jobs.reduce(
    (earliest, { runAtMs = 0 }) => (runAtMs > afterMs ? Math.min(earliest, runAtMs) : earliest),
    atMostMs,
  );
}

function latestMs(jobs: readonly Pick<Job, 'runAtMs'>[], atLeastMs: number): number {
  return jobs.reduce((latest, { runAtMs = 0 }) => Math.max(latest, runAtMs), atLeastMs);
}
