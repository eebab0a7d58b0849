/**
 * Caches the newest batches of all partitions of a broker, under one memory budget.
 *
 * Apply copies every batch into a page, which serves both caught-up consumers and file writes. The oldest pages are
 * evicted first, but only once they are written. A page is reused once all its readers have released it, and never if
 * one of them had no {@link PageOwner}.
 */
import { assert } from '../../../std/assert.ts';
import type { PageLoan, PageOwner } from '../../../std/page-owner.ts';
import type { LogSegment } from './log-segment.ts';
import { PagePool, type PagePoolMachine, pageClassOf } from './page-pool.ts';

const PAGE_BYTES_MIN = 4 * 1024;
const PAGE_BYTES_MAX = 256 * 1024;
/** Memory of pages kept for reuse. */
const FREE_BYTES_MAX = 16 * 1024 * 1024;
/** Unwritten pages may take this multiple of the budget. */
const OVERFULL_FACTOR = 4;
/** Pages of a busy partition within its share of the budget. */
const PAGES_PER_OWNER = 4;
/** How many of the oldest pages may trigger writes at once. */
const WRITERS_MAX = 16;
/** Distance between the batch positions recorded in a page, so that a lookup parses few headers. */
const MARK_INTERVAL_BYTES = 4 * 1024;

export interface TailOwner {
  /** Drops the owner's first chunk, which is fully written. */
  dropOldestChunk(chunk: TailChunk): void;
  writeOutSoon(): void;
}

/** Consecutive batches of one segment in one page. */
export class TailChunk implements PageLoan {
  readonly owner: TailOwner;
  readonly page: Uint8Array;
  readonly segment: LogSegment;
  /** Position in the segment file of the page's first byte. */
  readonly filePosition: number;
  readonly firstOffset: number;
  /** The offset after the last batch. */
  nextOffset: number;
  usedBytes = 0;
  /** Prefix that is in the segment file. */
  writtenBytes = 0;
  /** Prefix that the owner was asked to write because the budget is used up. */
  askedBytes = 0;
  isEvicted = false;
  readonly markOffsets: number[] = [];
  readonly markPositions: number[] = [];
  /** Links in the cache's list of live chunks, in allocation order. */
  older: TailChunk | undefined;
  newer: TailChunk | undefined;
  readonly #pool: PagePool;
  /** The cache, and each view that has not been released. */
  #holders = 1;

  constructor(owner: TailOwner, page: Uint8Array, segment: LogSegment, pool: PagePool) {
    this.#pool = pool;
    this.owner = owner;
    this.page = page;
    this.segment = segment;
    this.filePosition = segment.sizeBytes;
    this.firstOffset = segment.nextOffset;
    this.nextOffset = segment.nextOffset;
  }

  get freeBytes(): number {
    return this.page.length - this.usedBytes;
  }

  /** Reserves space for a batch and returns its position in the page. */
  add(sizeBytes: number, baseOffset: number, nextOffset: number): number {
    assert(sizeBytes <= this.freeBytes, 'A batch does not fit into its page');
    assert(baseOffset === this.nextOffset, 'Batches of a page are contiguous');
    const at = this.usedBytes;
    if (at === 0 || at - this.markPositions.at(-1)! >= MARK_INTERVAL_BYTES) {
      this.markOffsets.push(baseOffset);
      this.markPositions.push(at);
    }
    this.usedBytes += sizeBytes;
    this.nextOffset = nextOffset;
    return at;
  }

  /** Without a `reader`, the view stays valid for ever. */
  view(from: number, to: number, reader: PageOwner | undefined): Uint8Array {
    this.#holders++;
    reader?.hold(this);
    return this.page.subarray(from, to);
  }

  release(): void {
    if (--this.#holders > 0) return;
    assert(this.isEvicted, 'A cached page has lost its last holder');
    // A write of the rest may still be under way.
    if (this.writtenBytes === this.usedBytes && this.page.length <= PAGE_BYTES_MAX) this.#pool.giveBack(this.page);
  }

  /** Last marked batch boundary at or before `offset`. */
  markBefore(offset: number): number {
    return this.markPositions[lastAtMost(this.markOffsets, offset)]!;
  }

  /** Last marked batch boundary at or before position `at`. */
  markAtMost(at: number): number {
    return this.markPositions[lastAtMost(this.markPositions, at)]!;
  }
}

export class TailCache {
  readonly budgetBytes: number;
  /** Keeps a few pages from using up a small budget. */
  readonly #pageBytesMax: number;
  #usedBytes = 0;
  /** A doubly linked list, because most chunks are released while much older ones remain. */
  #oldest: TailChunk | undefined;
  #newest: TailChunk | undefined;
  readonly #free: PagePool;
  /** Chunk count per owner. */
  readonly #owners = new Map<TailOwner, number>();
  #awaitingRoom: (() => void)[] = [];

