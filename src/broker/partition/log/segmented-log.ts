/**
 * One replica's applied batches: segment files in Kafka's format, plus the newest batches in the tail cache.
 *
 * Append is synchronous and copies its input. Only committed batches arrive here, so a file is truncated only at
 * restart, back to the checkpoint. Files are created lazily and written in large pieces. They are guaranteed durable
 * only after {@link SegmentedLog.sync}, and never removed while a checkpoint may reference them.
 *
 * Tiered records can be dropped locally ({@link SegmentedLog.release}), so the files start at {@link
 * SegmentedLog.localStartOffset}.
 *
 * File changes are serialized by {@link SegmentedLog.exclusive}. Reads run concurrently.
 */

import { assert } from '../../../std/assert.ts';
import type { KeptPlace } from '../../../std/kept-place.ts';
import type { PageOwner } from '../../../std/page-owner.ts';
import { sleep } from '../../../std/sleep.ts';
import type { Hole } from '../kept/hole.ts';
import { HoleMap } from '../kept/hole-map.ts';
import type { HoleOwner } from '../kept/kept-files.ts';
import { uncount } from '../kept/map-rows.ts';
import { EpochTable } from './epoch-table.ts';
import { LogFiles } from './log-files.ts';
import { LogSegment, type SegmentDescription } from './log-segment.ts';
import { PartitionDamageError } from './partition-damage-error.ts';
import type { PartitionResources } from './partition-resources.ts';
import type { Bookmark } from './read-ahead.ts';
import {
  offsetBeforeTimestamp,
  type ReadLimits,
  readSegment,
  readSegmentFrom,
  rebuildIndexes,
} from './segment-reader.ts';
import type { SegmentRead } from './segment-window.ts';
import {
  stampStoredBatch,
  storedBaseOffset,
  storedLastOffsetDelta,
  storedMaxTimestampMs,
  storedNextOffset,
  storedSizeBytes,
} from './stored-batch.ts';
import type { TailChunk, TailOwner } from './tail-cache.ts';

/** This many unwritten bytes trigger a write. */
const WRITE_OUT_BYTES = 256 * 1024;
const REMOVAL_WAIT_MS = 5_000;
const REMOVAL_CHECK_MS = 50;

/** Replicas may use different values. */
export interface LogSettings {
  readonly segmentBytes: number;
  readonly segmentMs: number;
  readonly indexIntervalBytes: number;
}

/** Whole batches in pieces. */
export interface LogRead {
  readonly pieces: readonly Uint8Array[];
  readonly sizeBytes: number;
  /** The offset after the last record. */
  readonly nextOffset: number;
}

/** A point-in-time view of the log. */
export interface LogCut {
  readonly startOffset: number;
  readonly localStartOffset: number;
  readonly commonStartOffset: number;
  readonly endOffset: number;
  readonly epochs: EpochTable['rows'];
  readonly segments: readonly { readonly segment: LogSegment; readonly description: SegmentDescription }[];
}

export class SegmentedLog implements TailOwner, HoleOwner {
  readonly directory: string;
  readonly #resources: PartitionResources;
  readonly #settings: () => LogSettings;
  readonly #files: LogFiles;
  #segments: LogSegment[] = [];
  /** Oldest first; covers everything from its first offset to the end. */
  #chunks: TailChunk[] = [];
  #previousPageBytes = 0;
  #startOffset = 0;
  #releasedOffset = 0;
  #endOffset = 0;
  #unwrittenBytes = 0;
  #writeOutQueued = false;
  /** Segments whose index rebuild is running or has failed. */
  readonly #rebuilding = new Set<LogSegment>();
  #exclusiveEnd: Promise<unknown> = Promise.resolve();
  #runningCut: ReadonlySet<LogSegment> | undefined;
  #isClosed = false;
  #generation = 0;
  /** Bytes of earlier records that are being copied from a backup, and are not yet part of the log. */
  incomingBytes = 0;
  epochs = new EpochTable();
  /** Batches from a leader or backup may have compaction gaps below this offset. */
  gapsTo = 0;
  /** Counts segments rebuilt from another replica, which may be compacted further. */
  rebuilds = 0;
  /** True if consumers read here, so written pages stay cached. A follower frees pages once they are written. */
  keepsTail = true;
  lifespanMs = Number.POSITIVE_INFINITY;

