/**
 * The job ids of a partition. An id is taken while its job is unfinished or its window lasts. That is decided whenever
 * the id is claimed, so a row that is no longer taken only costs memory until the leader has it removed.
 */
import type { IdClaim, TakenId } from '../../../kafka-protocol/id-claims.ts';
import type { OffsetRange } from '../../../std/offset-range.ts';
import type { IdTable } from './id-table.ts';
import type { JobProgress } from './job-progress.ts';

/** What the leader puts into the entry beside the claims. */
export interface IdTerms {
  /** The job clock. */
  readonly nowMs: number;
  /** How many rows the table may have afterwards. */
  readonly sizeMax: number;
}

export type IdVerdict =
  { readonly kind: 'free' | 'full' } | { readonly kind: 'taken'; readonly taken: readonly TakenId[] };

export class JobIds {
  readonly #table: IdTable;
  readonly #progress: JobProgress;

  constructor(table: IdTable, progress: JobProgress) {
    this.#table = table;
    this.#progress = progress;
  }

  get size(): number {
    return this.#table.size;
  }

  snapshot(): Uint8Array[] {
    return this.#table.snapshot();
  }

  check(claims: readonly IdClaim[], { nowMs, sizeMax }: IdTerms): IdVerdict {
    const taken: TakenId[] = [];
    let newRows = 0;
    for (const { index, hash } of claims) {
      const row = this.#table.find(hash);
      if (row === -1) newRows++;
      else if (this.#isTaken(row, nowMs)) taken.push({ index, offset: this.#table.at(row).offset });
    }
    if (taken.length > 0) return { kind: 'taken', taken };
    return { kind: newRows > 0 && this.size + newRows > sizeMax ? 'full' : 'free' };
  }

  didAppend(claims: readonly IdClaim[], baseOffset: number, nowMs: number): void {
    for (const { index, hash, runAtMs, windowMs } of claims)
      this.#table.set(hash, { offset: baseOffset + index, runAtMs, untilMs: windowMs > 0 ? nowMs + windowMs : 0 });
  }

  countFree({ from, to }: OffsetRange, nowMs: number): number {
    let count = 0;
    for (let row = Math.min(to, this.size) - 1; row >= from; row--) if (!this.#isTaken(row, nowMs)) count++;
    return count;
  }

  removeFree({ from, to }: OffsetRange, nowMs: number): void {
    for (let row = Math.min(to, this.size) - 1; row >= from; row--)
      if (!this.#isTaken(row, nowMs)) this.#table.remove(row);
  }

  #isTaken(row: number, nowMs: number): boolean {
    const { offset, runAtMs, untilMs } = this.#table.at(row);
    return nowMs < untilMs || !this.#progress.isFinished(offset, runAtMs);
  }
}
