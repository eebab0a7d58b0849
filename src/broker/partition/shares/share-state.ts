/**
 * What one share group has done with a partition's records. Only unfinished records take space, so a record that stays
 * unfinished for long does not limit how far the group can go on.
 */

import type { Handling, MarkOutcome, NamedLetter } from '../../../kafka-protocol/jobs-api.ts';
import type { OffsetRange } from '../../../std/offset-range.ts';
import { type DelayBlock, owes, type Rescheduling } from './delay-block.ts';
import { isStandIn, LetterMarks, type LetterRound, MARK_RANGES_MAX, standInFor } from './letter-marks.ts';
import { OffsetRanges, type OffsetsView, sizeOf, spanOf, type ValuedRange } from './offset-ranges.ts';
import { areSameDetails, NO_DETAILS, type Settlement } from './settlement.ts';
import { NO_TRAITS } from './share-traits.ts';
import { Successors } from './successors.ts';

/** The latest settlement of an unfinished record. A delivery without a lease counts only once it has ended. */
export interface LastAttempt extends Omit<Settlement, 'from' | 'to'> {
  readonly atMs: number;
}

export type ShareTotals = Record<'accepted' | 'retried' | 'dead' | 'deleted', number>;

export interface MarkedLetter extends LetterRound {
  /** The time in the job's record. Only a retry needs it. */
  readonly runAtMs: number | undefined;
}

/** Tells the leader what entries other than its own have changed. It is called during apply. */
export interface ShareObserver {
  didCancel(offset: number): void;
  /** These successors no longer wait. */
  didFree(offsets: readonly number[]): void;
}

const NO_ATTEMPT: LastAttempt = { outcome: 'released', deliveries: 0, details: NO_DETAILS, atMs: 0 };

export class ShareState {
  /** The index of the entry that created this state. It fences settlements from before a reset. */
  readonly epoch: number;
  /** Nothing is settled from this offset on. Below it, all records are finished except `unfinished` and `blocks`. */
  nextOffset: number;
  /** How recent the group's configs were at the last settlement. A leader with older ones must not deliver. */
  metadataIndex = Number.MAX_SAFE_INTEGER;
  readonly unfinished = new OffsetRanges(isSameAttempt);
  /** The delayed jobs that are not nearly due. */
  readonly blocks = new OffsetRanges<DelayBlock>();
  /** The cancelled jobs in the blocks. They stay there until their time, and are then skipped. */
  cancelledInBlocks = new OffsetRanges<true>();
  successors = new Successors();
  observer: ShareObserver | undefined;
  readonly totals: ShareTotals;
  /** Unlike the rest, they outlast a reset, because the letters do. */
  marks = new LetterMarks();
  traits = NO_TRAITS;
  /** The group has started at this offset, and has never had the records before it. It is 0 after a reset. */
  skippedTo = 0;
  /** How many of `totals.dead` have been retried, discarded or resent, or have lost their letters. */
  handledCount = 0;
  /** The partition's time when unfinished records were last deleted. It serves only doctor, and a restart forgets it. */
  deletedAtMs: number | undefined;

  constructor(
    epoch: number,
    nextOffset: number,
    totals: ShareTotals = { accepted: 0, retried: 0, dead: 0, deleted: 0 },
  ) {
    this.epoch = epoch;
    this.nextOffset = nextOffset;
    this.totals = totals;
  }

  get startOffset(): number {
    return Math.min(this.unfinished.first?.from ?? this.nextOffset, this.blocks.first?.from ?? this.nextOffset);
  }

  /** The jobs in the blocks. */
  get deferredCount(): number {
    return this.blocks.all.reduce((sum, { value }) => sum + value.count, 0);
  }

  /** A block does not list its jobs, so this needs the record's time. A job that awaits its dead letter is unfinished. */
  isFinished(offset: number, runAtMs: number | undefined): boolean {
    if (offset >= this.nextOffset || this.unfinished.overlaps(spanOf(offset))) return false;
    const block = this.blocks.at(offset);
    return runAtMs === undefined || block === undefined || !owes(block, { runAtMs, offset });
  }

  /** Makes the job at `offset` wait until the started one has ended. */
  addSuccessor(offset: number, started: number): void {
    this.#didFree(this.successors.link(offset, started));
  }

  /** The job must be unfinished. Only the leader settles it, because it may be delivering it. */
  noteCancelled(offset: number, runAtMs: number | undefined): void {
    const block = this.blocks.at(offset);
    if (runAtMs !== undefined && block !== undefined && owes(block, { runAtMs, offset }))
      this.cancelledInBlocks.set(spanOf(offset), true);
    this.observer?.didCancel(offset);
  }

  reschedule({ blocks, deferred, promoted, deleted }: Rescheduling, atMs: number, cancelled?: OffsetsView<true>): void {
    for (const block of blocks) {
      for (const { value: replaced } of this.blocks.within(block)) this.blocks.take(replaced);
      if (block.count > 0) this.blocks.set(block, block);
    }
    for (const { from, to } of deferred) this.#take(from, to);
    for (const span of promoted) this.unfinished.set(span, NO_ATTEMPT);
    for (const span of deferred.flatMap((each) => cancelled?.within(each) ?? []))
      this.cancelledInBlocks.set(span, true);
    for (const span of promoted) this.cancelledInBlocks.take(span);
    this.#noteDeleted(deleted, atMs);
  }

