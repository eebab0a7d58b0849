/** The offsets from `from` up to, but not including, `to`. */
export interface OffsetSpan {
  readonly from: number;
  readonly to: number;
}

export interface OffsetRange<Value> extends OffsetSpan {
  readonly value: Value;
}

/** A map from offsets to values, in which neighbours with the same value share one entry. */
export class OffsetRanges<Value> {
  readonly #isSame: (some: Value, other: Value) => boolean;
  #ranges: OffsetRange<Value>[] = [];
  #size = 0;

  constructor(isSame: (some: Value, other: Value) => boolean = Object.is) {
    this.#isSame = isSame;
  }

  /** The number of offsets. */
  get size(): number {
    return this.#size;
  }

  /** In ascending order. Valid until the next change. */
  get all(): readonly OffsetRange<Value>[] {
    return this.#ranges;
  }

  overlaps({ from, to }: OffsetSpan): boolean {
    const index = this.#indexOf(from);
    return from < to && index < this.#ranges.length && this.#ranges[index]!.from < to;
  }

  within({ from, to }: OffsetSpan): OffsetRange<Value>[] {
    const found: OffsetRange<Value>[] = [];
    for (let index = this.#indexOf(from); from < to && index < this.#ranges.length; index++) {
      const range = this.#ranges[index]!;
      if (range.from >= to) break;
      found.push({ from: Math.max(from, range.from), to: Math.min(to, range.to), value: range.value });
    }
    return found;
  }

  /** Removes and returns what lies within the span. */
  take(span: OffsetSpan): OffsetRange<Value>[] {
    const taken = this.within(span);
    if (taken.length === 0) return taken;
    const index = this.#indexOf(span.from);
    const first = this.#ranges[index]!;
    const last = this.#ranges[index + taken.length - 1]!;
    const rest: OffsetRange<Value>[] = [];
    if (first.from < span.from) rest.push({ from: first.from, to: span.from, value: first.value });
    if (last.to > span.to) rest.push({ from: span.to, to: last.to, value: last.value });
    this.#ranges.splice(index, taken.length, ...rest);
    this.#size -= sizeOf(taken);
    return taken;
  }

  takeWhere(matches: (value: Value) => boolean): OffsetRange<Value>[] {
    const taken: OffsetRange<Value>[] = [];
    const kept: OffsetRange<Value>[] = [];
    for (const range of this.#ranges) (matches(range.value) ? taken : kept).push(range);
    this.#ranges = kept;
    this.#size -= sizeOf(taken);
    return taken;
  }

  set(span: OffsetSpan, value: Value): void {
    let { from, to } = span;
    if (from >= to) return;
    this.take(span);
    this.#size += to - from;
    let start = this.#indexOf(from);
    let end = start;
    const before = start > 0 ? this.#ranges[start - 1] : undefined;
    const after = this.#ranges[end];
    if (before?.to === from && this.#isSame(before.value, value)) {
      from = before.from;
      start = start - 1;
    }
    if (after?.from === to && this.#isSame(after.value, value)) {
      to = after.to;
      end = end + 1;
    }
    this.#ranges.splice(start, end - start, { from, to, value });
  }

  /** The first range that contains the offset or lies after it. */
  #indexOf(offset: number): number {
    let low = 0;
    for (let high = this.#ranges.length; low < high; ) {
      const middle = (low + high) >>> 1;
      if (this.#ranges[middle]!.to <= offset) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

export function sizeOf(spans: readonly OffsetSpan[]): number {
  return spans.reduce((sum, { from, to }) => sum + to - from, 0);
}
