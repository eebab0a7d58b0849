/** The next jobs of a block, by time and offset. It is immutable, and only the leader has it. */
import type { DelayedJob } from '../../../../broker/partition/shares/delay-block.ts';

export class BlockIndex {
  static readonly EMPTY = new BlockIndex(new Float64Array(0));
  /** Pairs of time and offset. */
  readonly #numbers: Float64Array;

  private constructor(numbers: Float64Array) {
    this.#numbers = numbers;
  }

  get length(): number {
    return this.#numbers.length / 2;
  }

  at(position: number): DelayedJob {
    return { runAtMs: this.#numbers[2 * position]!, offset: this.#numbers[2 * position + 1]! };
  }

  /** How many of its jobs are due at that time. */
  countUntil(timeMs: number): number {
    let low = 0;
    for (let high = this.length; low < high;) {
      const middle = (low + high) >>> 1;
      if (this.#numbers[2 * middle]! <= timeMs) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** The jobs must be sorted, and have higher offsets than those in the index. */
  with(jobs: readonly DelayedJob[]): BlockIndex {
    const merged = new Float64Array(this.#numbers.length + 2 * jobs.length);
    let copied = 0;
    for (const [added, { runAtMs, offset }] of jobs.entries()) {
      const end = 2 * this.countUntil(runAtMs);
      if (end > copied) merged.set(this.#numbers.subarray(copied, end), copied + 2 * added);
      copied = end;
      merged[end + 2 * added] = runAtMs;
      merged[end + 2 * added + 1] = offset;
    }
    merged.set(this.#numbers.subarray(copied), copied + 2 * jobs.length);
    return new BlockIndex(merged);
  }

  withoutFirst(count: number): BlockIndex {
    return new BlockIndex(this.#numbers.subarray(2 * count));
  }

  /** A copy of its first jobs, which lets go of the memory of the others. */
  shortenedTo(count: number): BlockIndex {
    return new BlockIndex(this.#numbers.slice(0, 2 * count));
  }
}
