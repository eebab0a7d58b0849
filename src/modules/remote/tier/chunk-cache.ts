/**
 * A shared cache of byte ranges of objects. Each chunk is fetched once, with bounded concurrency.
 *
 * Buffers of evicted chunks are reused, because mapping new memory costs more than filling it. So the result of {@link
 * ChunkCache.get} is valid only until the caller's next await.
 *
 * Requested chunks have priority over read-ahead. A chunk can be evicted once it is read to its end, or has not been
 * requested for a while.
 */

import { PartitionDamageError } from '../../../broker/partition/log/partition-damage-error.ts';
import type { Environment, TimerHandle } from '../../../std/environment.ts';
import { type ObjectStore, ObjectStoreError } from '../../../std/object-store.ts';
import type { Pace } from '../../../std/pace.ts';

export interface ChunkPlace {
  readonly key: string;
  readonly from: number;
  /** Exclusive. */
  readonly to: number;
}

export interface ChunkCacheOptions {
  readonly store: Pick<ObjectStore, 'location' | 'read'>;
  readonly environment: Pick<Environment, 'clock' | 'timers'>;
  /** remote.log.manager.fetch.max.bytes.per.second */
  readonly pace: Pace;
  readonly limitBytes: number;
  /** Size of most chunks. */
  readonly chunkBytes: number;
  /** Called after each request to the store. */
  onFetched(error?: unknown): void;
}

interface Chunk extends ChunkPlace {
  readonly id: string;
  /** Resolves to undefined if the object is missing. */
  readonly arrival: Promise<Uint8Array | undefined>;
  arrive(bytes: Uint8Array | undefined): void;
  fail(error: unknown): void;
  bytes: Uint8Array | undefined;
  /** The reusable buffer that may back `bytes`. */
  memory: Uint8Array | undefined;
  isRead: boolean;
  /** An unread chunk is not evicted before this time. */
  keptUntilMs: number;
}

const REQUESTS_MAX = 8;
/** An active consumer fetches again within this time. */
const KEEP_MS = 3_000;
/** After this additional time, a chunk may be evicted for read-ahead too. */
const ABANDONED_MS = 30_000;
/** A request times out after this time plus its transfer time at {@link BYTES_PER_MS}. */
const REQUEST_MS = 30_000;
const BYTES_PER_MS = 512;
const FREE_MAX = REQUESTS_MAX;
/** Read-ahead may fill the cache up to this share. */
const AHEAD_SHARE = 0.75;

export class ChunkCache {
  readonly #options: ChunkCacheOptions;
  /** Least recently used first. */
  readonly #chunks = new Map<string, Chunk>();
  /** Fetch queues, in order of priority. */
  readonly #wanted = new Set<Chunk>();
  readonly #ahead = new Set<Chunk>();
  /** Buffers of evicted chunks. */
  readonly #free: Uint8Array[] = [];
  #requests = 0;
  #usedBytes = 0;
  #timer: TimerHandle | undefined;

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

  has(place: ChunkPlace): boolean {
    return this.#chunks.get(idOf(place))?.bytes !== undefined;
  }

  /**
   * Returns a cached chunk synchronously. Resolves to undefined if the object is missing. Rejects with an
   * ObjectStoreError, or with a PartitionDamageError if the object is truncated.
   */
  get(place: ChunkPlace): Uint8Array | Promise<Uint8Array | undefined> {
    const chunk = this.#want(place);
    return chunk.bytes ?? chunk.arrival;
  }

  /** Starts fetching a chunk that is about to be requested. */
  prepare(place: ChunkPlace): void {
    this.#want(place);
  }

  /** Fetches a chunk only if there is spare memory. */
  readAhead(place: ChunkPlace): void {
    const id = idOf(place);
    const known = this.#chunks.get(id);
    if (known !== undefined) {
      known.keptUntilMs = this.#keptUntilMs();
      return;
    }
    this.#ahead.add(this.#add(id, place));
    this.#fetchNext();
  }

  /** Makes a chunk evictable. */
  didRead(place: ChunkPlace): void {
    const chunk = this.#chunks.get(idOf(place));
    if (chunk === undefined || chunk.isRead) return;
    chunk.isRead = true;
    if (this.#wanted.size + this.#ahead.size > 0) this.#fetchNext();
  }

  /** Evicts all cached chunks of an object. */
  forget(key: string): void {
    for (const chunk of this.#chunks.values()) if (chunk.key === key && chunk.bytes !== undefined) this.#drop(chunk);
  }

  #want(place: ChunkPlace): Chunk {
    const id = idOf(place);
    let chunk = this.#chunks.get(id);
    if (chunk === undefined) {
      chunk = this.#add(id, place);
      this.#wanted.add(chunk);
      this.#fetchNext();
      return chunk;
    }
    this.#chunks.delete(id);
    this.#chunks.set(id, chunk);
    chunk.keptUntilMs = this.#keptUntilMs();
    chunk.isRead = false;
    if (this.#ahead.delete(chunk)) {
      this.#wanted.add(chunk);
      this.#fetchNext();
    }
    return chunk;
  }

  #add(id: string, { key, from, to }: ChunkPlace): Chunk {
    let arrive!: Chunk['arrive'];
    let fail!: Chunk['fail'];
    const arrival = new Promise<Uint8Array | undefined>((resolve, reject) => {
      arrive = resolve;
      fail = reject;
    });
    // The promise may never be awaited.
    arrival.catch(() => undefined);
    const keptUntilMs = this.#keptUntilMs();
    const state = { bytes: undefined, memory: undefined, isRead: false, keptUntilMs };
    const chunk = { id, key, from, to, arrival, arrive, fail, ...state };
    this.#chunks.set(id, chunk);
    return chunk;
  }

