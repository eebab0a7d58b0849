import type { OffsetRange } from '../../../std/offset-range.ts';

/** Counts how often each offset occurs. Needs little memory in any order, since engines may re-sort a table. */

const PAGE_OFFSETS = 65_536;

interface Page {
  count: number;
  /** Undefined once the page is full. */
  bits: Uint32Array | undefined;
}

export interface Comparison {
  /** Occurrences beyond the expected ones. */
  readonly duplicates: number;
  readonly missing: number;
  /** The first few ranges of missing offsets. */
  readonly gaps: readonly OffsetRange[];
}

export class OffsetCounts {
  /** The offsets that occur at least once, at least twice, … */
  readonly #levels: OffsetSet[] = [];
  #total = 0;

  get total(): number {
    return this.#total;
  }

  add(offset: number): void {
    this.#total++;
    if (this.#levels.some((level) => level.add(offset))) return;
    const level = new OffsetSet();
    level.add(offset);
    this.#levels.push(level);
  }

  /** The offsets in a range that occur more often than in `expected`. */
  surplusIn({ from, to }: OffsetRange, expected: readonly OffsetRange[]): OffsetRange[] {
    const whole = { from, to: Math.min(to, this.#levels[0]?.end ?? 0) };
    if (whole.to <= from) return [];
    const within = expected
      .map((range) => ({ from: Math.max(range.from, from), to: Math.min(range.to, whole.to) }))
      .filter((range) => range.from < range.to);
    return [...overlaps([whole, ...within])].flatMap(({ times, ...range }) => [
      ...(this.#levels[times - 1]?.runs(range, true) ?? []),
    ]);
  }

  /** An offset is expected once for each range that contains it. */
  compare(expected: readonly OffsetRange[], gapsMax: number): Comparison {
    let found = 0;
    let wanted = 0;
    const gaps: { from: number; to: number }[] = [];
    for (const { times, ...range } of overlaps(expected)) {
      const length = range.to - range.from;
      const counts = Array.from({ length: times }, (_, level) => this.#levels[level]?.count(range) ?? 0);
      wanted += times * length;
      found += counts.reduce((sum, count) => sum + count, 0);
      if (counts.at(-1) === length) continue;
      const missing = this.#levels[times - 1]?.runs(range, false) ?? [range];
      for (const gap of missing) {
        const last = gaps.at(-1);
        if (last?.to === gap.from) last.to = gap.to;
        else if (gaps.length === gapsMax) break;
        else gaps.push({ ...gap });
      }
    }
    return { duplicates: this.#total - found, missing: wanted - found, gaps };
  }
}

class OffsetSet {
  readonly #pages = new Map<number, Page>();
  #end = 0;

  /** The highest offset plus one. */
  get end(): number {
    return this.#end;
  }

  /** Returns false if the offset was already present. */
  add(offset: number): boolean {
    const number = Math.floor(offset / PAGE_OFFSETS);
    const at = offset - number * PAGE_OFFSETS;
    let page = this.#pages.get(number);
    if (page === undefined) {
      page = { count: 0, bits: new Uint32Array(PAGE_OFFSETS / 32) };
      this.#pages.set(number, page);
    }
    if (page.bits === undefined || isIn(page.bits, at)) return false;
    page.bits[at >>> 5]! |= 1 << (at & 31);
    if (++page.count === PAGE_OFFSETS) page.bits = undefined;
    this.#end = Math.max(this.#end, offset + 1);
    return true;
  }

  count({ from, to }: OffsetRange): number {
    let sum = 0;
    for (const { page, first, last, base } of this.#parts(from, to)) {
      if (page === undefined) continue;
      if (page.bits === undefined) sum += last - first;
      else if (first === base && (last - first === PAGE_OFFSETS || last >= this.#end)) sum += page.count;
      else for (let offset = first; offset < last; offset++) if (isIn(page.bits, offset - base)) sum++;
    }
    return sum;
  }

  /** Yields the ranges of present offsets, or of absent ones. */
  *runs({ from, to }: OffsetRange, areThere: boolean): Generator<OffsetRange> {
    let begin: number | undefined;
    for (const { page, first, last, base } of this.#parts(from, to)) {
      const bits = page?.bits;
      const isUniform = bits === undefined;
      for (let offset = first; offset < last; offset = isUniform ? last : offset + 1) {
        const isThere = isUniform ? page !== undefined : isIn(bits, offset - base);
        if (isThere === areThere) begin ??= offset;
        else if (begin !== undefined) {
          yield { from: begin, to: offset };
          begin = undefined;
        }
      }
    }
    if (begin !== undefined) yield { from: begin, to };
  }

  *#parts(from: number, to: number) {
    for (let first = from; first < to;) {
      const number = Math.floor(first / PAGE_OFFSETS);
      const base = number * PAGE_OFFSETS;
      const last = Math.min(to, base + PAGE_OFFSETS);
      yield { page: this.#pages.get(number), first, last, base };
      first = last;
    }
  }
}

function isIn(bits: Uint32Array, at: number): boolean {
  return ((bits[at >>> 5]! >>> (at & 31)) & 1) === 1;
}

/** Splits overlapping ranges into disjoint ones, each with the number of ranges that cover it. */
function* overlaps(ranges: readonly OffsetRange[]): Generator<OffsetRange & { readonly times: number }> {
  const steps = new Map<number, number>();
  for (const { from, to } of ranges) {
    steps.set(from, (steps.get(from) ?? 0) + 1);
    steps.set(to, (steps.get(to) ?? 0) - 1);
  }
  let times = 0;
  let from = 0;
  for (const [to, by] of [...steps].sort(([some], [other]) => some - other)) {
    if (times > 0 && to > from) yield { from, to, times };
    times += by;
    from = to;
  }
}