  /** `directory` is relative to the data directory. `settings` is called on every append. */
  constructor(resources: PartitionResources, directory: string, settings: () => LogSettings) {
    this.#resources = resources;
    this.directory = directory;
    this.#settings = settings;
    this.#files = new LogFiles(resources, directory);
  }

  get startOffset(): number {
    return this.#startOffset;
  }

  /** The first offset on this broker. Exceeds {@link commonStartOffset} only if a restore has records left to copy. */
  get localStartOffset(): number {
    return Math.max(this.#startOffset, this.#segments[0]?.baseOffset ?? this.#endOffset);
  }

  /** Every replica keeps the records from this offset on locally. */
  get commonStartOffset(): number {
    return Math.max(this.#startOffset, this.#releasedOffset);
  }

  get settings(): LogSettings {
    return this.#settings();
  }

  /** Exclusive. */
  get endOffset(): number {
    return this.#endOffset;
  }

  get segments(): readonly LogSegment[] {
    return this.#segments;
  }

  get sizeBytes(): number {
    let sizeBytes = 0;
    for (const segment of this.#segments) sizeBytes += segment.sizeBytes;
    return sizeBytes;
  }

  /** Appends one batch and returns its base offset. If a kept WAL segment has it at `place`, it is not written again. */
  append(
    source: Uint8Array,
    at: number,
    sizeBytes: number,
    leaderEpoch: number,
    timeMs: number,
    place?: KeptPlace,
  ): number {
    const settings = this.#settings();
    const baseOffset = this.#endOffset;
    const nextOffset = baseOffset + storedLastOffsetDelta(source, at) + 1;
    assert(nextOffset > baseOffset, 'A batch has at least one record');
    const segment = this.#segmentFor(sizeBytes, nextOffset, timeMs, settings);
    const chunk = this.#chunkFor(segment, sizeBytes);
    const position = chunk.add(sizeBytes, baseOffset, nextOffset);
    chunk.page.set(source.subarray(at, at + sizeBytes), position);
    stampStoredBatch(chunk.page, position, baseOffset, leaderEpoch);
    this.epochs.didAppend(leaderEpoch, baseOffset);
    if (place !== undefined) this.#leaveHole(segment, { sizeBytes, baseOffset, leaderEpoch, place });
    segment.didAppend(sizeBytes, nextOffset, storedMaxTimestampMs(source, at), settings.indexIntervalBytes);
    this.#endOffset = nextOffset;
    this.#unwrittenBytes += sizeBytes;
    if (this.#unwrittenBytes >= WRITE_OUT_BYTES) this.writeOutSoon();
    return baseOffset;
  }

  /** For a sealed and synced segment whose holes are all filled. */
  dropMap(segment: LogSegment): void {
    this.#files.mapDropped(segment.holes!);
    segment.holes = undefined;
  }

  /** Advances the log start. The files of dropped segments stay until no checkpoint references them. */
  moveStart(offset: number): void {
    assert(offset > this.#startOffset && offset <= this.#endOffset, `The log start cannot move to ${offset}`);
    this.#startOffset = offset;
    this.epochs.moveLogStart(offset, this.#endOffset);
    this.dropBelow(offset);
  }

  /** Returns false if the segments no longer end where the local log starts. */
  prepend(segments: readonly LogSegment[]): boolean {
    const end = this.#segments[0]?.baseOffset ?? this.#endOffset;
    if (this.#isClosed || segments.at(-1)?.nextOffset !== end) return false;
    this.#segments.unshift(...segments);
    this.dropBelow(this.commonStartOffset);
    return true;
  }

  sealBelow(offset: number): void {
    const active = this.#segments.at(-1);
    if (active !== undefined && active.baseOffset < offset) active.seal();
  }

  /** A unique generation for files that replace `segments`, so a repair and a compaction never share a file. */
  nextGeneration(segments: readonly LogSegment[]): number {
    this.#generation = 1 + Math.max(this.#generation, ...segments.map(({ generation }) => generation));
    return this.#generation;
  }

  /** Replaces adjacent segments. Returns false if one of them is no longer in the log. */
  replace(segments: readonly LogSegment[], compacted: readonly LogSegment[]): boolean {
    const at = this.#segments.indexOf(segments[0]!);
    const isHere = segments.every((segment, index) => this.#segments[at + index] === segment);
    if (this.#isClosed || at === -1 || !isHere) return false;
    this.#segments.splice(at, segments.length, ...compacted);
    for (const segment of segments) this.#drop(segment);
    while (this.#segments[0]!.nextOffset <= this.#startOffset) this.#drop(this.#segments.shift()!);
    // Evict the old batches, or a consumer could read a cached value whose tombstone is gone from the file.
    const last = this.#chunks.findLastIndex(({ segment }) => segment.isDropped);
    for (const chunk of this.#chunks.splice(0, last + 1)) {
      assert(chunk.writtenBytes === chunk.usedBytes, 'Cannot compact unwritten batches');
      this.#resources.tail.release(chunk);
    }
    return true;
  }

  /** Drops the local copies of whole segments below `offset`, without moving the log start. */
  release(offset: number): void {
    assert(offset <= this.#endOffset, `The log ends at ${this.#endOffset}, so it cannot be released up to ${offset}`);
    this.#releasedOffset = offset;
    this.dropBelow(offset);
  }

  /**
   * Reads up to `maxBytes` (at least one batch if `atLeastOne`), from the batch containing `offset`. Synchronous from
   * the tail cache and for what was read ahead, otherwise reads one file. Undefined if the segment was dropped. Rejects
   * with a PartitionDamageError. With an `owner`, the pieces are valid until it releases them.
   */
  read(
    offset: number,
    maxBytes: number,
    atLeastOne: boolean,
    owner?: PageOwner,
  ): LogRead | Promise<LogRead | undefined> {
    assert(offset >= this.localStartOffset && offset < this.#endOffset, `Offset ${offset} is not in the local log`);
    if (this.#isCached(offset)) return this.#readTail(offset, maxBytes, atLeastOne, owner);
    const segment = this.segmentOf(offset);
    const limits = { maxBytes, atLeastOne, owner };
    const bookmark = owner && this.#resources.bookmarks.take(segment, offset, maxBytes);
    if (bookmark === undefined) return this.#readFile(segment, offset, limits, false);
    if (bookmark.loading === undefined) return this.#resume(segment, bookmark, limits);
    return bookmark.loading.then(() => this.#resume(segment, bookmark, limits));
  }

  /** Whether `offset` is in the local log, but not in the tail cache. */
  isInFile(offset: number): boolean {
    return offset < this.#endOffset && !this.#isCached(offset) && offset >= this.localStartOffset;
  }

  /** Like {@link read}, but only from the first `limitBytes` of the file. Undefined if the file was removed. */
  readFile(
    segment: LogSegment,
    offset: number,
    maxBytes: number,
    limitBytes: number,
  ): Promise<SegmentRead | undefined> {
    return readSegment(this.#resources, segment, this.epochs, offset, { maxBytes, atLeastOne: true, limitBytes });
  }

  /** Bytes from `offset` to the end, capped at `maxBytes`. Returns `maxBytes` if `offset` is not cached. */
  bytesAvailable(offset: number, maxBytes: number): number {
    if (offset >= this.#endOffset) return 0;
    if (!this.#isCached(offset)) return maxBytes;
    let bytes = 0;
    for (let i = this.#chunks.length - 1; i >= 0 && bytes < maxBytes; i--) {
      const chunk = this.#chunks[i]!;
      if (chunk.firstOffset > offset) bytes += chunk.usedBytes;
      else {
        bytes += chunk.usedBytes - positionInChunk(chunk, offset);
        break;
      }
    }
    return Math.min(bytes, maxBytes);
  }

  segmentOf(offset: number): LogSegment {
    let low = 0;
    let high = this.#segments.length;
    while (high - low > 1) {
      const middle = (low + high) >> 1;
      if (this.#segments[middle]!.baseOffset <= offset) low = middle;
      else high = middle;
    }
    const segment = this.#segments[low];
    assert(segment !== undefined && segment.baseOffset <= offset, `No segment contains offset ${offset}`);
    return segment;
  }

  /** Where in `segment` to start searching for a timestamp ≥ `timestampMs`. Never below the log start. */
  async offsetBeforeTimestamp(segment: LogSegment, timestampMs: number): Promise<number> {
    const offset = await offsetBeforeTimestamp(this.#resources, segment, this.epochs, timestampMs);
    if (segment.isIndexDamaged) this.#rebuildSoon(segment);
    return Math.max(this.#startOffset, offset);
  }

  /** Runs `work` after all previously queued file operations. */
  exclusive<T>(work: () => Promise<T>): Promise<T> {
    const result = this.#exclusiveEnd.then(work);
    this.#exclusiveEnd = result.catch(() => undefined);
    return result;
  }

  /** Runs `work` on a cut taken when it starts. The cut's data is kept meanwhile, even if the log start passes it. */
  withCut<T>(work: (cut: LogCut) => Promise<T>): Promise<T> {
    return this.exclusive(async () => {
      this.#runningCut = new Set(this.#segments);
      try {
        return await work(this.cutNow());
      } finally {
        this.#runningCut = undefined;
        this.#releaseDropped();
      }
    });
  }

  cutNow(): LogCut {
    return {
      startOffset: this.#startOffset,
      localStartOffset: this.localStartOffset,
      commonStartOffset: this.commonStartOffset,
      endOffset: this.#endOffset,
      epochs: this.epochs.rows.slice(),
      segments: this.#segments.map((segment) => ({ segment, description: segment.describe() })),
    };
  }

  /** Writes the cut to the files without syncing. Call only inside {@link withCut}. */
  async writeOut(cut: LogCut): Promise<void> {
    while (cut.segments.some(({ segment, description }) => segment.writtenBytes < description.sizeBytes)) {
      const wrote = await this.#writeNext();
      assert(wrote, 'Bytes of a segment are neither in its file nor in the tail');
    }
  }

  /** Writes all current batches without syncing, for callers that read the files directly. */
  async writeOutNow(): Promise<void> {
    if (this.#unwrittenBytes > 0 && !this.#isClosed) await this.withCut((cut) => this.writeOut(cut));
  }

  /**
   * Syncs the cut's data and indexes, and returns the segments for the checkpoint. {@link LogFiles.syncNames} syncs the
   * directory. Call only in the exclusive section.
   */
  async sync(cut: Pick<LogCut, 'segments'>): Promise<SegmentDescription[]> {
    for (const { segment } of cut.segments) await this.#files.sync(segment);
    return cut.segments.map(({ segment, description }) => ({
      ...description,
      offsetIndexCount: Math.min(segment.offsetIndex.fileCount, description.offsetIndexCount),
      timeIndexCount: Math.min(segment.timeIndex.fileCount, description.timeIndexCount),
    }));
  }

  /** Durably overwrites corrupt batches. Returns false if the segment was dropped. */
  patch(segment: LogSegment, position: number, bytes: Uint8Array): Promise<boolean> {
    return this.exclusive(async () => {
      if (this.#isClosed || segment.isDropped || !this.#segments.includes(segment)) return false;
      assert(position + bytes.length <= segment.writtenBytes, 'A repair must stay within the written bytes');
      segment.readHint = undefined;
      try {
        await this.#files.patch(segment, position, bytes);
      } catch (error) {
        this.#resources.onFailure(error as Error);
        throw error;
      }
      return true;
    });
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  get files(): LogFiles {
    return this.#files;
  }

  removeObsoleteSoon(): void {
    if (this.#isClosed || !this.#files.hasRemovable) return;
    this.exclusive(() => this.#files.removeObsolete()).catch(this.#resources.onFailure);
  }

  /** Waits a few seconds at most, because a snapshot transfer may keep the files of dropped segments for hours. */
  async droppedFilesRemoved(): Promise<void> {
    for (let ms = 0; ms < REMOVAL_WAIT_MS && this.#files.hasDroppedSegments && !this.#isClosed; ms += REMOVAL_CHECK_MS)
      await sleep(this.#resources.timers, REMOVAL_CHECK_MS);
    await this.exclusive(() => Promise.resolve());
  }

  /** Removes files left over by the previous process or by an abandoned copy. */
  async tidy(): Promise<void> {
    if (!this.#isClosed) await this.exclusive(() => this.#files.tidy());
  }

  writeOutSoon(): void {
    if (this.#writeOutQueued || this.#isClosed) return;
    this.#writeOutQueued = true;
    this.exclusive(async () => {
      this.#writeOutQueued = false;
      while (!this.#isClosed && (await this.#writeNext())) {
        // Batches appended meanwhile are included, so writes grow with the load.
      }
    }).catch(this.#resources.onFailure);
  }

  dropOldestChunk(chunk: TailChunk): void {
    assert(this.#chunks[0] === chunk, 'Only the oldest chunk of a log may be dropped');
    this.#chunks.shift();
    // Evicting the only page means that it was too large for this partition's share of the budget.
    if (this.#chunks.length === 0) this.#previousPageBytes = chunk.page.length / 4;
    this.#resources.tail.release(chunk);
  }

  /** Replaces the log's content. The caller must have verified the segments' files. */
  reset(startOffset: number, endOffset: number, epochs: EpochTable, segments: readonly LogSegment[]): void {
    const kept = new Set(segments);
    for (const segment of this.#segments) if (!kept.has(segment)) this.#drop(segment);
    for (const chunk of this.#chunks) this.#resources.tail.release(chunk);
    this.#chunks = [];
    this.#unwrittenBytes = 0;
    this.#segments = [...segments];
    for (const segment of segments)
      if (segment.holes !== undefined) this.#resources.kept.own(segment.holes, segment, this);
    this.#startOffset = startOffset;
    this.#releasedOffset = 0;
    this.#endOffset = endOffset;
    this.epochs = epochs;
  }

  /** Stops writing and releases memory and file handles. `isDeleted` announces the removal of all files. */
  async close(isDeleted = false): Promise<void> {
    this.#isClosed = true;
    await this.exclusive(async () => {
      for (const chunk of this.#chunks) this.#resources.tail.release(chunk);
      this.#chunks = [];
      for (const segment of this.#segments) this.#files.closeFiles(segment);
      for (const map of [...this.#segments.flatMap(({ holes }) => holes ?? []), ...this.#files.droppedMaps]) {
        if (isDeleted) await uncount(this.#resources.kept, map);
        this.#resources.kept.disown(map);
      }
    });
  }

  #leaveHole(segment: LogSegment, batch: Omit<Hole, 'row' | 'position' | 'isFilled'>): void {
    const { kept } = this.#resources;
    const { keptId } = batch.place;
    if (segment.holes === undefined) {
      segment.holes = new HoleMap(segment.path, { rows: 0, firstId: keptId, lastId: keptId });
      kept.own(segment.holes, segment, this);
    }
    const map = segment.holes;
    if (map.isMissing) return;
    // The WAL has moved an earlier entry past this one, and rows must be in order of id.
    if (keptId < map.lastId) return;
    const hole = { ...batch, row: map.rows, position: segment.sizeBytes, isFilled: false };
    map.lastId = keptId;
    map.unwritten.push(hole);
    kept.count(map, hole, 1);
    kept.batchBytes += hole.sizeBytes;
  }

  #segmentFor(sizeBytes: number, nextOffset: number, timeMs: number, settings: LogSettings): LogSegment {
    const active = this.#segments.at(-1);
    if (active !== undefined && !active.isSealed) {
      // The segment was created while the time was unknown, so its age counts from now.
      if (active.createdTimeMs < 0) active.createdTimeMs = timeMs;
      const isFull = active.sizeBytes + sizeBytes > settings.segmentBytes && active.sizeBytes > 0;
      const isTooLong = nextOffset > active.offsetLimit;
      const isOld = active.createdTimeMs >= 0 && timeMs - active.createdTimeMs > settings.segmentMs;
      if (!isFull && !isTooLong && !isOld) return active;
      active.seal();
    }
    const segment = new LogSegment(this.directory, { baseOffset: this.#endOffset, createdTimeMs: timeMs });
    this.#segments.push(segment);
    return segment;
  }

  #chunkFor(segment: LogSegment, sizeBytes: number): TailChunk {
    const last = this.#chunks.at(-1);
    if (last !== undefined && last.segment === segment && last.freeBytes >= sizeBytes) return last;
    // A new segment leaves the last page partly empty, so it is no reason for a larger page.
    if (last !== undefined && last.segment !== segment) this.#previousPageBytes = last.usedBytes / 2;
    const chunk = this.#resources.tail.allocate(this, segment, sizeBytes, this.#previousPageBytes);
    this.#previousPageBytes = chunk.page.length;
    this.#chunks.push(chunk);
    this.#resources.tail.reclaim();
    return chunk;
  }

  #isCached(offset: number): boolean {
    const first = this.#chunks[0];
    return first !== undefined && offset >= first.firstOffset;
  }

  #readTail(offset: number, maxBytes: number, atLeastOne: boolean, owner: PageOwner | undefined): LogRead {
    const chunks = this.#chunks;
    let index = chunks.length - 1;
    while (chunks[index]!.firstOffset > offset) index--;
    const pieces: Uint8Array[] = [];
    let sizeBytes = 0;
    let nextOffset = offset;
    for (let at = positionInChunk(chunks[index]!, offset); index < chunks.length; index++, at = 0) {
      const chunk = chunks[index]!;
      const end = endInChunk(chunk, at, maxBytes - sizeBytes, atLeastOne && sizeBytes === 0);
      if (end > at) {
        pieces.push(chunk.view(at, end, owner));
        sizeBytes += end - at;
        nextOffset = end === chunk.usedBytes ? chunk.nextOffset : storedBaseOffset(chunk.page, end);
      }
      if (end < chunk.usedBytes) break;
    }
    return { pieces, sizeBytes, nextOffset };
  }

  async #readFile(
    segment: LogSegment,
    offset: number,
    limits: ReadLimits,
    isSequential: boolean,
  ): Promise<LogRead | undefined> {
    const { maxBytes, atLeastOne, owner } = limits;
    const read = await readSegment(this.#resources, segment, this.epochs, offset, limits);
    if (segment.isIndexDamaged) this.#rebuildSoon(segment);
    if (read === undefined) {
      const isHere = !this.#isClosed && offset >= this.localStartOffset && offset < this.#endOffset;
      const now = isHere ? this.segmentOf(offset) : segment;
      // Compaction may have replaced the segment.
      return now === segment ? undefined : this.#readFile(now, offset, limits, false);
    }
    const { bytes, nextOffset } = read;
    // Skip the compaction gap. The next offset may be in a different segment by now.
    if (bytes.length === 0 && nextOffset > offset && nextOffset < this.#endOffset) {
      return nextOffset < this.localStartOffset ? undefined : this.read(nextOffset, maxBytes, atLeastOne, owner);
    }
    this.#leaveBookmark(segment, read, limits, isSequential);
    return { pieces: bytes.length === 0 ? [] : [bytes], sizeBytes: bytes.length, nextOffset };
  }

  /** Serves a consumer that continues its last read. */
  #resume(segment: LogSegment, bookmark: Bookmark, limits: ReadLimits): LogRead | Promise<LogRead | undefined> {
    const ahead = bookmark.redeem(limits.owner);
    if (ahead !== undefined) {
      this.#leaveBookmark(segment, ahead, limits, true);
      return { pieces: [ahead.bytes], sizeBytes: ahead.bytes.length, nextOffset: ahead.nextOffset };
    }
    // Opening the file again could outlast its removal. The consumer's next request learns what has happened.
    if (this.#isClosed || segment.isDropped) return { pieces: [], sizeBytes: 0, nextOffset: bookmark.offset };
    return this.#readFile(segment, bookmark.offset, limits, true);
  }

  #leaveBookmark(segment: LogSegment, read: SegmentRead, limits: ReadLimits, readsAhead: boolean): void {
    const { bytes, nextOffset, nextPosition = segment.writtenBytes } = read;
    if (limits.owner === undefined || this.#isClosed || segment.isDropped) return;
    if (nextPosition >= segment.writtenBytes || this.#isCached(nextOffset)) return;
    const bookmark = this.#resources.bookmarks.add(segment, nextOffset, limits.maxBytes);
    const { maxBytes } = bookmark;
    if (!readsAhead || storedSizeBytes(bytes, 0) > maxBytes) return;
    const start = { baseOffset: nextOffset, position: nextPosition };
    bookmark.readAhead(limits.owner, (owner) =>
      readSegmentFrom(this.#resources, segment, this.epochs, start, { maxBytes, owner }),
    );
  }

  /** Writes the next piece of the tail to its file; false if everything is written. */
  async #writeNext(): Promise<boolean> {
    const chunks = this.#chunks;
    let index = chunks.findIndex((chunk) => chunk.writtenBytes < chunk.usedBytes);
    if (index < 0) return false;
    const { segment } = chunks[index]!;
    const written: { chunk: TailChunk; usedBytes: number }[] = [];
    const pieces: Uint8Array[] = [];
    let sizeBytes = 0;
    for (; index < chunks.length && chunks[index]!.segment === segment && sizeBytes < 1024 * 1024; index++) {
      const chunk = chunks[index]!;
      assert(chunk.filePosition + chunk.writtenBytes === segment.writtenBytes + sizeBytes, 'A write leaves a gap');
      written.push({ chunk, usedBytes: chunk.usedBytes });
      pieces.push(chunk.page.subarray(chunk.writtenBytes, chunk.usedBytes));
      sizeBytes += chunk.usedBytes - chunk.writtenBytes;
    }
    await this.#files.appendToSegment(segment, pieces);
    segment.writtenBytes += sizeBytes;
    for (const { chunk, usedBytes } of written) {
      if (!chunk.isEvicted) this.#unwrittenBytes -= usedBytes - chunk.writtenBytes;
      chunk.writtenBytes = usedBytes;
    }
    this.#releaseDropped();
    if (!this.keepsTail) this.#releaseWritten();
    this.#resources.tail.reclaim();
    return true;
  }

  #rebuildSoon(segment: LogSegment): void {
    if (this.#rebuilding.has(segment)) return;
    this.#rebuilding.add(segment);
    this.exclusive(async () => {
      if (!this.#isClosed && !segment.isDropped) {
        await rebuildIndexes(this.#resources, segment, this.#settings().indexIntervalBytes);
      }
      this.#rebuilding.delete(segment);
    }).catch((error) => {
      if (error instanceof PartitionDamageError) this.#resources.onDamage(error, this.directory);
      else this.#resources.onFailure(error);
    });
  }

  /** Drops the whole segments below `offset`, and moves neither the log start nor the common start. */
  dropBelow(offset: number): void {
    while (this.#segments.length > 0 && this.#segments[0]!.nextOffset <= offset) {
      const oldest = this.#segments.shift()!;
      this.lifespanMs = this.#resources.clock.wallMs() - oldest.createdTimeMs;
      this.#drop(oldest);
    }
    this.#releaseDropped();
  }

  #drop(segment: LogSegment): void {
    segment.seal();
    segment.isDropped = true;
    this.#files.segmentDropped(segment);
  }

  #releaseWritten(): void {
    for (let first = this.#chunks[0]; first !== undefined && first.usedBytes > 0; first = this.#chunks[0]) {
      if (first.writtenBytes < first.usedBytes) return;
      this.#chunks.shift();
      // Without this, each checkpoint would double the page of a quiet follower.
      if (this.#chunks.length === 0) this.#previousPageBytes = Math.max(first.usedBytes, first.page.length / 4);
      this.#resources.tail.release(first);
    }
  }

  /** Frees the chunks of dropped segments, unless a running checkpoint still has to write them. */
  #releaseDropped(): void {
    for (;;) {
      const first = this.#chunks[0];
      if (first === undefined || !first.segment.isDropped) return;
      if (first.writtenBytes < first.usedBytes && this.#runningCut?.has(first.segment)) return;
      this.#unwrittenBytes -= first.usedBytes - first.writtenBytes;
      this.#chunks.shift();
      this.#resources.tail.release(first);
    }
  }
}

/** Position of the batch that contains `offset`, which is in the chunk. */
function positionInChunk(chunk: TailChunk, offset: number): number {
  let at = chunk.markBefore(offset);
  while (storedNextOffset(chunk.page, at) <= offset) at += storedSizeBytes(chunk.page, at);
  return at;
}

/** End of the last whole batch within `maxBytes` from batch boundary `from` on. */
function endInChunk(chunk: TailChunk, from: number, maxBytes: number, atLeastOne: boolean): number {
  if (from + maxBytes >= chunk.usedBytes) return chunk.usedBytes;
  let end = Math.max(from, chunk.markAtMost(from + Math.max(0, maxBytes)));
  for (;;) {
    const next = end + storedSizeBytes(chunk.page, end);
    if (next - from > maxBytes && !(atLeastOne && end === from)) return end;
    end = next;
    if (end - from > maxBytes || end === chunk.usedBytes) return end;
  }
}