  constructor(budgetBytes: number, machine: PagePoolMachine) {
    this.#free = new PagePool(FREE_BYTES_MAX, machine);
    this.budgetBytes = budgetBytes;
    let pageBytes = PAGE_BYTES_MIN;
    while (pageBytes < PAGE_BYTES_MAX && pageBytes * 16 <= budgetBytes) pageBytes *= 2;
    this.#pageBytesMax = pageBytes;
  }

  /** Exceeds the budget only while pages are waiting to be written. */
  get usedBytes(): number {
    return this.#usedBytes;
  }

  /** Unwritten pages far exceed the budget, so leaders must hold back new batches. */
  get isOverfull(): boolean {
    return this.#usedBytes > this.budgetBytes * OVERFULL_FACTOR;
  }

  /** Calls back once, when {@link isOverfull} becomes false. */
  whenRoom(callback: () => void): void {
    this.#awaitingRoom.push(callback);
    // Start the writes here: after one oversized page, no further append may come to do it.
    this.reclaim();
  }

  /**
   * Allocates a chunk at the end of `segment`. Page sizes double, so idle partitions have small pages and busy ones
   * have few, but they are capped by the owner's share of the budget.
   */
  allocate(owner: TailOwner, segment: LogSegment, sizeBytes: number, previousPageBytes: number): TailChunk {
    this.#owners.set(owner, (this.#owners.get(owner) ?? 0) + 1);
    const page = this.#page(sizeBytes, previousPageBytes);
    const chunk = new TailChunk(owner, page, segment, this.#free);
    this.#usedBytes += page.length;
    chunk.older = this.#newest;
    if (this.#newest === undefined) this.#oldest = chunk;
    else this.#newest.newer = chunk;
    this.#newest = chunk;
    return chunk;
  }

  release(chunk: TailChunk): void {
    assert(!chunk.isEvicted, 'A chunk was released twice');
    chunk.isEvicted = true;
    this.#unlink(chunk);
    const { owner, page } = chunk;
    this.#usedBytes -= page.length;
    if (this.#awaitingRoom.length > 0 && !this.isOverfull) this.#wake();
    const count = this.#owners.get(owner);
    assert(count !== undefined, 'A released chunk has an unknown owner');
    if (count === 1) this.#owners.delete(owner);
    else this.#owners.set(owner, count - 1);
    chunk.release();
  }

  /** Evicts the oldest pages down to the budget. Called after pages are added or written. */
  reclaim(): void {
    for (let chunk = this.#oldest; chunk !== undefined; chunk = this.#oldest) {
      // An empty chunk was just allocated and is about to be filled.
      if (this.#usedBytes <= this.budgetBytes || chunk.usedBytes === 0) break;
      if (chunk.writtenBytes < chunk.usedBytes) {
        this.#askForWrites();
        break;
      }
      chunk.owner.dropOldestChunk(chunk);
      assert(chunk.isEvicted, 'A dropped chunk must be released');
    }
  }

  #unlink(chunk: TailChunk): void {
    if (chunk.older === undefined) this.#oldest = chunk.newer;
    else chunk.older.newer = chunk.newer;
    if (chunk.newer === undefined) this.#newest = chunk.older;
    else chunk.newer.older = chunk.older;
    chunk.older = undefined;
    chunk.newer = undefined;
  }

  #wake(): void {
    const waiting = this.#awaitingRoom;
    this.#awaitingRoom = [];
    for (const wake of waiting) wake();
  }

  /** Triggers several writes in parallel. With many partitions, sequential writes would not keep up. */
  #askForWrites(): void {
    let chunk = this.#oldest;
    for (let looks = 0; looks < WRITERS_MAX && chunk !== undefined; looks++, chunk = chunk.newer) {
      if (chunk.writtenBytes === chunk.usedBytes || chunk.askedBytes === chunk.usedBytes) continue;
      chunk.askedBytes = chunk.usedBytes;
      chunk.owner.writeOutSoon();
    }
  }

  #page(sizeBytes: number, previousPageBytes: number): Uint8Array {
    if (sizeBytes > PAGE_BYTES_MAX) return Buffer.allocUnsafeSlow(sizeBytes);
    const shareBytes = this.budgetBytes / this.#owners.size / PAGES_PER_OWNER;
    const wantedBytes = Math.min(this.#pageBytesMax, previousPageBytes * 2, shareBytes);
    const pageBytes = pageClassOf(Math.max(PAGE_BYTES_MIN, sizeBytes, wantedBytes));
    return this.#free.take(pageBytes, Math.max(sizeBytes, pageBytes / 2));
  }
}

/** The index of the last value ≤ `limit`. `values` must ascend, and start at or below `limit`. */
function lastAtMost(values: readonly number[], limit: number): number {
  let low = 0;
  let high = values.length;
  while (high - low > 1) {
    const middle = (low + high) >> 1;
    if (values[middle]! <= limit) low = middle;
    else high = middle;
  }
  return low;
}
