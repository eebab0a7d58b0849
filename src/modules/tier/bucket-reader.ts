/**
 * The {@link ColdReader} for objects in the bucket.
 *
 * A read waits for its first batch, and also returns the following batches that are cached. Read-ahead grows while a
 * consumer reads sequentially, and crosses extent boundaries.
 */

import type { EpochTable } from '../../broker/partition/log/epoch-table.ts';
import { PartitionDamageError } from '../../broker/partition/log/partition-damage-error.ts';
import { type BatchStart, batchFlaw } from '../../broker/partition/log/segment-reader.ts';
import type { LogRead } from '../../broker/partition/log/segmented-log.ts';
import {
  BATCH_HEADER_BYTES,
  type ExpectedBatch,
  storedBaseOffset,
  storedMaxTimestampMs,
  storedNextOffset,
  storedSizeBytes,
} from '../../broker/partition/log/stored-batch.ts';
import type { ColdLog, ColdReader, ColdWaiter, ReadLimit } from '../../broker/partition/tier/cold-reader.ts';
import type { TieredExtent, TieredPartition } from '../../broker/partition/tier/tiered-extent.ts';
import type { TimestampAndOffset } from '../../broker/partition/timestamp-lookup.ts';
import { findInStoredBatch } from '../../broker/partition/timestamp-lookup.ts';
import { entryOf } from '../../std/entry-of.ts';
import type { Clock } from '../../std/environment.ts';
import { positionAt } from '../../std/extent-bounds.ts';
import { Histogram } from '../../std/histogram.ts';
import { budgetsOf, type WorkBudget, type WorkBudgets } from '../../std/work-budgets.ts';
import type { ChunkCache } from './chunk-cache.ts';
import { ExtentIndex } from './extent-index.ts';
import { ExtentWindow, LapsedError, ObjectGoneError, type TieredObject } from './extent-window.ts';

export interface BucketReaderOptions extends Pick<ColdReader, 'open'> {
  readonly chunks: ChunkCache;
  keyOf(log: TieredPartition, extent: TieredExtent): string;
  readonly chunkBytes: number;
  /** The name of `chunkBytes`, unless it is that of tiered storage. */
  readonly chunkBudget?: WorkBudget;
  readonly clock: Clock;
  readonly budgets?: WorkBudgets | undefined;
}

/** Where a read begins. `run` counts the sequential reads before it. */
interface Position extends BatchStart {
  readonly run: number;
  /** Since when its first batch was being loaded. */
  readonly missedMs?: number;
  /** The read that ended here, and how much to load if the next one is prompt. */
  readonly previous?: { readonly endedMs: number; readonly wantedBytes: number };
}

/**
 * The largest buffer, unless a batch needs more. The C library maps larger allocations each time (see
 * allocator-environment.ts), which would dominate the cost of a read.
 */
const PIECE_BYTES = 120 * 1024;
const CHUNKS_AHEAD_MAX = 4;
/** Limits read-ahead across small extents. */
const OBJECTS_AHEAD_MAX = 8;
/** Small, because a lookup needs few batches and may not be followed by a read. */
const LOOKUP_CHUNK_BYTES = 256 * 1024;
/** A consumer that is back within this time frees a chunk so soon that the chunk may exceed its share of the cache. */
const PROMPT_MS = 250;
/** Such a chunk is only for batches up to this share of a read, because the one that it cuts is downloaded twice. */
const SMALL_BATCH_SHARE = 1 / 8;
const POSITIONS_MAX = 10_000;

export class BucketReader implements ColdReader {
  readonly open: ColdReader['open'];
  /** A hit is a read whose first batch was cached. */
  hits = 0;
  misses = 0;
  readonly readMs = new Histogram();
  readonly #options: BucketReaderOptions;
  /** Reads in flight, by key and offset, and then by limit. Identical requests share them. */
  readonly #reads = new Map<string, Map<string, Promise<LogRead | undefined>>>();
  /** Who waits for each batch that is being prepared, by key and offset. */
  readonly #waiters = new Map<string, Set<ColdWaiter>>();
  /** Where consumers may resume, by key and offset. Least recently used first. */
  readonly #positions = new Map<string, Position>();

  constructor(options: BucketReaderOptions) {
    this.#options = options;
    this.open = options.open;
  }

