/**
 * Reads the next part of a file while a consumer receives the current one. A read leaves a bookmark at its end, and one
 * that begins at a bookmark is sequential. What is read ahead is verified like any read, and the written batches of a
 * segment never change, so it cannot go stale.
 */
import type { Timers } from '../../../std/environment.ts';
import { PageOwner } from '../../../std/page-owner.ts';
import type { LogSegment } from './log-segment.ts';
import { type SegmentRead, windowBytesFor } from './segment-window.ts';

/** A bookmark lasts for one or two intervals. A slower consumer gains nothing from reading ahead. */
const EXPIRY_INTERVAL_MS = 1_000;
const BOOKMARKS_MAX = 4_096;
/** Above this share of the budget, the memory is left to responses. */
const BUDGET_SHARE = 1 / 4;

export interface ReadPlace {
  readonly segment: LogSegment;
  readonly offset: number;
  readonly maxBytes: number;
}

export class Bookmark {
  readonly place: ReadPlace;
  isOld = false;
  #ahead: { readonly pages: PageOwner; readonly read: Promise<SegmentRead | undefined> } | undefined;

  constructor(place: ReadPlace) {
    this.place = place;
  }

  get #costBytes(): number {
    return windowBytesFor(this.place.maxBytes);
  }

  /** A failure is ignored, because the consumer's own read will meet and report it. */
  readAhead({ budget }: PageOwner, read: (pages: PageOwner) => Promise<SegmentRead | undefined>): void {
    if (budget.usedBytes + this.#costBytes > BUDGET_SHARE * budget.limitBytes) return;
    budget.take(this.#costBytes);
    const pages = new PageOwner(budget);
    this.#ahead = { pages, read: read(pages).catch(() => undefined) };
  }

  /** Hands the batches that were read ahead to `owner`, or discards them. Call it once. */
  async redeem(owner: PageOwner | undefined): Promise<SegmentRead | undefined> {
    if (this.#ahead === undefined) return undefined;
    const { pages } = this.#ahead;
    const read = await this.#ahead.read;
    pages.budget.release(this.#costBytes);
    if (owner === undefined || read === undefined || read.bytes.length === 0) {
      pages.release();
      return undefined;
    }
    owner.hold(pages, pages.sizeBytes);
    return read;
  }
}

export class Bookmarks {
  readonly #timers: Timers;
  readonly #bookmarks = new Map<string, Bookmark>();
  #isExpiryScheduled = false;

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  /** Undefined if another consumer has one at this place, or if there are too many. */
  add(place: ReadPlace): Bookmark | undefined {
    const key = keyOf(place);
    if (this.#bookmarks.has(key) || this.#bookmarks.size >= BOOKMARKS_MAX) return undefined;
    const bookmark = new Bookmark(place);
    this.#bookmarks.set(key, bookmark);
    this.#scheduleExpiry();
    return bookmark;
  }

  take(place: ReadPlace): Bookmark | undefined {
    const key = keyOf(place);
    const bookmark = this.#bookmarks.get(key);
    if (bookmark === undefined) return undefined;
    this.#bookmarks.delete(key);
    if (bookmark.place.segment === place.segment && bookmark.place.maxBytes === place.maxBytes) return bookmark;
    void bookmark.redeem(undefined);
    return undefined;
  }

  #scheduleExpiry(): void {
    if (this.#isExpiryScheduled || this.#bookmarks.size === 0) return;
    this.#isExpiryScheduled = true;
    this.#timers.after(EXPIRY_INTERVAL_MS, () => {
      for (const bookmark of this.#bookmarks.values()) {
        if (bookmark.isOld) void this.take(bookmark.place)?.redeem(undefined);
        bookmark.isOld = true;
      }
      this.#isExpiryScheduled = false;
      this.#scheduleExpiry();
    });
  }
}

function keyOf({ segment, offset }: ReadPlace): string {
  return `${offset} ${segment.logPath}`;
}
