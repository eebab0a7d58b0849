/**
 * The unfinished jobs that a new leader has yet to read, because the replicated state has neither their keys nor their
 * times. In an ordered group the started jobs come first, because they hold their keys whatever their offsets are.
 * Dead jobs that are retried later take the same way.
 */
import { type DelayBlock, owes } from '../../../../broker/partition/shares/delay-block.ts';
import { OffsetRanges, spanOf } from '../../../../broker/partition/shares/offset-ranges.ts';
import { contains, type OffsetRange } from '../../../../std/offset-range.ts';
import { clustersOf, firstOffsets, READS_AT_ONCE } from './clusters.ts';
import { isDelayed } from './due-order.ts';
import type { Inherited, Job, JobsRead } from './types.ts';

export class Takeover {
  /** The jobs for which no read has begun. */
  readonly #unread = { started: new OffsetRanges<true>(), unstarted: new OffsetRanges<true>() };
  /** The started jobs that may run again, and whose records have not arrived. */
  readonly #unknownKeys = new OffsetRanges<true>();
  readonly #removed = new OffsetRanges<true>();
  readonly #blocks = new OffsetRanges<DelayBlock>();
  readonly #reads = new Set<JobsRead>();

  constructor({ started, unstarted, blocks }: Inherited) {
    for (const range of unstarted) this.#unread.unstarted.set(range, true);
    for (const range of started) this.#unread.started.set(range, true);
    for (const range of started) this.#unknownKeys.set(range, true);
    if (unstarted.length > 0) for (const block of blocks) this.#blocks.set(block, block);
  }

  get isDone(): boolean {
    return this.#knowsAllKeys && this.#unread.unstarted.size + this.#reads.size === 0;
  }

  /**
   * The started jobs whose records were compacted or deleted. Each could have any key, and another replica may still
   * have its record. So the takeover waits until they have ended.
   */
  get removed(): readonly OffsetRange[] {
    return [...this.#removed.all];
  }

  /** The unstarted jobs of the tier whose turn has come. */
  nextUnstarted(tier: OffsetRange): OffsetRange | undefined {
    if (!this.#knowsAllKeys || this.#isReading(tier)) return undefined;
    const [first] = this.#unread.unstarted.walk(tier);
    return first;
  }

  /** These unstarted jobs need no read. */
  passOver(range: OffsetRange): void {
    this.#unread.unstarted.take(range);
  }

  /** Begins the next read among the offsets of one tier, which has one read at a time. */
  nextRead(tier: OffsetRange, jobsMax: number): JobsRead | undefined {
    if (this.#isReading(tier)) return undefined;
    const purpose = this.#knowsAllKeys ? 'unstarted' : 'started';
    const unread = this.#unread[purpose];
    const wanted = purpose === 'started' ? unread.walk(tier) : firstOffsets(unread.walk(tier), jobsMax);
    const read: JobsRead = { purpose, ranges: clustersOf(wanted, READS_AT_ONCE).flat() };
    if (read.ranges.length === 0) return undefined;
    for (const range of read.ranges) unread.take(range);
    this.#reads.add(read);
    return read;
  }

  /** Returns the jobs that have not ended meanwhile. */
  didReadStarted(read: JobsRead, jobs: readonly Job[]): Job[] {
    this.#reads.delete(read);
    const holders = jobs.filter(({ offset }) => this.#unknownKeys.take(spanOf(offset)).length > 0);
    for (const rest of read.ranges.flatMap((range) => this.#unknownKeys.take(range))) this.#removed.set(rest, true);
    return holders;
  }

  /**
   * Returns the jobs that no block will promote. An aborted job that was not skipped before the group began to read
   * uncommitted records is both unfinished and owed by its block.
   */
  didReadUnstarted(read: JobsRead, jobs: readonly Job[]): Job[] {
    this.#reads.delete(read);
    return jobs.filter(
      (job) => !(isDelayed(job) && this.#blocks.within(spanOf(job.offset)).some(({ value }) => owes(value, job))),
    );
  }

  /** The inherited blocks may still owe these jobs, which have left them since. */
  addRevived(range: OffsetRange): void {
    this.#blocks.take(range);
    this.#unread.unstarted.set(range, true);
  }

  end(range: OffsetRange): void {
    for (const offsets of [this.#unread.started, this.#unknownKeys, this.#removed]) offsets.take(range);
  }

  #isReading(tier: OffsetRange): boolean {
    return [...this.#reads].some(({ ranges }) => contains(tier, ranges[0]!.from));
  }

  get #knowsAllKeys(): boolean {
    return this.#unknownKeys.size + this.#removed.size === 0;
  }
}