  prepare(log: ColdLog, extent: TieredExtent, offset: number, waiter?: ColdWaiter): void {
    const object = this.#objectOf(log, extent);
    const id = `${object.key} ${offset}`;
    // It may be finding out about an error, which takes longer than a Fetch request waits.
    if (this.#reads.has(id)) return waiter?.ready();
    const known = this.#waiters.get(id);
    const waiters = known ?? new Set();
    for (const each of waiters) if (!each.isWaiting()) waiters.delete(each);
    if (waiter !== undefined) waiters.add(waiter);
    if (known !== undefined) return;
    this.#waiters.set(id, waiters);
    const end = (error?: unknown): void => {
      this.#waiters.delete(id);
      // The read reports any other error.
      if (!(error instanceof LapsedError)) for (const each of waiters) each.ready();
    };
    this.#loadFirst(object, offset, () => [...waiters].some((each) => each.isWaiting())).then(() => end(), end);
  }

  read(log: ColdLog, extent: TieredExtent, offset: number, limit: ReadLimit): Promise<LogRead | undefined> {
    const object = this.#objectOf(log, extent);
    if (limit.isLookup)
      return this.#checked(object, () => this.#lookUp({ ...object, isLookup: true }, log.epochs, offset, limit));
    const [id, limitId] = [`${object.key} ${offset}`, `${limit.maxBytes} ${limit.atLeastOne}`];
    const reads = entryOf(this.#reads, id, () => new Map());
    return entryOf(reads, limitId, () =>
      this.#checked(object, () => this.#read(log, object, offset, limit)).finally(() => {
        reads.delete(limitId);
        if (reads.size === 0) this.#reads.delete(id);
      }),
    );
  }

  findByTimestamp(
    log: ColdLog,
    extent: TieredExtent,
    from: number,
    timestampMs: number,
  ): Promise<TimestampAndOffset | undefined> {
    if (extent.maxTimestampMs < timestampMs || extent.next <= from) return Promise.resolve(undefined);
    const object = this.#objectOf(log, extent);
    return this.#checked(object, () => this.#findByTimestamp(object, log.epochs, from, timestampMs));
  }

