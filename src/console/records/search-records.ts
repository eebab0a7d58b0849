/**
 * Searches partitions window by window, forwards or backwards, and merges the matches by time. Every report lists the
 * remaining ranges, so a paused search resumes without skipping or repeating a record.
 */
import type { Piece } from '../../client/consumer/read-partitions.ts';
import { sum } from '../sum.ts';
import type { RecordFilter } from './record-filter.ts';
import { type RecordRow, recordRow } from './record-row.ts';

export interface Span {
  readonly partition: number;
  readonly from: number;
  /** Exclusive. */
  readonly to: number;
}

export interface Search {
  readonly spans: readonly Span[];
  readonly isBackwards: boolean;
  readonly filter: RecordFilter;
  readonly limit: number;
}

export interface SearchReport {
  /** Matches since the last report. */
  readonly rows: readonly RecordRow[];
  readonly problems: readonly string[];
  readonly rest: Span[];
  /** The records searched by this call. Offsets are no measure of that, because markers also take one. */
  readonly searched: number;
  /** The time up to which all partitions are searched. */
  readonly reachedMs: number | undefined;
}

/** Bytes to read between two reports, across all partitions. */
const ROUND_BYTES = 48 * 2 ** 20;
/** A fixed cost per record, so that a round of small records does not take longer. */
const RECORD_BYTES = 128;
const FIRST_WINDOW = 8;
const GROWTH = 16;

export async function* searchRecords(
  search: Search,
  read: (spans: readonly Span[]) => AsyncIterable<Piece>,
): AsyncGenerator<SearchReport> {
  const scans = search.spans.map((span) => new PartitionScan(span, search));
  const sign = search.isBackwards ? -1 : 1;
  const rank = ({ nextMs }: PartitionScan): number => (nextMs === undefined ? Number.NEGATIVE_INFINITY : sign * nextMs);
  const first = () =>
    scans.reduce<PartitionScan | undefined>(
      (best, scan) => (scan.isOpen && (!best || rank(scan) < rank(best)) ? scan : best),
      undefined,
    );
  let problems: string[] = [];
  for (let wanted = search.limit; ;) {
    const rows: RecordRow[] = [];
    for (let scan = first(); scan?.matches.length && wanted > 0; scan = first(), wanted--)
      rows.push(scan.matches.shift()!);
    yield {
      rows,
      problems,
      rest: scans.map(({ rest }) => rest).filter(({ from, to }) => from < to),
      searched: sum(scans, ({ searched }) => searched),
      reachedMs: first()?.nextMs,
    };
    if (wanted === 0 || first() === undefined) return;

    problems = [];
    const reading = new Map(
      scans.filter((scan) => scan.isOpen && scan.matches.length === 0).map((scan) => [scan.partition, scan]),
    );
    for await (const piece of read([...reading.values()].map((scan) => scan.beginWindow()))) {
      reading.get(piece.partition)!.take(piece);
      if (piece.problem !== undefined) problems.push(piece.problem);
    }
    for (const scan of reading.values()) scan.endWindow(ROUND_BYTES / reading.size);
  }
}

/** One partition's part of a search. */
class PartitionScan {
  readonly partition: number;
  /** Found and not yet reported, in the direction of the search. */
  matches: RecordRow[] = [];
  readonly #search: Search;
  #unread: Span;
  #size = FIRST_WINDOW;
  #window = { from: 0, to: 0, next: 0, bytes: 0 };
  #reachedMs: number | undefined;
  /** The offsets of the latest window that have records. */
  #filled: { readonly from: number; to: number }[] = [];
  #searchedEarlier = 0;
  #hasFailed = false;

  constructor(span: Span, search: Search) {
    this.partition = span.partition;
    this.#unread = span;
    this.#search = search;
  }

  get isOpen(): boolean {
    return this.matches.length > 0 || (!this.#hasFailed && this.#unread.from < this.#unread.to);
  }

  get nextMs(): number | undefined {
    return this.matches[0]?.timeMs ?? this.#reachedMs;
  }

  get rest(): Span {
    const offset = this.matches[0]?.offset;
    if (offset === undefined) return this.#unread;
    return { ...this.#unread, ...(this.#search.isBackwards ? { to: offset + 1 } : { from: offset }) };
  }

  get searched(): number {
    const { rest } = this;
    const left = sum(this.#filled, ({ from, to }) => Math.max(0, Math.min(to, rest.to) - Math.max(from, rest.from)));
    return this.#searchedEarlier + sum(this.#filled, ({ from, to }) => to - from) - left;
  }

  beginWindow(): Span {
    this.#searchedEarlier = this.searched;
    this.#filled = [];
    const { partition } = this;
    const size = Math.min(this.#size, this.#unread.to - this.#unread.from);
    const from = this.#search.isBackwards ? this.#unread.to - size : this.#unread.from;
    this.#window = { from, to: from + size, next: from, bytes: 0 };
    return { partition, from, to: from + size };
  }

  take({ records, passed, next }: Piece): void {
    const { isBackwards, filter, limit } = this.#search;
    const times = [passed?.firstMs, passed?.lastMs, records[0]?.timestamp, records.at(-1)?.timestamp].filter(
      (ms) => ms !== undefined,
    );
    if (times.length > 0 && !isBackwards) this.#reachedMs = Math.max(...times);
    else if (times.length > 0 && this.#window.bytes === 0) this.#reachedMs = Math.min(...times);
    for (const { from, to } of passed?.ranges ?? []) this.#fill(from, to);
    for (const { offset } of records) this.#fill(offset, offset + 1);
    this.#window.next = next;
    this.#window.bytes += (passed?.bytes ?? 0) + sum(records, ({ value }) => RECORD_BYTES + (value?.length ?? 0));
    // Keep one match beyond the limit, to mark where the search resumes.
    const found = records.filter(filter.accepts);
    const rows = (isBackwards ? found.reverse() : found)
      .slice(0, limit + 1)
      .map((record) => recordRow(this.partition, record, filter));
    this.matches = (isBackwards ? [...rows, ...this.matches] : [...this.matches, ...rows]).slice(0, limit + 1);
  }

  endWindow(shareBytes: number): void {
    const { from, to, next, bytes } = this.#window;
    this.#hasFailed = next < to;
    if (this.#hasFailed) this.matches = [];
    else this.#unread = { ...this.#unread, ...(this.#search.isBackwards ? { to: from } : { from: to }) };
    this.#size = Math.ceil((to - from) * Math.min(GROWTH, shareBytes / bytes));
  }

  #fill(from: number, to: number): void {
    const last = this.#filled.at(-1);
    if (last?.to === from) last.to = to;
    else this.#filled.push({ from, to });
  }
}
