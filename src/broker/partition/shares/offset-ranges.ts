import type { OffsetRange } from '../../../std/offset-range.ts';

export interface ValuedRange<Value> extends OffsetRange {
  readonly value: Value;
}

/** A change moves all later entries of its array, so many ranges are kept in several. */
const CHUNK_RANGES_MAX = 64;

/** A map from offsets to values, in which neighbours with the same value share one entry. */
export class OffsetRanges<Value> {
  readonly #isSame: (some: Value, other: Value) => boolean;
  /** In ascending order. None is empty. */
  #chunks: ValuedRange<Value>[][] = [];
  #size = 0;
  #rangeCount = 0;
  /** The chunk that was last searched for. The next offset is usually near. */
  #recent = 0;

  constructor(isSame: (some: Value, other: Value) => boolean = Object.is) {
    this.#isSame = isSame;
  }

  /** The number of offsets. */
  get size(): number {
    return this.#size;
  }

  get rangeCount(): number {
    return this.#rangeCount;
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
    return range === undefined || range.from >= offset ? range : { from: offset, to: range.to, value: range.value };
  }

  overlaps({ from, to }: OffsetRange): boolean {
    return from < to && this.#size > 0 && (this.#rangeFrom(from)?.from ?? to) < to;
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
    const taken: ValuedRange<Value>[] = [];
    for (let next = span.from; next < span.to && this.#size > 0;) {
      const at = this.#chunkOf(next);
      const chunk = this.#chunks[at]!;
      const index = indexIn(chunk, next);
      const whole = chunk[index];
      if (whole === undefined || whole.from >= span.to) break;
      const { value } = whole;
      const from = Math.max(next, whole.from);
      const to = Math.min(span.to, whole.to);
      if (whole.to > to) chunk[index] = { from: to, to: whole.to, value };
      if (whole.from < from) this.#put(at, index, { from: whole.from, to: from, value }, whole.to > to);
      else if (whole.to === to) this.#remove(at, index);
      taken.push({ from, to, value });
      this.#size -= to - from;
      next = to;
    }
    return taken;
  }

  takeWhere(matches: (value: Value) => boolean): ValuedRange<Value>[] {
    return this.all.filter(({ value }) => matches(value)).flatMap((range) => this.take(range));
  }

  set(span: OffsetRange, value: Value): void {
    const { from, to } = span;
    if (from >= to) return;
    this.take(span);
    if (this.#size === 0) this.#chunks = [[]];
    this.#size += to - from;
    const at = this.#chunkOf(from);
    const chunk = this.#chunks[at]!;
    const index = indexIn(chunk, from);
    const chunkBefore = index > 0 || at === 0 ? chunk : this.#chunks[at - 1]!;
    const indexBefore = (chunkBefore === chunk ? index : chunkBefore.length) - 1;
    const before = indexBefore < 0 ? undefined : chunkBefore[indexBefore];
    const after = chunk[index];
    const joinsAfter = after?.from === to && this.#isSame(after.value, value);
    const end = joinsAfter ? after.to : to;
    if (before?.to === from && this.#isSame(before.value, value)) {
      chunkBefore[indexBefore] = { from: before.from, to: end, value };
      if (joinsAfter) this.#remove(at, index);
    } else this.#put(at, index, { from, to: end, value }, !joinsAfter);
  }

  /** The first range that contains the offset or lies after it. */
  #rangeFrom(offset: number): ValuedRange<Value> | undefined {
    if (this.#chunks.length === 0) return undefined;
    const chunk = this.#chunks[this.#chunkOf(offset)]!;
    return chunk[indexIn(chunk, offset)];
  }

  /** Unless it `isInserted`, the range takes the place of the one at that position. */
  #put(at: number, index: number, range: ValuedRange<Value>, isInserted: boolean): void {
    const chunk = this.#chunks[at]!;
    if (isInserted) this.#rangeCount++;
    if (!isInserted || index === chunk.length) chunk[index] = range;
    else chunk.splice(index, 0, range);
    if (chunk.length > CHUNK_RANGES_MAX) this.#chunks.splice(at + 1, 0, chunk.splice(CHUNK_RANGES_MAX / 2));
  }

  #remove(at: number, index: number): void {
    const chunk = this.#chunks[at]!;
    this.#rangeCount--;
    if (chunk.length === 1) this.#chunks.splice(at, 1);
    else if (index === 0) chunk.shift();
    else chunk.splice(index, 1);
  }

  /** The first chunk that ends after the offset, or else the last one. */
  #chunkOf(offset: number): number {
    const chunks = this.#chunks;
    const last = chunks.length - 1;
    const recent = Math.min(this.#recent, last);
    const isAfterPrevious = recent === 0 || endOf(chunks[recent - 1]!) <= offset;
    if (isAfterPrevious && (recent === last || endOf(chunks[recent]!) > offset)) return recent;
    let low = 0;
    for (let high = last; low < high;) {
      const middle = (low + high) >>> 1;
      if (endOf(chunks[middle]!) <= offset) low = middle + 1;
      else high = middle;
    }
    this.#recent = low;
    return low;
  }
}

function endOf(chunk: readonly OffsetRange[]): number {
  return chunk[chunk.length - 1]!.to;
}

function indexIn(spans: readonly OffsetRange[], offset: number): number {
  if (spans.length === 0 || spans[0]!.to > offset) return 0;
  if (endOf(spans) <= offset) return spans.length;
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
