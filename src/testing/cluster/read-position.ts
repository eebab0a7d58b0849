import type { OffsetRange } from '../../std/offset-range.ts';

/** Where a group began to read a partition, and what it has skipped since, as its fetches show. */
export class ReadPosition {
  start = Number.POSITIVE_INFINITY;
  skipped: readonly OffsetRange[] = [];
  #next = Number.POSITIVE_INFINITY;

  /** `isReset` says that a member chose this offset after it joined, because the group had committed none. */
  fetched(offset: number, isReset: boolean): void {
    // A group that goes back reads what it had skipped.
    this.skipped = [...this.skipped, ...(isReset ? [{ from: this.#next, to: offset }] : [])]
      .map(({ from, to }) => ({ from, to: Math.min(to, offset) }))
      .filter(({ from, to }) => from < to);
    this.start = Math.min(this.start, offset);
    this.#next = offset;
  }
}
