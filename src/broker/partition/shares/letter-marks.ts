/**
 * Which dead letters of a share group have been handled, by the offsets of their jobs. A job can die again after a
 * retry, so each letter has a *round*: the number of the job's letters that had been handled when it was written.
 */

import { HANDLINGS, type Handling, type NamedLetter } from '../../../kafka-protocol/jobs-api.ts';
import { assert } from '../../../std/assert.ts';
import { crc32c } from '../../../std/crc32c.ts';
import type { OffsetRange } from '../../../std/offset-range.ts';
import { int64, type Layout, struct, uvarint } from '../../calls/binary.ts';
import { OffsetRanges, spanOf, type ValuedRange } from './offset-ranges.ts';

/** One command can exceed it. */
export const MARK_RANGES_MAX = 100_000;
/** No log reaches this offset. */
const FIRST_STAND_IN = 2 ** 52;
const STAND_IN_SPAN = 2 ** 20;

export interface Mark {
  /** The letters of all earlier rounds are handled. */
  readonly rounds: number;
  /** What was done with the last of them. */
  readonly how: Handling;
  /** When that was. Neighbours share the latest of their times. */
  readonly atMs: number;
}

export interface LetterRound {
  readonly offset: number;
  readonly round: number;
}

/** Where a letter is marked whose offset another record has taken over. It is a hash, which its duplicates share. */
export function standInFor({ offset, round, checksum, timestamp }: NamedLetter): LetterRound {
  const content = checksum < 0 ? timestamp : checksum;
  const hash = crc32c(Buffer.from(`${Math.floor(offset / STAND_IN_SPAN)} ${round} ${content}`)) >>> 1;
  return { offset: FIRST_STAND_IN + hash * STAND_IN_SPAN + (offset % STAND_IN_SPAN), round: 0 };
}

export function isStandIn({ offset }: Pick<LetterRound, 'offset'>): boolean {
  return offset >= FIRST_STAND_IN;
}

export const handling: Layout<Handling> = {
  write: (writer, how) => writer.int8(HANDLINGS.indexOf(how)),
  read(reader) {
    const how = HANDLINGS[reader.int8()];
    assert(how !== undefined, 'A dead letter was handled in an unknown way');
    return how;
  },
};

export const markedRange = struct<ValuedRange<Mark>>({
  from: int64,
  to: int64,
  value: struct({ rounds: uvarint, how: handling, atMs: int64 }),
});

export class LetterMarks {
  readonly #marks = new OffsetRanges<Mark>((some, other) => some.rounds === other.rounds && some.how === other.how);

  constructor(ranges: readonly ValuedRange<Mark>[] = []) {
    for (const range of ranges) this.#marks.set(range, range.value);
  }

  get all(): readonly ValuedRange<Mark>[] {
    return this.#marks.all;
  }

  get rangeCount(): number {
    return this.#marks.rangeCount;
  }

  at(offset: number): Mark | undefined {
    return this.#marks.at(offset);
  }

  /** The round of the job's next letter. */
  roundOf(offset: number): number {
    return this.at(offset)?.rounds ?? 0;
  }

  /** Undefined while the letter is open. A job that has a later letter has run again, so it counts as retried. */
  handlingOf({ offset, round }: LetterRound): Handling | undefined {
    const mark = this.at(offset);
    if (mark === undefined || round >= mark.rounds) return undefined;
    return round === mark.rounds - 1 ? mark.how : 'retried';
  }

  /** A letter is marked once, except that a copy confirms the mark that was made before it was sent. */
  allows(letter: LetterRound, how: Handling): boolean {
    return this.handlingOf(letter) === (how === 'copied' ? 'resent' : undefined);
  }

  set({ offset, round }: LetterRound, how: Handling, atMs: number): void {
    this.#set(spanOf(offset), { rounds: round + 1, how, atMs });
  }

  /** Opens the last letters of the retried jobs in the range again, and returns their number. */
  reopen(range: OffsetRange): number {
    let count = 0;
    for (const { from, to, value } of this.#marks.within(range)) {
      if (value.how !== 'retried') continue;
      count += to - from;
      if (value.rounds === 1) this.#marks.take({ from, to });
      else this.#set({ from, to }, { ...value, rounds: value.rounds - 1 });
    }
    return count;
  }

  /** Opens the letter again, unless its job has been repeated. Returns whether it has opened it. */
  takeBack(letter: LetterRound): boolean {
    const how = this.handlingOf(letter);
    if (how !== 'discarded' && how !== 'resent') return false;
    const { offset, round } = letter;
    if (round === 0) this.#marks.take(spanOf(offset));
    else this.set({ offset, round: round - 1 }, 'retried', this.at(offset)!.atMs);
    return true;
  }

  forget(range: OffsetRange): void {
    this.#marks.take(range);
  }

  #set({ from, to }: OffsetRange, mark: Mark): void {
    const atMs = Math.max(mark.atMs, this.at(from - 1)?.atMs ?? 0, this.at(to)?.atMs ?? 0);
    this.#marks.set({ from, to }, { ...mark, atMs });
  }
}