  /** Undefined if the object is missing. Retries once on corruption, which may have happened in transit. */
  async #checked<T>({ key }: TieredObject, work: () => Promise<T>): Promise<T | undefined> {
    try {
      return await work().catch((error: unknown) => {
        if (!(error instanceof PartitionDamageError)) throw error;
        this.#options.chunks.forget(key);
        this.#positions.clear();
        return work();
      });
    } catch (error) {
      if (error instanceof ObjectGoneError) return undefined;
      throw error;
    }
  }

  async #loadFirst(object: TieredObject, offset: number, isAwaited?: () => boolean): Promise<Position> {
    const { chunks, chunkBytes, clock } = this.#options;
    const window = new ExtentWindow(chunks, object, chunkBytes, isAwaited);
    const beganMs = clock.monotonicMs();
    const found = await this.#find(object, offset, window);
    if (window.hasBatch(found.position)) return found;
    const start = { missedMs: beganMs, ...found };
    this.#remember(`${object.key} ${offset}`, start);
    const { previous } = found;
    const wantedBytes = previous !== undefined && beganMs - previous.endedMs < PROMPT_MS ? previous.wantedBytes : 0;
    const header = await window.header(start.position, start.baseOffset);
    await window.load(start.position, storedSizeBytes(header, 0), wantedBytes);
    return start;
  }

  async #read(log: ColdLog, object: TieredObject, offset: number, limit: ReadLimit): Promise<LogRead> {
    const { missedMs, ...start } = await this.#loadFirst(object, offset);
    if (missedMs === undefined) this.hits++;
    else {
      this.misses++;
      this.#remember(`${object.key} ${offset}`, start);
    }
    this.readMs.observe(missedMs === undefined ? 0 : this.#options.clock.monotonicMs() - missedMs);
    const window = this.#windowOf(object);
    const budgets = budgetsOf(this.#options);
    const bytesMax = Math.min(limit.maxBytes, budgets.remoteReadBytes);
    const { read, position } = await collect(window, log.epochs, start, { ...limit, bytesMax });
    window.didRead(start.position, position);
    this.#readAhead(log, object, { ...start, position });
    if (position < object.extent.sizeBytes && bytesMax < limit.maxBytes) budgets.filled('remoteReadBytes');
    if (position > this.#options.chunkBytes) budgets.filled(this.#options.chunkBudget ?? 'remoteChunk');
    const hasSmallBatches = read.pieces.every((piece) => storedSizeBytes(piece, 0) <= bytesMax * SMALL_BATCH_SHARE);
    const previous = { endedMs: this.#options.clock.monotonicMs(), wantedBytes: hasSmallBatches ? bytesMax : 0 };
    if (read.sizeBytes > 0)
      this.#noteReader(log, object, { position, baseOffset: read.nextOffset, run: start.run + 1, previous });
    return read;
  }

  async #lookUp(object: TieredObject, epochs: EpochTable, offset: number, limit: ReadLimit): Promise<LogRead> {
    const { key, extent } = object;
    // A small object takes one request, and may have been read ahead. Its index would take another.
    const isIndexed =
      extent.indexBytes > 0 && extent.sizeBytes > Math.min(LOOKUP_CHUNK_BYTES, this.#options.chunkBytes);
    const window = isIndexed ? this.#lookupWindowOf(object) : this.#windowOf(object);
    const from = isIndexed
      ? (await this.#indexOf(object, window)).beforeOffset(offset)
      : this.#knownBefore(object, offset);
    const start = await window.find(offset, from);
    if (!isIndexed) this.#remember(`${key} ${offset}`, { ...start, run: 0 });
    return (await collect(window, epochs, start, { ...limit, bytesMax: limit.maxBytes })).read;
  }

  /** The extents of a backup have no index, and each lookup would otherwise scan one from its start. */
  #knownBefore({ key, extent }: TieredObject, offset: number): BatchStart {
    let best: BatchStart = { position: 0, baseOffset: extent.base };
    for (const [id, known] of this.#positions) {
      if (known.baseOffset <= offset && known.position > best.position && id.startsWith(`${key} `)) best = known;
    }
    return best;
  }

  async #findByTimestamp(
    object: TieredObject,
    epochs: EpochTable,
    from: number,
    timestampMs: number,
  ): Promise<TimestampAndOffset | undefined> {
    const { extent } = object;
    const window = this.#lookupWindowOf(object);
    const index = await this.#indexOf(object, window);
    const starts = [index.beforeTimestamp(timestampMs), index.beforeOffset(Math.max(from, extent.base))];
    let { position, baseOffset } = starts[0]!.position > starts[1]!.position ? starts[0]! : starts[1]!;
    while (position < extent.sizeBytes) {
      const header = await window.header(position, baseOffset);
      const sizeBytes = storedSizeBytes(header, 0);
      const next = storedNextOffset(header, 0);
      if (next > from && storedMaxTimestampMs(header, 0) >= timestampMs) {
        const { bytes } = await window.view(position, sizeBytes);
        const flaw = batchFlaw(bytes, 0, { offset: baseOffset, gapsTo: window.gapsTo }, epochs);
        if (flaw !== undefined) throw window.damage(position, flaw);
        const found = findInStoredBatch(bytes, 0, timestampMs, from);
        if (found !== undefined) return found;
      }
      window.didRead(position, position + sizeBytes);
      position += sizeBytes;
      baseOffset = next;
    }
    return undefined;
  }

  /** The batch that contains `offset`. */
  async #find(object: TieredObject, offset: number, window: ExtentWindow): Promise<Position> {
    const { key, extent } = object;
    const id = `${key} ${offset}`;
    const known = this.#positions.get(id);
    if (known !== undefined) return known;
    // A consumer that starts at the first record usually reads on, so read ahead at once.
    if (offset <= extent.base) return { position: 0, baseOffset: extent.base, run: 1 };
    const index = await this.#indexOf(object, window);
    const found = { ...(await window.find(offset, index.beforeOffset(offset))), run: 0 };
    this.#remember(id, found);
    return found;
  }

  async #indexOf(object: TieredObject, window: ExtentWindow): Promise<ExtentIndex> {
    const { base, sizeBytes, indexBytes } = object.extent;
    if (indexBytes === 0) return new ExtentIndex(base);
    try {
      const bytes = copyOf((await window.view(sizeBytes, indexBytes)).bytes);
      window.didRead(sizeBytes, sizeBytes + indexBytes);
      return new ExtentIndex(await this.#firstOffsetOf(object), bytes);
    } catch (error) {
      if (error instanceof PartitionDamageError) return new ExtentIndex(base);
      throw error;
    }
  }

  /** The offset of an object's first batch, which its index counts from. Compaction may have left a gap before it. */
  async #firstOffsetOf(object: TieredObject): Promise<number> {
    const { extent, gapsTo } = object;
    if (extent.base >= gapsTo || extent.sizeBytes === 0) return extent.base;
    return storedBaseOffset(await this.#lookupWindowOf(object).header(0, extent.base), 0);
  }

  /** Remembers where the consumer's next read will probably start. */
  #noteReader(log: ColdLog, { key, extent }: TieredObject, next: Position): void {
    if (next.position < extent.sizeBytes) return this.#remember(`${key} ${next.baseOffset}`, next);
    const following = log.extents[positionAt(log.extents, extent.next)];
    if (following === undefined || following.isList) return;
    const object = this.#objectOf(log, following);
    this.#remember(`${object.key} ${following.base}`, { position: 0, baseOffset: following.base, run: next.run });
  }

  #remember(id: string, position: Position): void {
    this.#positions.delete(id);
    this.#positions.set(id, position);
    if (this.#positions.size <= POSITIONS_MAX) return;
    const [oldest] = this.#positions.keys();
    this.#positions.delete(oldest!);
  }

  #readAhead(log: ColdLog, { extent }: TieredObject, { position, run }: Position): void {
    const { chunks, chunkBytes } = this.#options;
    let leftBytes = Math.min(run, CHUNKS_AHEAD_MAX) * chunkBytes;
    const first = positionAt(log.extents, extent.base);
    for (let at = first; leftBytes > 0 && at < Math.min(log.extents.length, first + OBJECTS_AHEAD_MAX); at++) {
      const ahead = at === first ? extent : log.extents[at]!;
      if (ahead.isList) return;
      const from = at === first ? position : 0;
      const to = Math.min(from + leftBytes, ahead.sizeBytes);
      chunks.readAhead({ key: this.#options.keyOf(log, ahead), from, to }, ahead.sizeBytes);
      leftBytes -= to - from;
    }
  }

  #objectOf(log: ColdLog, extent: TieredExtent): TieredObject {
    return { key: this.#options.keyOf(log, extent), extent, gapsTo: log.gapsTo };
  }

  #lookupWindowOf(object: TieredObject): ExtentWindow {
    return new ExtentWindow(this.#options.chunks, object, Math.min(LOOKUP_CHUNK_BYTES, this.#options.chunkBytes));
  }

  #windowOf(object: TieredObject): ExtentWindow {
    return new ExtentWindow(this.#options.chunks, object, this.#options.chunkBytes);
  }
}

