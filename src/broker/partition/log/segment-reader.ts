/**
 * Reads whole batches from a segment file. Verifies length, magic and checksum, plus the base offset and leader epoch,
 * which Kafka's checksum omits. A batch that fails is reported as corrupt and never served.
 */
import { isMissing, isUnreadable, unlessMissing } from '../../../std/disk.ts';
import type { PageOwner } from '../../../std/page-owner.ts';
import { type LogReader, wholeLog } from '../kept/whole-log.ts';
import type { EpochTable } from './epoch-table.ts';
import type { FileUse } from './file-pool.ts';
import type { LogSegment } from './log-segment.ts';
import { PartitionDamageError } from './partition-damage-error.ts';
import type { PartitionResources } from './partition-resources.ts';
import { type SegmentRead, SegmentWindow, type UnverifiedRead } from './segment-window.ts';
import { OffsetIndex, type TimeEntry, TimeIndex } from './sparse-index.ts';
import {
  BATCH_HEADER_BYTES,
  type ExpectedBatch,
  follows,
  storedBaseOffset,
  storedBatchFlaw,
  storedLeaderEpoch,
  storedMaxTimestampMs,
  storedNextOffset,
  storedSizeBytes,
} from './stored-batch.ts';

type Shared = Pick<PartitionResources, 'files' | 'indexes' | 'kept'> & Partial<Pick<PartitionResources, 'readPages'>>;

export interface ReadLimits {
  readonly maxBytes: number;
  readonly atLeastOne: boolean;
  readonly limitBytes?: number;
  /** With one, the batches are in a pooled page. */
  readonly owner?: PageOwner | undefined;
}

/**
 * Reads up to `maxBytes` of batches (at least one if `atLeastOne`) from the first `limitBytes` of the file. Starts at
 * the batch containing `offset`, which must be written, or at the next one if compaction removed it.
 *
 * The result is empty if the first batch is too large, or if none remains; in that case `nextOffset` is the segment's
 * end. Undefined if the segment was dropped and its file removed. Rejects with {@link PartitionDamageError}.
 */
export async function readSegment(
  shared: Shared,
  segment: LogSegment,
  epochs: EpochTable,
  offset: number,
  { maxBytes, atLeastOne, limitBytes = segment.writtenBytes, owner }: ReadLimits,
): Promise<SegmentRead | undefined> {
  const limit = Math.min(limitBytes, segment.writtenBytes);
  const use = await useLog(shared, segment);
  if (use === undefined) return undefined;
  const reader = new SegmentWindow(segment, readerOf(shared, segment, use), limit, maxBytes, owner && shared.readPages);
  try {
    const start = await seek(shared, segment, reader, offset);
    if (start === undefined) return { bytes: new Uint8Array(0), nextOffset: segment.nextOffset };
    return await collect(segment, reader, epochs, start, maxBytes, atLeastOne);
  } catch (error) {
    return unlessRemoved(segment, error);
  } finally {
    // Not earlier, so that the owner cannot release a page while the disk fills it.
    owner?.hold(reader, reader.bytes.length);
    use.release();
  }
}

/** Continues an earlier read, without a search. */
export async function readSegmentFrom(
  shared: Shared,
  segment: LogSegment,
  epochs: EpochTable,
  start: BatchStart,
  { maxBytes, owner }: { readonly maxBytes: number; readonly owner: PageOwner },
): Promise<UnverifiedRead> {
  const use = await shared.files.use(segment.logPath);
  const reader = new SegmentWindow(
    segment,
    readerOf(shared, segment, use),
    segment.writtenBytes,
    maxBytes,
    shared.readPages,
  );
  try {
    const at = await reader.load(start.position, 0);
    return {
      verify() {
        const read = intactRun(segment, reader, epochs, start, at, maxBytes);
        return typeof read === 'string' || read.bytes.length === 0 ? undefined : read;
      },
    };
  } finally {
    owner.hold(reader, reader.bytes.length);
    use.release();
  }
}

/** Where to start searching for a timestamp ≥ `timestampMs`. All earlier records in the segment are older. */
export async function offsetBeforeTimestamp(
  shared: Shared,
  segment: LogSegment,
  epochs: EpochTable,
  timestampMs: number,
): Promise<number> {
  const { baseOffset, timeIndex } = segment;
  if (segment.isIndexDamaged) return baseOffset;
  const found = timeIndex.findBelow(timestampMs);
  if (found !== 'file') return baseOffset + (found?.relativeOffset ?? 0);
  const bytes = await loadIndex(shared, segment.timeIndexPath, timeIndex.fileCount * timeIndex.entryBytes);
  const entry = bytes === undefined ? undefined : timeIndex.findBelowInFile(bytes, timestampMs);
  if (bytes !== undefined && entry === undefined) return baseOffset;
  if (entry !== undefined && (await isValidTimeEntry(shared, segment, epochs, entry)))
    return baseOffset + entry.relativeOffset;
  segment.isIndexDamaged = true;
  return baseOffset;
}