  #keptUntilMs(): number {
    return this.#options.environment.clock.monotonicMs() + KEEP_MS;
  }

  #fetchNext(): void {
    while (this.#requests < REQUESTS_MAX) {
      const [wanted] = this.#wanted;
      const [ahead] = this.#ahead;
      const next = wanted ?? ahead;
      if (next === undefined) return;
      if (!this.#makeRoom(next.to - next.from, wanted !== undefined)) {
        if (wanted !== undefined) return;
        // Skip the read-ahead. A consumer that gets there requests the chunk.
        this.#ahead.delete(next);
        this.#chunks.delete(next.id);
        continue;
      }
      this.#wanted.delete(next);
      this.#ahead.delete(next);
      void this.#fetch(next);
    }
  }

  /** With `isWanted`, also evicts unread chunks that have not been requested for a while. */
  #makeRoom(sizeBytes: number, isWanted: boolean): boolean {
    const { environment } = this.#options;
    const limitBytes = this.limitBytes * (isWanted ? 1 : AHEAD_SHARE);
    const nowMs = environment.clock.monotonicMs();
    const hasRoom = (): boolean => this.#usedBytes === 0 || this.#usedBytes + sizeBytes <= limitBytes;
    if (hasRoom()) return true;
    let nextMs = Number.POSITIVE_INFINITY;
    const unused: Chunk[] = [];
    for (const chunk of this.#chunks.values()) {
      if (chunk.bytes === undefined) continue;
      if (chunk.isRead || chunk.keptUntilMs + ABANDONED_MS <= nowMs) this.#drop(chunk);
      else if (chunk.keptUntilMs <= nowMs) unused.push(chunk);
      else nextMs = Math.min(nextMs, chunk.keptUntilMs);
      if (hasRoom()) return true;
    }
    if (!isWanted) return false;
    for (const chunk of unused) {
      this.#drop(chunk);
      if (hasRoom()) return true;
    }
    this.#timer?.cancel();
    this.#timer = undefined;
    if (nextMs < Number.POSITIVE_INFINITY) {
      this.#timer = environment.timers.after(Math.max(1, nextMs - nowMs), () => this.#fetchNext());
    }
    return false;
  }

  #drop(chunk: Chunk): void {
    this.#chunks.delete(chunk.id);
    this.#usedBytes -= chunk.to - chunk.from;
    this.#freeMemory(chunk);
  }

  #freeMemory(chunk: Chunk): void {
    if (chunk.memory !== undefined && this.#free.length < FREE_MAX) this.#free.push(chunk.memory);
    chunk.memory = undefined;
  }

  /** Only for chunks of about the usual size. */
  #memoryFor({ from, to }: ChunkPlace): Uint8Array | undefined {
    const { chunkBytes } = this.#options;
    if (to - from > chunkBytes || to - from < chunkBytes / 2) return undefined;
    return this.#free.pop() ?? Buffer.allocUnsafeSlow(chunkBytes);
  }

  async #fetch(chunk: Chunk): Promise<void> {
    const { key, from, to } = chunk;
    this.#requests++;
    this.#usedBytes += to - from;
    try {
      await this.#options.pace.take(to - from);
      chunk.memory = this.#memoryFor(chunk);
      const bytes = await this.#read(chunk);
      if (bytes !== undefined && bytes.length !== to - from) {
        throw new PartitionDamageError(key, `it is ${to - from - bytes.length} bytes too short`);
      }
      this.#options.onFetched();
      chunk.keptUntilMs = this.#keptUntilMs();
      chunk.bytes = bytes;
      if (bytes?.buffer !== chunk.memory?.buffer) this.#freeMemory(chunk);
      if (bytes === undefined) this.#drop(chunk);
      chunk.arrive(bytes);
    } catch (error) {
      this.#options.onFetched(error);
      // Do not reuse the buffer: the failed request may still write to it.
      chunk.memory = undefined;
      this.#drop(chunk);
      chunk.fail(error);
    } finally {
      this.#requests--;
      this.#fetchNext();
    }
  }

  #read(chunk: Chunk): Promise<Uint8Array | undefined> {
    const { store, environment } = this.#options;
    const { key, from, to, memory } = chunk;
    return new Promise((resolve, reject) => {
      const timeoutMs = REQUEST_MS + (to - from) / BYTES_PER_MS;
      const timer = environment.timers.after(timeoutMs, () => {
        const error = new ObjectStoreError('unavailable', `Timed out reading ${store.location}/${key}`);
        reject(error);
        // Fail the queue too, or each chunk would wait for its own timeout in turn.
        for (const waiting of this.#wanted) {
          this.#chunks.delete(waiting.id);
          waiting.fail(error);
        }
        this.#wanted.clear();
      });
      store
        .read(key, { from, to }, memory)
        .then(resolve, reject)
        .finally(() => timer.cancel());
    });
  }
}

function idOf({ key, from, to }: ChunkPlace): string {
  return `${key} ${from} ${to}`;
}
