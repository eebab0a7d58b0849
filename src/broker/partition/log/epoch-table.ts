/**
 * The start offset of each leader epoch. Used for OffsetForLeaderEpoch and to verify stored batches.
 * This is applied state. Epochs and offsets both ascend, and an epoch without records has no row.
 */
import { assert } from '../../../std/assert.ts';

export interface EpochStart {
  readonly epoch: number;
  readonly startOffset: number;
}

export class EpochTable {
  #rows: EpochStart[];

  constructor(rows: readonly EpochStart[] = []) {
    this.#rows = [...rows];
  }

  get rows(): readonly EpochStart[] {
    return this.#rows;
  }

  /** Epoch of the last record; -1 if none is known. */
  get lastEpoch(): number {
    return this.#rows.at(-1)?.epoch ?? -1;
  }

  /** Call for each batch, in order. */
  didAppend(epoch: number, offset: number): void {
    const last = this.#rows.at(-1);
    if (last !== undefined) {
      if (last.epoch === epoch) return;
      assert(epoch > last.epoch, `Epoch ${epoch} follows epoch ${last.epoch}`);
      assert(offset >= last.startOffset, `Epoch ${epoch} starts below epoch ${last.epoch}`);
      // The log start has passed all records of the last epoch.
      if (offset === last.startOffset) this.#rows.pop();
    }
    this.#rows.push({ epoch, startOffset: offset });
  }

  /** Drops epochs that end at or below the new log start, and trims the one that contains it. */
  moveLogStart(logStartOffset: number, logEndOffset: number): void {
    const rows = this.#rows;
    const kept: EpochStart[] = [];
    for (let i = 0; i < rows.length; i++) {
      const end = rows[i + 1]?.startOffset ?? logEndOffset;
      // The last epoch stays even if no record of it does: a consumer at the log end still asks for it.
      if (end <= logStartOffset && i < rows.length - 1) continue;
      const { epoch, startOffset } = rows[i]!;
      kept.push({ epoch, startOffset: Math.max(startOffset, logStartOffset) });
    }
    this.#rows = kept;
  }

  /** Epoch of the record at `offset`, which is in the log; -1 if the table does not reach that far. */
  epochAt(offset: number): number {
    const index = this.#floor((row) => row.startOffset <= offset);
    return index < 0 ? -1 : this.#rows[index]!.epoch;
  }

  /**
   * The largest known epoch ≤ `epoch`, and the start of the next one (or the log end). For an epoch older than all
   * known ones, returns that epoch and the start of the oldest, as Kafka does.
   *
   * In an empty log every epoch ends at the log end. Returning "unknown" (-1, -1) would make a waiting consumer reset
   * its position and possibly skip the first record.
   */
  endOffset(epoch: number, logEndOffset: number): { leaderEpoch: number; endOffset: number } {
    if (epoch < 0) return { leaderEpoch: -1, endOffset: -1 };
    const index = this.#floor((row) => row.epoch <= epoch);
    const endOffset = this.#rows[index + 1]?.startOffset ?? logEndOffset;
    return { leaderEpoch: index < 0 ? epoch : this.#rows[index]!.epoch, endOffset };
  }

  #floor(matches: (row: EpochStart) => boolean): number {
    let low = -1;
    let high = this.#rows.length;
    while (high - low > 1) {
      const middle = (low + high) >> 1;
      if (matches(this.#rows[middle]!)) low = middle;
      else high = middle;
    }
    return low;
  }
}