/** Verifies a time index entry: its batch must end at that offset and have that timestamp. */
async function isValidTimeEntry(
  shared: Shared,
  segment: LogSegment,
  epochs: EpochTable,
  entry: TimeEntry,
): Promise<boolean> {
  const offset = segment.baseOffset + entry.relativeOffset;
  if (offset < segment.baseOffset || offset >= segment.nextOffset) return false;
  const read = await readSegment(shared, segment, epochs, offset, { maxBytes: 1, atLeastOne: true });
  if (read === undefined) return false;
  return storedNextOffset(read.bytes, 0) - 1 === offset && storedMaxTimestampMs(read.bytes, 0) === entry.timestampMs;
}

/**
 * Rebuilds a segment's indexes from its file, keeping the entries of unwritten batches. Must not run while index files
 * are being written. Rejects with {@link PartitionDamageError} if the log itself is corrupt.
 */
export async function rebuildIndexes(shared: Shared, segment: LogSegment, intervalBytes: number): Promise<void> {
  const limit = segment.writtenBytes;
  const offsets = new OffsetIndex();
  const times = new TimeIndex();
  let maxTimestampMs = -1;
  let maxTimestampOffset = -1;
  let expected = segment.baseOffset;
  const use = await shared.files.use(segment.logPath);
  try {
    const reader = new SegmentWindow(segment, readerOf(shared, segment, use), limit, BATCH_HEADER_BYTES);
    for (let position = 0, bytesSinceEntry = 0; position < limit;) {
      const at = await reader.batch(position, expected);
      expected = storedNextOffset(reader.bytes, at);
      if (storedMaxTimestampMs(reader.bytes, at) > maxTimestampMs) {
        maxTimestampMs = storedMaxTimestampMs(reader.bytes, at);
        maxTimestampOffset = expected - 1;
      }
      if (bytesSinceEntry > intervalBytes) {
        offsets.add(expected - 1 - segment.baseOffset, position);
        times.add(maxTimestampMs, maxTimestampOffset - segment.baseOffset);
        bytesSinceEntry = 0;
      }
      bytesSinceEntry += storedSizeBytes(reader.bytes, at);
      position += storedSizeBytes(reader.bytes, at);
    }
  } finally {
    use.release();
  }
  offsets.addFrom(segment.offsetIndex, expected - segment.baseOffset);
  times.addFrom(segment.timeIndex, expected - segment.baseOffset);
  segment.offsetIndex = offsets;
  segment.timeIndex = times;
  segment.isIndexDamaged = false;
  for (const path of [segment.offsetIndexPath, segment.timeIndexPath]) shared.indexes.delete(path);
}

export interface BatchStart {
  readonly position: number;
  readonly baseOffset: number;
}

/**
 * Finds the batch containing `offset`, which must be written, or the next one. Undefined if the segment was dropped or
 * compaction left no such batch. Rejects with {@link PartitionDamageError}.
 */
export async function findBatch(shared: Shared, segment: LogSegment, offset: number): Promise<BatchStart | undefined> {
  const use = await useLog(shared, segment);
  if (use === undefined) return undefined;
  try {
    const reader = new SegmentWindow(segment, readerOf(shared, segment, use), segment.writtenBytes, BATCH_HEADER_BYTES);
    return await seek(shared, segment, reader, offset);
  } catch (error) {
    return unlessRemoved(segment, error);
  } finally {
    use.release();
  }
}

function readerOf({ kept, readPages: pool }: Shared, { holes }: LogSegment, { file }: FileUse): LogReader {
  return wholeLog(file, holes, kept, { pool });
}

/** An open `.log` file stays readable after its removal, but its holes do not. */
function unlessRemoved({ holes }: LogSegment, error: unknown): undefined {
  if (error instanceof PartitionDamageError && holes?.isClosed === true) return undefined;
  throw error;
}

async function useLog(shared: Shared, segment: LogSegment): Promise<FileUse | undefined> {
  try {
    return await shared.files.use(segment.logPath);
  } catch (error) {
    if (!isMissing(error)) throw error;
    if (segment.isDropped) return undefined;
    throw new PartitionDamageError(segment.logPath, 'the file is missing');
  }
}

/** Locates the batch containing `offset`, or the next one. Undefined if compaction left none. */
async function seek(
  shared: Shared,
  segment: LogSegment,
  reader: SegmentWindow,
  offset: number,
): Promise<BatchStart | undefined> {
  const { readHint } = segment;
  if (readHint !== undefined && readHint.baseOffset === offset && readHint.position < reader.limit) return readHint;
  const entry = segment.isIndexDamaged ? undefined : await findIndexEntry(shared, segment, offset);
  if (entry !== undefined) {
    const at = entry.position >= 0 && entry.position < reader.limit ? await reader.batchOrFlaw(entry.position) : 'none';
    if (
      typeof at === 'string' ||
      storedNextOffset(reader.bytes, at) - 1 !== segment.baseOffset + entry.relativeOffset
    ) {
      // The index has no checksum, so an entry is trusted only if it points to a batch with that last offset.
      segment.isIndexDamaged = true;
    } else return walk(reader, entry.position, storedBaseOffset(reader.bytes, at), offset);
  }
  return walk(reader, 0, segment.baseOffset, offset);
}

