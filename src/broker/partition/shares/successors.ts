/** The jobs that wait until an earlier job with their id has ended in one share group. Each has one, and is one's. */
import type { OffsetRange } from '../../../std/offset-range.ts';
import { int64, type Layout, list, struct } from '../../calls/binary.ts';
import { OffsetRanges, type OffsetsView, spanOf } from './offset-ranges.ts';

const LINKS = list(struct({ offset: int64, predecessor: int64 }));

export class Successors {
  static readonly layout: Layout<Successors> = {
    write: (writer, { waiting }) =>
      LINKS.write(
        writer,
        waiting.all.map(({ from, value }) => ({ offset: from, predecessor: value })),
      ),
    read(reader) {
      const successors = new Successors();
      for (const { offset, predecessor } of LINKS.read(reader)) successors.link(offset, predecessor);
      return successors;
    },
  };

  readonly #predecessors = new OffsetRanges<number>();
  readonly #byPredecessor = new OffsetRanges<number>();

  /** Each has the offset of the job that it waits for. */
  get waiting(): OffsetsView<number> {
    return this.#predecessors;
  }

  /** Returns the predecessor's earlier successor, which no longer waits. */
  link(offset: number, predecessor: number): number[] {
    const freed = this.end(spanOf(predecessor));
    this.#predecessors.set(spanOf(offset), predecessor);
    this.#byPredecessor.set(spanOf(predecessor), offset);
    return freed;
  }

  /** Returns the jobs that have waited for those in the range. */
  end(range: OffsetRange): number[] {
    const freed = this.#byPredecessor.take(range).map(({ value }) => value);
    for (const offset of freed) this.#predecessors.take(spanOf(offset));
    return freed;
  }
}
