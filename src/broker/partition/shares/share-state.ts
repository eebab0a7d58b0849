/**
 * What one share group has done with a partition's records. Only unfinished records take space, so a record that stays
 * unfinished for long does not limit how far the group can go on.
 */
import { type OffsetRange, OffsetRanges, sizeOf } from './offset-ranges.ts';
import type { Settlement, ShareOutcome } from './share-command.ts';

/** How an unfinished record's last attempt ended. A delivery counts only once it has ended. */
export interface LastAttempt {
  readonly outcome: ShareOutcome;
  readonly deliveries: number;
  readonly atMs: number;
}

export type ShareTotals = Record<'accepted' | 'retried' | 'dead' | 'deleted', number>;

const NO_ATTEMPT: LastAttempt = { outcome: 'released', deliveries: 0, atMs: 0 };

export class ShareState {
  /** The index of the entry that created this state. It fences settlements from before a reset. */
  readonly epoch: number;
  /** Nothing is settled from this offset on. Below it, all records are finished except the `unfinished` ones. */
  nextOffset: number;
  /** How recent the group's configs were at the last settlement. A leader with older ones must not deliver. */
  metadataIndex = Number.MAX_SAFE_INTEGER;
  readonly unfinished = new OffsetRanges<LastAttempt>(
    (some, other) => some.outcome === other.outcome && some.deliveries === other.deliveries && some.atMs === other.atMs,
  );
  readonly totals: ShareTotals;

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
    return this.unfinished.all[0]?.from ?? this.nextOffset;
  }

  /** A finished record stays finished. */
  settle(settlement: Settlement, atMs: number): void {
    const { outcome, deliveries } = settlement;
    const ranges = this.#take(settlement.from, settlement.to);
    if (outcome === 'accepted') this.totals.accepted += sizeOf(ranges);
    else if (outcome === 'archived') this.totals.dead += sizeOf(ranges);
    else if (outcome !== 'skipped')
      for (const range of ranges) this.unfinished.set(range, { outcome, deliveries, atMs });
    if (outcome === 'released') this.totals.retried += sizeOf(ranges);
  }

  /** A record that waits for its dead letter still gets one, without its content. */
  moveLogStart(to: number): void {
    for (const range of this.#take(0, to)) {
      if (range.value.outcome === 'released') this.totals.deleted += range.to - range.from;
      else this.unfinished.set(range, range.value);
    }
  }

  #take(from: number, to: number): OffsetRange<LastAttempt>[] {
    this.unfinished.set({ from: this.nextOffset, to }, NO_ATTEMPT);
    this.nextOffset = Math.max(this.nextOffset, to);
    return this.unfinished.take({ from, to });
  }
}
