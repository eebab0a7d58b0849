/**
 * A shared cache of byte ranges of objects, with bounded concurrency. A reader that waits for room holds none: its load
 * starts at the first byte that it needs, and the chunks that it has are evictable meanwhile. So readers cannot deadlock.
 *
 * Chunks shrink as readers multiply. While a reader waits, no chunk is renewed, so each gets its turn.
 * The reader of a chunk may never return, or may be the one that waits. So a waiting reader also evicts chunks that are
 * still kept, as long as their unread bytes are a small share of all that was read.
 */

import { PartitionDamageError } from '../../broker/partition/log/partition-damage-error.ts';
import { entryOf } from '../../std/entry-of.ts';
import type { Environment, TimerHandle } from '../../std/environment.ts';
import { type ObjectStore, ObjectStoreError } from '../../std/object-store.ts';
import type { Pace } from '../../std/pace.ts';
import { budgetsOf } from '../../std/work-budgets.ts';

export interface Span {
  readonly key: string;
  readonly from: number;
  /** Exclusive. */
  readonly to: number;
  /** Its reader will not return. So it renews no chunk, and what it loads is evictable at once. */
  readonly isLookup?: boolean;
}

export interface Need extends Span {
  /** Where the load should end if it may take this many bytes. At least `to`. */
  endFor(shareBytes: number): number;
  /** False while nobody waits for the bytes. The load then takes only room that is free, and lapses after a while. */
  isAwaited(): boolean;
}

export type LoadOutcome = 'arrived' | 'missing' | 'lapsed';

export interface ChunkCacheOptions {
  readonly store: Pick<ObjectStore, 'location' | 'read'>;
  readonly environment: Pick<Environment, 'clock' | 'timers' | 'budgets'>;
  /** remote.log.manager.fetch.max.bytes.per.second */
  readonly pace: Pace;
  readonly limitBytes: number;
  /** The size of a chunk while there are few readers. */
  readonly chunkBytes: number;
  /** Called after each request to the store. */
  onFetched(error?: unknown): void;
}

interface Chunk extends Span {
  arrival?: Promise<LoadOutcome>;
  bytes?: Uint8Array | undefined;
  /** The reusable buffer that may back `bytes`. */
  memory?: Uint8Array | undefined;
  /** `ahead`: no reader has come this far yet. `spent`: its reader has moved on. */
  use: 'ahead' | 'current' | 'spent';
  /** A chunk that is not spent is evicted before this time only within the waste allowance. */
  keptUntilMs: number;
  /** The bytes after its reader's position. */
  unreadBytes: number;
}

interface WaitingLoad {
  readonly need: Need;
  readonly sinceMs: number;
  awaitedMs: number;
  settle(outcome: LoadOutcome | Promise<LoadOutcome>): void;
}

/** The requests in flight may add up to this many full chunks. */
const FULL_REQUESTS_MAX = 8;
const REQUESTS_MAX = 32;
/** A chunk shrinks to no less than this share of its full size. */
const SHRINK_MAX = 1 / 16;
/** An active consumer fetches again within this time. */
const KEEP_MS = 3_000;
/** After this additional time, a chunk may be evicted for a load that nobody awaits too. */
const ABANDONED_MS = 30_000;
/** How often to look again while loads wait, because a reader can return at any time. */
const REVIEW_MS = 100;
/** A request times out after this time plus its transfer time at {@link BYTES_PER_MS}. */
const REQUEST_MS = 30_000;
const BYTES_PER_MS = 512;
/** Read-ahead may fill the cache up to this share. */
const AHEAD_SHARE = 0.75;
/** Each byte that is read adds this much to the waste allowance. */
const WASTE_SHARE = 0.2;
const FEW_CHUNKS = 12;

