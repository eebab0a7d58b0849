import type { StoredStarts } from '../../../groups/share/stored-ledger.ts';

/** Starts that are closer together than this fraction of the interval share a bucket. */
const BUCKETS = 100;

/** The attempts that have started within the last interval. Each counts until the latest one of its bucket has left. */
export class StartWindow {
  /** The oldest first. */
  #buckets: { atMs: number; count: number }[];

  constructor(stored: readonly StoredStarts[], nowMs: number) {
    this.#buckets = stored.map(({ ageMs, count }) => ({ atMs: nowMs - ageMs, count }));
  }

  get count(): number {
    return this.#buckets.reduce((sum, { count }) => sum + count, 0);
  }

  add(count: number, nowMs: number, intervalMs: number): void {
    const numberOf = (atMs: number): number => Math.floor((atMs * BUCKETS) / intervalMs);
    const last = this.#buckets.at(-1);
    if (last === undefined || numberOf(last.atMs) !== numberOf(nowMs)) this.#buckets.push({ atMs: nowMs, count });
    else Object.assign(last, { atMs: nowMs, count: last.count + count });
  }

  /** The later entries of the refunded starts then stand for these, so no start leaves the window early. */
  removeOldest(count: number): void {
    let left = count;
    for (const bucket of this.#buckets) {
      const removed = Math.min(left, bucket.count);
      bucket.count -= removed;
      left -= removed;
    }
    this.#buckets = this.#buckets.filter((bucket) => bucket.count > 0);
  }

  slide(nowMs: number, intervalMs: number): void {
    this.#buckets = this.#buckets.filter(({ atMs }) => nowMs - atMs < intervalMs);
  }

  /** The time until a start leaves. If there is none, one may be reported at any moment. */
  opensInMs(nowMs: number, intervalMs: number): number {
    return (this.#buckets[0]?.atMs ?? nowMs) + intervalMs - nowMs;
  }

  age(byMs: number): void {
    for (const bucket of this.#buckets) bucket.atMs -= byMs;
  }

  stored(nowMs: number): StoredStarts[] {
    return this.#buckets.map(({ atMs, count }) => ({ ageMs: Math.floor(nowMs - atMs), count }));
  }
}
