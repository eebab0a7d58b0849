/**
 * What readers of committed records get of a read of the log: nothing of aborted transactions, and nothing behind the last stable offset. Clients then have nothing to filter, which several of them do wrong.
 *
 * Whole batches are left out by their headers, and pieces are split, never copied. Where no transaction was aborted, no byte is looked at.
 */
import { fillerBatch } from '../log/filler-batch.ts';
import type { LogRead } from '../log/segmented-log.ts';
import { storedBaseOffset, storedLeaderEpoch, storedNextOffset, storedSizeBytes } from '../log/stored-batch.ts';
import type { AbortedRecords } from './aborted-records.ts';
import type { AbortedTransactions } from './aborted-transactions.ts';

export interface CommittedRange {
  /** First offset that was asked for. */
  readonly from: number;
  /** The last stable offset when the read began. */
  readonly to: number;
  readonly aborted: AbortedTransactions;
  /** Every offset is in a batch: what is left out is in a control batch of the same offsets. Clients need only one behind the last records, to move on. */
  readonly hasNoGaps: boolean;
}

export function committedRead(read: LogRead, range: CommittedRange): Pick<LogRead, 'pieces' | 'sizeBytes'> {
  const { from, to } = range;
  const aborted = range.aborted.within(from, Math.min(read.nextOffset, to));
  if (aborted.isEmpty && read.nextOffset <= to) return read;
  const filter = new CommittedFilter(aborted, range);
  for (const piece of read.pieces) if (!filter.take(piece)) break;
  return filter.finish();
}

class CommittedFilter {
  readonly #aborted: AbortedRecords;
  readonly #to: number;
  readonly #hasNoGaps: boolean;
  readonly #pieces: Uint8Array[] = [];
  #sizeBytes = 0;
  /** Of the run of batches that are left out since the last one that was not. */
  #leftOut: { readonly from: number; next: number; epoch: number } | undefined;

  constructor(aborted: AbortedRecords, { to, hasNoGaps }: CommittedRange) {
    this.#aborted = aborted;
    this.#to = to;
    this.#hasNoGaps = hasNoGaps;
  }

  /** False: what follows is not stable yet. */
  take(piece: Uint8Array): boolean {
    let keptFrom = 0;
    for (let at = 0; at < piece.length; ) {
      if (storedBaseOffset(piece, at) >= this.#to) {
        this.#add(piece.subarray(keptFrom, at));
        return false;
      }
      const next = at + storedSizeBytes(piece, at);
      if (this.#aborted.has(piece, at)) {
        this.#add(piece.subarray(keptFrom, at));
        this.#leaveOut(piece, at);
        keptFrom = next;
      } else if (this.#leftOut !== undefined) this.#endRun();
      at = next;
    }
    this.#add(piece.subarray(keptFrom));
    return true;
  }

  finish(): Pick<LogRead, 'pieces' | 'sizeBytes'> {
    const run = this.#leftOut;
    if (run !== undefined) this.#add(fillerBatch(this.#hasNoGaps ? run.from : run.next - 1, run.next, run.epoch));
    return { pieces: this.#pieces, sizeBytes: this.#sizeBytes };
  }

  #leaveOut(bytes: Uint8Array, at: number): void {
    const next = storedNextOffset(bytes, at);
    const epoch = storedLeaderEpoch(bytes, at);
    this.#leftOut = { from: this.#leftOut?.from ?? storedBaseOffset(bytes, at), next, epoch };
  }

  #endRun(): void {
    const { from, next, epoch } = this.#leftOut!;
    this.#leftOut = undefined;
    if (this.#hasNoGaps) this.#add(fillerBatch(from, next, epoch));
  }

  #add(piece: Uint8Array): void {
    if (piece.length === 0) return;
    this.#pieces.push(piece);
    this.#sizeBytes += piece.length;
  }
}