async function walk(
  reader: SegmentWindow,
  from: number,
  baseOffset: number,
  offset: number,
): Promise<BatchStart | undefined> {
  let position = from;
  let expected = baseOffset;
  for (;;) {
    if (position === reader.limit && offset < reader.gapsTo) return undefined;
    const at = await reader.batch(position, expected);
    const nextOffset = storedNextOffset(reader.bytes, at);
    if (nextOffset > offset) return { position, baseOffset: storedBaseOffset(reader.bytes, at) };
    expected = nextOffset;
    position += storedSizeBytes(reader.bytes, at);
  }
}

async function collect(
  segment: LogSegment,
  reader: SegmentWindow,
  epochs: EpochTable,
  start: BatchStart,
  maxBytes: number,
  atLeastOne: boolean,
): Promise<SegmentRead> {
  let at = await reader.batch(start.position, start.baseOffset);
  const firstSize = storedSizeBytes(reader.bytes, at);
  if (firstSize > maxBytes && !atLeastOne) return { bytes: new Uint8Array(0), nextOffset: start.baseOffset };
  if (at + firstSize > reader.bytes.length) at = await reader.load(start.position, firstSize);
  const read = intactRun(segment, reader, epochs, start, at, Math.max(maxBytes, firstSize));
  if (typeof read === 'string') throw reader.damage(start.position, read);
  if (read.bytes.length === 0) throw reader.damage(start.position, 'the batch length differs between two reads');
  return read;
}

/** Verifies the window's batches from index `from`, which is `start` in the file. A string is the first one's flaw. */
function intactRun(
  segment: LogSegment,
  reader: SegmentWindow,
  epochs: EpochTable,
  start: BatchStart,
  from: number,
  maxBytes: number,
): SegmentRead | string {
  const { bytes } = reader;
  const end = Math.min(bytes.length, from + maxBytes);
  let nextOffset = start.baseOffset;
  let at = from;
  while (at + BATCH_HEADER_BYTES <= end && at + storedSizeBytes(bytes, at) <= end) {
    const flaw = batchFlaw(bytes, at, { offset: nextOffset, gapsTo: segment.gapsTo }, epochs);
    if (flaw !== undefined) {
      // Return the intact batches before the corruption. The next read reports it.
      if (at > from) break;
      return flaw;
    }
    nextOffset = storedNextOffset(bytes, at);
    at += storedSizeBytes(bytes, at);
  }
  const nextPosition = start.position + at - from;
  if (at > from) segment.readHint = { baseOffset: nextOffset, position: nextPosition };
  return { bytes: bytes.subarray(from, at), nextOffset, nextPosition };
}

/** Checks a batch's integrity, base offset and leader epoch. Returns the problem, or undefined. */
export function batchFlaw(
  bytes: Uint8Array,
  at: number,
  expected: ExpectedBatch,
  epochs: EpochTable,
): string | undefined {
  const flaw = storedBatchFlaw(bytes, at, bytes.length);
  if (flaw !== undefined) return flaw;
  const baseOffset = storedBaseOffset(bytes, at);
  if (!follows(baseOffset, expected)) return `base offset is ${baseOffset} instead of ${expected.offset}`;
  const epoch = epochs.epochAt(baseOffset);
  // The epoch is unknown (-1) for a batch that starts below the log start.
  if (epoch !== -1 && storedLeaderEpoch(bytes, at) !== epoch) {
    return `leader epoch is ${storedLeaderEpoch(bytes, at)} instead of ${epoch}`;
  }
  return undefined;
}

async function findIndexEntry(shared: Shared, segment: LogSegment, offset: number) {
  const index = segment.offsetIndex;
  const relativeOffset = offset - segment.baseOffset;
  const found = index.find(relativeOffset);
  if (found !== 'file') return found;
  const bytes = await loadIndex(shared, segment.offsetIndexPath, index.fileCount * index.entryBytes);
  if (bytes === undefined) {
    segment.isIndexDamaged = true;
    return undefined;
  }
  return index.findInFile(bytes, relativeOffset);
}

/** Loads at least the first `sizeBytes` of an index file through the cache. Undefined if they cannot be read. */
async function loadIndex(shared: Shared, path: string, sizeBytes: number): Promise<Uint8Array | undefined> {
  const known = shared.indexes.get(path) ?? new Uint8Array(0);
  if (known.length >= sizeBytes) return known;
  const use = await unlessMissing(shared.files.use(path));
  if (use === undefined) return undefined;
  try {
    const rest = await use.file.read(known.length, sizeBytes - known.length);
    if (rest.length < sizeBytes - known.length) return undefined;
    const bytes = known.length === 0 ? rest : Buffer.concat([known, rest]);
    shared.indexes.set(path, bytes);
    return bytes;
  } catch (error) {
    if (isUnreadable(error)) return undefined;
    throw error;
  } finally {
    use.release();
  }
}