export class ChunkCache {
  readonly #options: ChunkCacheOptions;
  /** Those in flight too. The least recently used comes first. */
  readonly #chunks = new Set<Chunk>();
  readonly #byKey = new Map<string, Set<Chunk>>();
  /** Oldest first. */
  readonly #waiting = new Set<WaitingLoad>();
  /** Buffers of evicted chunks, because mapping new memory costs more than filling it. */
  readonly #free: Uint8Array[] = [];
  #freeBytes = 0;
  readonly #inFlight = { requests: 0, bytes: 0 };
  #usedBytes = 0;
  /** How many unread bytes of kept chunks may be evicted. */
  #wasteAllowanceBytes = 0;
  /** Read-ahead pauses after a reader has lacked room, because it would take that room again. */
  #crowdedUntilMs = Number.NEGATIVE_INFINITY;
  /** The oldest awaited load that found no room at the last review. */
  #blocked: WaitingLoad | undefined;
  #isReviewDue = false;
  #timer: TimerHandle | undefined;
  #shrinkTimer: TimerHandle | undefined;

  constructor(options: ChunkCacheOptions) {
    this.#options = options;
  }

  /** Includes chunks in flight. */
  get usedBytes(): number {
    return this.#usedBytes;
  }

  get limitBytes(): number {
    return this.#options.limitBytes;
  }

  /** How long a read has been waiting for room, or 0. */
  get blockedMs(): number {
    return this.#blocked === undefined ? 0 : this.#nowMs - this.#blocked.sinceMs;
  }

  has(span: Span): boolean {
    const chunks = this.#chunksFrom(span);
    return endOf(chunks, span) >= span.to && chunks.every(({ bytes }) => bytes !== undefined);
  }

