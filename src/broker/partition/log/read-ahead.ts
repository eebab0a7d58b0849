/**
 * Reads the next part of a file while a consumer receives the current one. A read leaves a bookmark at its end, and one
 * that begins at a bookmark is sequential. The written batches of a segment never change, so what is read ahead cannot
 * go stale. It is verified only when it is sent, so that the socket finds it in the CPU's cache.
 */
import { assert } from '../../../std/assert.ts';
import { entryOf } from '../../../std/entry-of.ts';
import type { Timers } from '../../../std/environment.ts';
import { PageOwner } from '../../../std/page-owner.ts';
import { Sweep } from '../../../std/sweep.ts';
import type { LogSegment } from './log-segment.ts';
import { FILE_READ_BYTES, type SegmentRead, type UnverifiedRead, windowBytesFor } from './segment-window.ts';

/** A bookmark lasts for one or two intervals. A slower consumer gains nothing from reading ahead. */
const EXPIRY_INTERVAL_MS = 1_000;
const BOOKMARKS_PER_SEGMENT_MAX = 64;
/** Above this share of the budget, the memory is left to responses. */
const BUDGET_SHARE = 1 / 4;

export class Bookmark {
  readonly offset: number;
  readonly maxBytes: number;
  isOld = false;
  /** Set while the disk is reading ahead. It never rejects. */
  loading: Promise<void> | undefined;
  #pages: PageOwner | undefined;
  #read: UnverifiedRead | undefined;

  constructor(offset: number, maxBytes: number) {
    this.offset = offset;
    this.maxBytes = maxBytes;
  }

  /** A failure is ignored, because the consumer's own read will meet and report it. */
  readAhead({ budget }: PageOwner, read: (pages: PageOwner) => Promise<UnverifiedRead>): void {
    const costBytes = windowBytesFor(this.maxBytes);
    if (budget.usedBytes + costBytes > BUDGET_SHARE * budget.limitBytes) return;
    budget.take(costBytes);
    this.#pages = new PageOwner(budget);
    const finish = (result?: UnverifiedRead): void => {
      this.loading = undefined;
      this.#read = result;
    };
    this.loading = read(this.#pages).then(finish, () => finish());
  }

  /** Hands the batches that were read ahead to `owner`, if there are any. Call it once, after {@link loading}. */
  redeem(owner: PageOwner | undefined): SegmentRead | undefined {
    assert(this.loading === undefined, 'A bookmark was redeemed while the disk was filling its page');
    const pages = this.#pages;
    if (pages === undefined) return undefined;
    pages.budget.release(windowBytesFor(this.maxBytes));
    const read = owner && this.#read?.verify();
    if (owner === undefined || read === undefined) {
      pages.release();
      return undefined;
    }
    owner.hold(pages, pages.sizeBytes);
    assert(read.bytes.length > 0, 'A page that was read ahead was returned before its use');
    return read;
  }

  async discard(): Promise<void> {
    await this.loading;
    this.redeem(undefined);
  }
}

export class Bookmarks {
  /** Oldest first. */
  readonly #bySegment = new Map<LogSegment, Bookmark[]>();
  readonly #expiry: Sweep;

  constructor(timers: Timers) {
    this.#expiry = new Sweep(timers, EXPIRY_INTERVAL_MS, () => this.#expire());
  }

  add(segment: LogSegment, offset: number, maxBytes: number): Bookmark {
    const bookmarks = entryOf(this.#bySegment, segment, () => []);
    if (bookmarks.length === BOOKMARKS_PER_SEGMENT_MAX) void bookmarks.shift()!.discard();
    const bookmark = new Bookmark(offset, Math.min(maxBytes, FILE_READ_BYTES));
    bookmarks.push(bookmark);
    this.#expiry.schedule();
    return bookmark;
  }

  take(segment: LogSegment, offset: number, maxBytes: number): Bookmark | undefined {
    const bookmarks = this.#bySegment.get(segment) ?? [];
    const at = bookmarks.findIndex((bookmark) => bookmark.offset === offset);
    if (at < 0) return undefined;
    const bookmark = bookmarks.splice(at, 1)[0]!;
    if (bookmark.maxBytes === Math.min(maxBytes, FILE_READ_BYTES)) return bookmark;
    void bookmark.discard();
    return undefined;
  }

  #expire(): void {
    for (const [segment, bookmarks] of this.#bySegment) {
      while (bookmarks[0]?.isOld) void bookmarks.shift()!.discard();
      for (const bookmark of bookmarks) bookmark.isOld = true;
      if (bookmarks.length === 0) this.#bySegment.delete(segment);
      else this.#expiry.schedule();
    }
  }
}
