/**
 * The jobs that no share group may start any more, including one that starts later or is reset.
 *
 *     cancelled = all | those that were running, each as in shares/offset-set.ts
 */
import type { OffsetRange } from '../../../std/offset-range.ts';
import type { Layout } from '../../calls/binary.ts';
import { OffsetRanges, type OffsetsView, spanOf } from '../shares/offset-ranges.ts';
import { offsetSet } from '../shares/offset-set.ts';

export class CancelledJobs {
  static readonly layout: Layout<CancelledJobs> = {
    write(writer, cancelled) {
      offsetSet.write(writer, cancelled.#all);
      offsetSet.write(writer, cancelled.#running);
    },
    read(reader) {
      const cancelled = new CancelledJobs();
      cancelled.#all = offsetSet.read(reader);
      cancelled.#running = offsetSet.read(reader);
      return cancelled;
    },
  };

  #all = new OffsetRanges<true>();
  /** Kept so that a repeated request gets the same response as the first. */
  #running = new OffsetRanges<true>();

  get offsets(): OffsetsView<true> {
    return this.#all;
  }

  /** What a request to cancel the job has found. Undefined unless the job is cancelled. */
  outcomeAt(offset: number): 'cancelled' | 'running' | undefined {
    if (this.#all.at(offset) === undefined) return undefined;
    return this.#running.at(offset) === undefined ? 'cancelled' : 'running';
  }

  add(offset: number, isRunning: boolean): void {
    this.#all.set(spanOf(offset), true);
    if (isRunning) this.#running.set(spanOf(offset), true);
  }

  forget(range: OffsetRange): void {
    this.#all.take(range);
    this.#running.take(range);
  }
}