  /**
   * The bytes of a span that the cache {@link has}, in pieces. The last one runs on to the end of its chunk. They are
   * valid only until the caller's next await.
   */
  piecesOf(span: Span): Uint8Array[] {
    return this.#chunksFrom(span).map((chunk) => {
      if (!span.isLookup) this.#use(chunk);
      return chunk.bytes!.subarray(Math.max(0, span.from - chunk.from));
    });
  }

  /**
   * Brings a span closer to the cache: ask {@link has} afterwards. Rejects with an ObjectStoreError, or with a
   * PartitionDamageError if the object is truncated.
   */
  load(need: Need): Promise<LoadOutcome> {
    const chunks = this.#chunksFrom(need);
    if (endOf(chunks, need) >= need.to) return this.#await(need, chunks);
    if (!need.isLookup) for (const chunk of chunks) chunk.use = 'spent';
    return new Promise((settle) => {
      this.#waiting.add({ need, sinceMs: this.#nowMs, awaitedMs: this.#nowMs, settle });
      this.#reviewSoon();
    });
  }

  /** Loads the span in full chunks, which may run on to `end`, as far as there is spare memory. */
  readAhead(span: Span, end: number): void {
    const { key } = span;
    const { chunkBytes, limitBytes } = this.#options;
    if (this.#waiting.size > 0 || chunkBytes > limitBytes || this.#nowMs < this.#crowdedUntilMs) return;
    for (let from = span.from; ;) {
      from = endOf(this.#chunksFrom({ ...span, from }), { from });
      if (from >= span.to) return;
      const to = Math.min(end, from + chunkBytes);
      if (!this.#hasSlot(to - from) || !this.#makeRoom(to - from, limitBytes * AHEAD_SHARE, ABANDONED_MS)) return;
      this.#start({ key, from, to }, 'ahead');
    }
  }

  /** Makes the chunks evictable that end within the span. */
  didRead({ key, from, to }: Span): void {
    for (const chunk of this.#byKey.get(key) ?? []) {
      if (chunk.to <= from || chunk.from >= to) continue;
      chunk.unreadBytes = Math.max(0, chunk.to - to);
      if (chunk.unreadBytes === 0) chunk.use = 'spent';
    }
    this.#wasteAllowanceBytes = Math.min(this.limitBytes, this.#wasteAllowanceBytes + (to - from) * WASTE_SHARE);
    this.#reviewSoon();
  }

  /** Evicts all cached chunks of an object. */
  forget(key: string): void {
    for (const chunk of this.#byKey.get(key) ?? []) if (chunk.bytes !== undefined) this.#drop(chunk);
  }

  get #nowMs(): number {
    return this.#options.environment.clock.monotonicMs();
  }

  /** The chunks that cover the span from its start, without a hole, as far as they go. */
  #chunksFrom({ key, from, to }: Span): Chunk[] {
    const chunks: Chunk[] = [];
    for (let position = from; position < to; position = chunks.at(-1)!.to) {
      let best: Chunk | undefined;
      for (const chunk of this.#byKey.get(key) ?? [])
        if (chunk.from <= position && chunk.to > (best?.to ?? position)) best = chunk;
      if (best === undefined) break;
      chunks.push(best);
    }
    return chunks;
  }

  #await({ isLookup }: Need, chunks: readonly Chunk[]): Promise<LoadOutcome> {
    if (!isLookup) for (const chunk of chunks) this.#use(chunk);
    return (chunks.find(({ bytes }) => bytes === undefined) ?? chunks[0]!).arrival!;
  }

  #use(chunk: Chunk): void {
    chunk.use = 'current';
    if (this.#blocked !== undefined) return;
    chunk.keptUntilMs = this.#nowMs + KEEP_MS;
    this.#chunks.delete(chunk);
    this.#chunks.add(chunk);
  }

  /** Deferred, so that all loads of one Fetch request are known when the first gets its size. */
  #reviewSoon(): void {
    if (this.#isReviewDue || this.#waiting.size === 0) return;
    this.#isReviewDue = true;
    this.#options.environment.timers.soon(() => this.#review());
  }

  #review(): void {
    this.#isReviewDue = false;
    this.#blocked = undefined;
    this.#timer?.cancel();
    const shareBytes = this.#shareBytes();
    const awaited = new Set([...this.#waiting].filter(({ need }) => need.isAwaited()));
    for (const load of this.#waiting) {
      if (awaited.has(load)) load.awaitedMs = this.#nowMs;
      else if (this.#nowMs - load.awaitedMs > KEEP_MS) this.#end(load, 'lapsed');
    }
    for (const load of new Set([...awaited, ...this.#waiting])) {
      if (!this.#tryToStart(load, shareBytes, awaited.has(load))) break;
    }
    if (this.#waiting.size > 0) this.#timer = this.#options.environment.timers.after(REVIEW_MS, () => this.#review());
  }

  /** What each reader can have if all get the same. */
  #shareBytes(): number {
    const { chunkBytes, limitBytes } = this.#options;
    let readers = this.#waiting.size;
    for (const { use, keptUntilMs } of this.#chunks) if (use === 'current' && keptUntilMs > this.#nowMs) readers++;
    return Math.ceil(Math.min(chunkBytes, limitBytes, Math.max(chunkBytes * SHRINK_MAX, limitBytes / readers)));
  }

  #tryToStart(load: WaitingLoad, shareBytes: number, isAwaited: boolean): boolean {
    const { need } = load;
    if (endOf(this.#chunksFrom(need), need) < need.to) {
      const to = need.endFor(shareBytes);
      if (!this.#hasSlot(to - need.from)) return false;
      if (!this.#makeRoom(to - need.from, this.limitBytes, isAwaited ? 0 : ABANDONED_MS)) {
        budgetsOf(this.#options.environment).filled('remoteCache');
        if (!isAwaited) return false;
        this.#crowdedUntilMs = this.#nowMs + KEEP_MS;
        if (!this.#evictKept(to - need.from)) {
          this.#blocked = load;
          return false;
        }
      }
      // The start of the span may still be cached.
      this.#start(
        { key: need.key, from: endOf(this.#chunksFrom(need), need), to },
        need.isLookup ? 'spent' : 'current',
      );
    }
    this.#end(load, this.#await(need, this.#chunksFrom(need)));
    return true;
  }

  #end(load: WaitingLoad, outcome: LoadOutcome | Promise<LoadOutcome>): void {
    this.#waiting.delete(load);
    load.settle(outcome);
  }

  #hasSlot(sizeBytes: number): boolean {
    const { requests, bytes } = this.#inFlight;
    return (
      requests === 0 || (requests < REQUESTS_MAX && bytes + sizeBytes <= FULL_REQUESTS_MAX * this.#options.chunkBytes)
    );
  }

  /** Evicts spent chunks, and then those that were kept until `graceMs` ago. Evicts none if that is not enough. */
  #makeRoom(sizeBytes: number, limitBytes: number, graceMs: number): boolean {
    const fits = (usedBytes: number): boolean => usedBytes === 0 || usedBytes + sizeBytes <= limitBytes;
    if (fits(this.#usedBytes)) return true;
    const arrived = [...this.#chunks].filter(({ bytes }) => bytes !== undefined);
    const evictable = [
      ...arrived.filter(({ use }) => use === 'spent'),
      ...arrived.filter(({ use, keptUntilMs }) => use !== 'spent' && keptUntilMs + graceMs <= this.#nowMs),
    ];
    if (!fits(evictable.reduce((left, { from, to }) => left - (to - from), this.#usedBytes))) return false;
    for (const chunk of evictable) if (!fits(this.#usedBytes)) this.#drop(chunk);
    return true;
  }

  /** Makes room by evicting the chunks that waste the least. Evicts none if the allowance is not enough. */
  #evictKept(sizeBytes: number): boolean {
    const nowMs = this.#nowMs;
    const wasteOf = ({ use, keptUntilMs, unreadBytes }: Chunk): number =>
      use === 'spent' || keptUntilMs <= nowMs ? 0 : unreadBytes;
    // Among many chunks, one is free soon. Evicting one that a reader has asked for would only repeat its download.
    const hasMany = this.#chunks.size > FEW_CHUNKS;
    const isDue = (chunk: Chunk): boolean =>
      hasMany && chunk.use === 'current' && wasteOf(chunk) === chunk.to - chunk.from;
    const candidates = [...this.#chunks].filter((chunk) => chunk.bytes !== undefined && !isDue(chunk));
    let lackingBytes = this.#usedBytes - Math.max(0, this.limitBytes - sizeBytes);
    let wasteBytes = 0;
    const victims: Chunk[] = [];
    for (const chunk of candidates.sort((a, b) => wasteOf(a) - wasteOf(b))) {
      if (lackingBytes <= 0) break;
      victims.push(chunk);
      lackingBytes -= chunk.to - chunk.from;
      wasteBytes += wasteOf(chunk);
    }
    if (lackingBytes > 0 || wasteBytes > this.#wasteAllowanceBytes) return false;
    this.#wasteAllowanceBytes -= wasteBytes;
    for (const chunk of victims) this.#drop(chunk);
    return true;
  }

  #drop(chunk: Chunk): void {
    this.#chunks.delete(chunk);
    const others = this.#byKey.get(chunk.key)!;
    others.delete(chunk);
    if (others.size === 0) this.#byKey.delete(chunk.key);
    this.#usedBytes -= chunk.to - chunk.from;
    this.#freeMemory(chunk);
  }

  #freeMemory(chunk: Chunk): void {
    if (chunk.memory === undefined) return;
    this.#free.push(chunk.memory);
    this.#freeBytes += chunk.memory.length;
    chunk.memory = undefined;
    const bytesMax = FULL_REQUESTS_MAX * this.#options.chunkBytes;
    while (this.#freeBytes > bytesMax) this.#freeBytes -= this.#free.shift()!.length;
  }

  /** Sizes are rounded up so that buffers fit again, but a chunk always fills most of its buffer. */
  #memoryFor({ from, to }: Span): Uint8Array | undefined {
    const { chunkBytes } = this.#options;
    const sizeBytes = to - from;
    if (sizeBytes > chunkBytes || sizeBytes < (chunkBytes * SHRINK_MAX) / 2) return undefined;
    const at = this.#free.findLastIndex(({ length }) => sizeBytes <= length && sizeBytes >= length * 0.75);
    if (at < 0) {
      const stepBytes = Math.ceil((chunkBytes * SHRINK_MAX) / 8);
      return Buffer.allocUnsafeSlow(Math.ceil(sizeBytes / stepBytes) * stepBytes);
    }
    this.#freeBytes -= this.#free[at]!.length;
    return this.#free.splice(at, 1)[0];
  }

  #start(span: Span, use: Chunk['use']): void {
    const chunk: Chunk = { ...span, use, keptUntilMs: this.#nowMs + KEEP_MS, unreadBytes: span.to - span.from };
    this.#chunks.add(chunk);
    entryOf(this.#byKey, span.key, () => new Set()).add(chunk);
    this.#usedBytes += span.to - span.from;
    chunk.arrival = this.#fetch(chunk);
    // What is read ahead may never be awaited.
    chunk.arrival.catch(() => undefined);
    this.#shrinkLater();
  }

  /** A batch that is larger than the whole cache stays only while it is read. */
  #shrinkLater(): void {
    this.#shrinkTimer?.cancel();
    if (this.#usedBytes <= this.limitBytes) return;
    this.#shrinkTimer = this.#options.environment.timers.after(KEEP_MS, () => {
      if (!this.#makeRoom(0, this.limitBytes, 0)) this.#shrinkLater();
    });
  }

  async #fetch(chunk: Chunk): Promise<LoadOutcome> {
    const sizeBytes = chunk.to - chunk.from;
    this.#inFlight.requests++;
    this.#inFlight.bytes += sizeBytes;
    try {
      await this.#options.pace.take(sizeBytes);
      chunk.memory = this.#memoryFor(chunk);
      const bytes = await this.#read(chunk);
      if (bytes !== undefined && bytes.length !== sizeBytes) {
        throw new PartitionDamageError(chunk.key, `it is ${sizeBytes - bytes.length} bytes too short`);
      }
      this.#options.onFetched();
      chunk.keptUntilMs = this.#nowMs + KEEP_MS;
      chunk.bytes = bytes;
      if (bytes?.buffer !== chunk.memory?.buffer) this.#freeMemory(chunk);
      if (bytes !== undefined) return 'arrived';
      this.#drop(chunk);
      return 'missing';
    } catch (error) {
      this.#options.onFetched(error);
      // Do not reuse the buffer: the failed request may still write to it.
      chunk.memory = undefined;
      this.#drop(chunk);
      throw error;
    } finally {
      this.#inFlight.requests--;
      this.#inFlight.bytes -= sizeBytes;
      this.#reviewSoon();
    }
  }

  #read({ key, from, to, memory }: Chunk): Promise<Uint8Array | undefined> {
    const { store, environment } = this.#options;
    return new Promise((resolve, reject) => {
      const timeoutMs = REQUEST_MS + (to - from) / BYTES_PER_MS;
      const timer = environment.timers.after(timeoutMs, () => {
        const error = new ObjectStoreError('unavailable', `Timed out reading ${store.location}/${key}`);
        reject(error);
        // Fail the queue too, or each load would wait for its own timeout in turn.
        for (const load of this.#waiting) this.#end(load, Promise.reject(error));
        this.#blocked = undefined;
      });
      store
        .read(key, { from, to }, memory)
        .then(resolve, reject)
        .finally(() => timer.cancel());
    });
  }
}

function endOf(chunks: readonly Chunk[], { from }: Pick<Span, 'from'>): number {
  return chunks.at(-1)?.to ?? from;
}