/** Returns batches from `start` on, and the position after them. Only the first can take it beyond `bytesMax`. */
async function collect(
  window: ExtentWindow,
  epochs: EpochTable,
  start: BatchStart,
  { maxBytes, atLeastOne, bytesMax }: ReadLimit & { readonly bytesMax: number },
): Promise<{ read: LogRead; position: number }> {
  const pieces: Uint8Array[] = [];
  let sizeBytes = 0;
  let { position, baseOffset: nextOffset } = start;
  while (position < window.endPosition) {
    const isFirst = sizeBytes === 0;
    if (!isFirst && !window.has(position, BATCH_HEADER_BYTES)) break;
    const header = await window.header(position, nextOffset);
    const batchBytes = storedSizeBytes(header, 0);
    if (isFirst) {
      if (batchBytes > maxBytes && !atLeastOne) break;
    } else if (sizeBytes + batchBytes > bytesMax || !window.has(position, batchBytes)) break;
    const view = await window.view(position, batchBytes);
    const roomBytes = Math.max(batchBytes, Math.min(bytesMax, sizeBytes + PIECE_BYTES) - sizeBytes);
    const expected = { offset: nextOffset, gapsTo: window.gapsTo };
    const run = intactRun(view.bytes, roomBytes, expected, epochs);
    if (run.end === 0) {
      // Return the intact batches. The next read reports the corruption.
      if (!isFirst) break;
      throw window.damage(position, run.flaw!);
    }
    pieces.push(view.isWhole ? view.bytes : copyOf(view.bytes.subarray(0, run.end)));
    sizeBytes += run.end;
    position += run.end;
    nextOffset = run.nextOffset;
    if (run.flaw !== undefined) break;
  }
  return { read: { pieces, sizeBytes, nextOffset }, position };
}

/** Finds whole batches, up to `maxBytes` or the first corrupt batch. */
function intactRun(
  bytes: Uint8Array,
  maxBytes: number,
  { offset, gapsTo }: ExpectedBatch,
  epochs: EpochTable,
): { end: number; nextOffset: number; flaw?: string } {
  const limit = Math.min(bytes.length, maxBytes);
  let end = 0;
  let nextOffset = offset;
  while (end + BATCH_HEADER_BYTES <= limit && end + storedSizeBytes(bytes, end) <= limit) {
    const flaw = batchFlaw(bytes, end, { offset: nextOffset, gapsTo }, epochs);
    if (flaw !== undefined) return { end, nextOffset, flaw };
    nextOffset = storedNextOffset(bytes, end);
    end += storedSizeBytes(bytes, end);
  }
  return { end, nextOffset };
}

function copyOf(bytes: Uint8Array): Uint8Array {
  const copy = Buffer.allocUnsafeSlow(bytes.length);
  copy.set(bytes);
  return copy;
}
