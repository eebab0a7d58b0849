import type { OffsetRange } from '../../../std/offset-range.ts';

export interface ValuedRange<Value> extends OffsetRange {
  readonly value: Value;
}

/** A change moves all later entries of its array, so many ranges are kept in several. */
const CHUNK_RANGES_MAX = 512;

/** A map from offsets to values, in which neighbours with the same value share one entry. */
export class OffsetRanges<Value> {
  readonly #isSame: (some: Value, other: Value) => boolean;
  /** In ascending order. None is empty. */
  #chunks: ValuedRange<Value>[][] = [];
  #size = 0;

  constructor(isSame: (some: Value, other: Value) => boolean = Object.is) {
    this.#isSame = isSame;
  }

  /** The number of offsets. */
  get size(): number {
    return this.#size;
  }

  get rangeCount(): number {
    return this.#chunks.reduce((sum, chunk) => sum + chunk.length, 0);
  }

  get first(): ValuedRange<Value> | undefined {
    return this.#chunks[0]?.[0];
  }

  /** In ascending order. Valid until the next change. */
  get all(): readonly ValuedRange<Value>[] {
    return this.#chunks.length === 1 ? this.#chunks[0]! : this.#chunks.flat();
  }

  at(offset: number): Value | undefined {
    const range = this.#rangeFrom(offset);
    return range !== undefined && range.from <= offset ? range.value : undefined;
  }

  /** The first range without what lies below the offset. */
  firstFrom(offset: number): ValuedRange<Value> | undefined {
    const range = this.#rangeFrom(offset);
    return range === undefined || range.from >= offset ? range : { ...range, from: offset };
  }

  overlaps({ from, to }: OffsetRange): boolean {
    return from < to && (this.#rangeFrom(from)?.from ?? to) < to;
  }

  within({ from, to }: OffsetRange): ValuedRange<Value>[] {
    const found: ValuedRange<Value>[] = [];
    for (let next = from; next < to;) {
      const range = this.#rangeFrom(next);
      if (range === undefined || range.from >= to) break;
      found.push({ from: Math.max(from, range.from), to: Math.min(to, range.to), value: range.value });
      next = range.to;
    }
    return found;
  }

  /** Unlike {@link within}, this costs nothing for the ranges that the caller does not reach. */
  *walk({ from, to }: OffsetRange): Generator<OffsetRange> {
    for (let next = this.firstFrom(from); next !== undefined && next.from < to; next = this.firstFrom(next.to))
      yield { from: next.from, to: Math.min(next.to, to) };
  }

  /** Removes and returns what lies within the span. */
  take(span: OffsetRange): ValuedRange<Value>[] {
    const taken = this.within(span);
    for (const { from, to, value } of taken) {
      const whole = this.#rangeFrom(from)!;
      const rest: ValuedRange<Value>[] = [];
      if (whole.from < from) rest.push({ from: whole.from, to: from, value });
      if (whole.to > to) rest.push({ from: to, to: whole.to, value });
      this.#splice(from, 1, rest);
      this.#size -= to - from;
    }
    return taken;
  }

  takeWhere(matches: (value: Value) => boolean): ValuedRange<Value>[] {
    return this.all.filter(({ value }) => matches(value)).flatMap((range) => this.take(range));
  }

  set(span: OffsetRange, value: Value): void {
    let { from, to } = span;
    if (from >= to) return;
    this.take(span);
    this.#size += to - from;
    const before = this.#rangeFrom(from - 1);
    const after = this.#rangeFrom(to);
    if (before?.to === from && this.#isSame(before.value, value)) {
      from = before.from;
      this.#splice(from, 1, []);
    }
    if (after?.from === to && this.#isSame(after.value, value)) {
      to = after.to;
      this.#splice(after.from, 1, []);
    }
    this.#splice(from, 0, [{ from, to, value }]);
  }

  /** The first range that contains the offset or lies after it. */
  #rangeFrom(offset: number): ValuedRange<Value> | undefined {
    if (this.#chunks.length === 0) return undefined;
    const chunk = this.#chunks[this.#chunkOf(offset)]!;
    return chunk[indexIn(chunk, offset)];
  }

  /** Splices at the position of that range. */
  #splice(offset: number, removed: 0 | 1, added: readonly ValuedRange<Value>[]): void {
    if (this.#chunks.length === 0) this.#chunks = [[]];
    const at = this.#chunkOf(offset);
    const chunk = this.#chunks[at]!;
    chunk.splice(indexIn(chunk, offset), removed, ...added);
    if (chunk.length === 0) this.#chunks.splice(at, 1);
    else if (chunk.length > CHUNK_RANGES_MAX) this.#chunks.splice(at + 1, 0, chunk.splice(CHUNK_RANGES_MAX / 2));
  }

  /** The first chunk that ends after the offset, or else the last one. */
  #chunkOf(offset: number): number {
    let low = 0;
    for (let high = this.#chunks.length - 1; low < high;) {
      const middle = (low + high) >>> 1;
      if (this.#chunks[middle]!.at(-1)!.to <= offset) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

function indexIn(spans: readonly OffsetRange[], offset: number): number {
  let low = 0;
  for (let high = spans.length; low < high;) {
    const middle = (low + high) >>> 1;
    if (spans[middle]!.to <= offset) low = middle + 1;
    else high = middle;
  }
  return low;
}

export type OffsetsView<Value> = Omit<OffsetRanges<Value>, 'set' | 'take' | 'takeWhere'>;

export function sizeOf(spans: readonly OffsetRange[]): number {
  return spans.reduce((sum, { from, to }) => sum + to - from, 0);
}

export function spanOf(offset: number): OffsetRange {
  return { from: offset, to: offset + 1 };
}

/** Joins neighbours among records that are in ascending order. */
export function spansOf(records: readonly { readonly offset: number }[]): OffsetRange[] {
  const spans: { from: number; to: number }[] = [];
  for (const { offset } of records) {
    const last = spans.at(-1);
    if (last?.to === offset) last.to++;
    else spans.push({ from: offset, to: offset + 1 });
  }
  return spans;
}
