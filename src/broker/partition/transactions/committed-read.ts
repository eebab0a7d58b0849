/**
 * Filters a log read for read_committed: removes aborted batches and everything from the last stable offset on. The
 * broker does this because several clients filter incorrectly.
 *
 * Only batch headers are parsed, and pieces are split rather than copied. A read with nothing to remove is not parsed.
 */
import { fillerBatch } from '../log/filler-batch.ts';
import type { LogRead } from '../log/segmented-log.ts';
import {
  storedBaseOffset,
  storedIsTransactional,
  storedLeaderEpoch,
  storedNextOffset,
  storedSizeBytes,
} from '../log/stored-batch.ts';
import type { AbortedRecords } from './aborted-records.ts';

export interface CommittedRange {
  /** The last stable offset when the read began. */
  readonly to: number;
  /** Fill every omitted range with a control batch. Otherwise only a trailing range gets one, so clients advance. */
  readonly hasNoGaps: boolean;
}

export function hasTransactions({ pieces }: LogRead): boolean {
  for (const piece of pieces) {
    for (let at = 0; at < piece.length; at += storedSizeBytes(piece, at))
      if (storedIsTransactional(piece, at)) return true;
  }
  return false;
}

export function committedRead(
  read: LogRead,
  aborted: AbortedRecords,
  range: CommittedRange,
): Pick<LogRead, 'pieces' | 'sizeBytes'> {
  if (aborted.isEmpty && read.nextOffset <= range.to) return read;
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
  /** The current run of omitted batches. */
  #leftOut: { readonly from: number; next: number; epoch: number } | undefined;

  constructor(aborted: AbortedRecords, { to, hasNoGaps }: CommittedRange) {
    this.#aborted = aborted;
    this.#to = to;
    this.#hasNoGaps = hasNoGaps;
  }

  /** Returns false on reaching the last stable offset. */
  take(piece: Uint8Array): boolean {
    let keptFrom = 0;
    for (let at = 0; at < piece.length;) {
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