  /** Whether the letter can be marked now, and otherwise why not. */
  judge(letter: MarkedLetter, how: Handling, logStartOffset: number): MarkOutcome {
    const { offset, runAtMs } = letter;
    if (!this.marks.allows(letter, how)) return this.marks.handlingOf(letter) ?? 'replaced';
    // A failover would write its letter again, and the mark would give that one another round.
    if (how !== 'copied' && awaitsLetter(this.unfinished.at(offset))) return 'archiving';
    if (how === 'retried' && offset < logStartOffset) return 'gone';
    if (how === 'retried' && !this.isFinished(offset, runAtMs)) return 'unfinished';
    return this.marks.rangeCount < MARK_RANGES_MAX ? 'accepted' : 'tooManyMarks';
  }

  /** A retried job is unfinished again, and has had no attempt. */
  mark(letter: LetterRound, how: Handling, atMs: number): void {
    this.marks.set(letter, how, atMs);
    if (how === 'retried') this.unfinished.set(spanOf(letter.offset), NO_ATTEMPT);
    if (isStandIn(letter)) return;
    // The job may have died before a reset.
    if (how !== 'copied') this.handledCount = Math.min(this.handledCount + 1, this.totals.dead);
  }

  /** Whether the letter is still needed. That of a retried job may become its last copy, until the job is finished. */
  needsLetter(letter: NamedLetter): boolean {
    if (this.marks.handlingOf(standInFor(letter)) !== undefined) return false;
    const isLatest = letter.round + 1 === this.marks.roundOf(letter.offset);
    const how = this.marks.handlingOf(letter);
    if (how === 'retried') return isLatest && this.unfinished.overlaps(spanOf(letter.offset));
    return how === undefined || how === 'resent';
  }

  loseLetters(count: number, atMs: number): void {
    this.handledCount = Math.min(this.handledCount + count, this.totals.dead);
    this.#noteDeleted(count, atMs);
  }

  /** An unfinished job keeps its mark, so that the duplicates of its next letter have the same round. */
  marksBefore(timeMs: number): OffsetRange[] {
    return this.marks.all.filter((range) => range.value.atMs < timeMs && !this.unfinished.overlaps(range));
  }

  /** Only {@link mark} makes a finished record unfinished again. */
  settle(settlement: Settlement, atMs: number): void {
    const { outcome, deliveries, details } = settlement;
    const ranges = this.#take(settlement.from, settlement.to);
    if (outcome === 'accepted') this.totals.accepted += sizeOf(ranges);
    else if (outcome === 'archived') this.totals.dead += sizeOf(ranges);
    else if (outcome !== 'skipped')
      for (const range of ranges) this.unfinished.set(range, { outcome, deliveries, details, atMs });
    if (outcome === 'released') this.totals.retried += sizeOf(ranges);
    if (!mayRunAgain(settlement)) this.#didFree(this.successors.end(settlement));
  }

  /** A leased record can still be finished. One that waits for its dead letter still gets it, without its content. */
  moveLogStart(to: number, atMs: number): void {
    for (const range of this.#take(0, to)) {
      if (awaitsAttempt(range.value)) this.#drop(range, atMs);
      else this.unfinished.set(range, range.value);
    }
    // Only the leader can tell how many jobs are left of a block that is deleted in part.
    for (const { value: block } of this.blocks.within({ from: 0, to })) {
      if (block.to > to) break;
      this.blocks.take(block);
      this.#noteDeleted(block.count - sizeOf(this.cancelledInBlocks.take(block)), atMs);
    }
    this.cancelledInBlocks.take({ from: 0, to });
  }

  #didFree(offsets: readonly number[]): void {
    if (offsets.length > 0) this.observer?.didFree(offsets);
  }

  /** The letter of a retried job may be its last copy. */
  #drop(range: OffsetRange, atMs: number): void {
    this.#noteDeleted(range.to - range.from, atMs);
    this.#didFree(this.successors.end(range));
    this.handledCount = Math.max(0, this.handledCount - this.marks.reopen(range));
  }

  #noteDeleted(count: number, atMs: number): void {
    this.totals.deleted += count;
    if (count > 0) this.deletedAtMs = atMs;
  }

  #take(from: number, to: number): ValuedRange<LastAttempt>[] {
    this.unfinished.set({ from: this.nextOffset, to }, NO_ATTEMPT);
    this.nextOffset = Math.max(this.nextOffset, to);
    return this.unfinished.take({ from, to });
  }
}

export function awaitsAttempt({ outcome }: Pick<Settlement, 'outcome'>): boolean {
  return outcome === 'released' || outcome === 'returned';
}

/** A postponed job has got its delivery back, so only its delay shows that it has started. */
export function hasStarted(last: LastAttempt | undefined): boolean {
  return last !== undefined && (last.deliveries > 0 || last.details.delayMs > 0);
}

export function mayRunAgain(last: Pick<Settlement, 'outcome'>): boolean {
  return last.outcome === 'leased' || awaitsAttempt(last);
}

export function awaitsLetter(last: Pick<Settlement, 'outcome'> | undefined): boolean {
  return last?.outcome === 'rejected' || last?.outcome === 'exhausted';
}

function isSameAttempt(some: LastAttempt, other: LastAttempt): boolean {
  return (
    some.outcome === other.outcome &&
    some.deliveries === other.deliveries &&
    some.atMs === other.atMs &&
    areSameDetails(some.details, other.details)
  );
}
