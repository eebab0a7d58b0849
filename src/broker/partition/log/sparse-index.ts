/**
 * A segment's sparse indexes in Kafka's format: `.index` (relative offset int32, file position int32) and `.timeindex`
 * (timestamp int64, relative offset int32).
 *
 * Only unwritten entries stay in memory. The file is loaded on demand. Entries may be missing, and readers verify the
 * batch that an entry points to, so a corrupt index costs time but never gives a wrong result.
 */
import { assert } from '../../../std/assert.ts';
import { readInt32, readInt64, writeInt32, writeInt64 } from './stored-batch.ts';

const FIRST_CHUNK_BYTES = 512;
const CHUNK_BYTES = 4096;

export const OFFSET_ENTRY_BYTES = 8;
export const TIME_ENTRY_BYTES = 12;

export interface OffsetEntry {
  readonly relativeOffset: number;
  readonly position: number;
}

export interface TimeEntry {
  readonly timestampMs: number;
  readonly relativeOffset: number;
}

/** Fixed-size entries with ascending keys. Subclasses define their content. */
class SparseIndex {
  readonly entryBytes: number;
  /** Entries that are in the file and not in memory. */
  #fileCount: number;
  #chunks: Uint8Array[] = [];
  /** The number of in-memory entries before each chunk. */
  #chunkStarts: number[] = [];
  #memoryCount = 0;
  #lastChunkUsed = 0;

  constructor(entryBytes: number, fileCount: number) {
    this.entryBytes = entryBytes;
    this.#fileCount = fileCount;
  }

  get count(): number {
    return this.#fileCount + this.#memoryCount;
  }

  get fileCount(): number {
    return this.#fileCount;
  }

  /** Entries that the file does not have yet. */
  get memoryCount(): number {
    return this.#memoryCount;
  }

  /** Reserves space for one entry. */
  protected addEntry(): { chunk: Uint8Array; at: number } {
    let chunk = this.#chunks.at(-1);
    if (chunk === undefined || this.#lastChunkUsed + this.entryBytes > chunk.length) {
      chunk = Buffer.alloc(this.#chunks.length === 0 ? FIRST_CHUNK_BYTES : CHUNK_BYTES);
      this.#chunks.push(chunk);
      this.#chunkStarts.push(this.#memoryCount);
      this.#lastChunkUsed = 0;
    }
    const at = this.#lastChunkUsed;
    this.#lastChunkUsed += this.entryBytes;
    this.#memoryCount++;
    return { chunk, at };
  }

  /** The last in-memory entry that matches. `matches` must hold for a prefix of all entries. */
  protected floorInMemory(
    matches: (bytes: Uint8Array, at: number) => boolean,
  ): { bytes: Uint8Array; at: number } | undefined {
    let chunkIndex = this.#chunks.length - 1;
    while (chunkIndex >= 0 && !matches(this.#chunks[chunkIndex]!, 0)) chunkIndex--;
    if (chunkIndex < 0) return undefined;
    const bytes = this.#chunks[chunkIndex]!;
    const end = (this.#chunkStarts[chunkIndex + 1] ?? this.#memoryCount) - this.#chunkStarts[chunkIndex]!;
    return { bytes, at: this.entryBytes * floor(end, (entry) => matches(bytes, entry * this.entryBytes)) };
  }

  /** The same for a loaded file. Entries written since it was loaded were in memory, so they were already searched. */
  protected floorInFile(
    file: Uint8Array,
    matches: (bytes: Uint8Array, at: number) => boolean,
  ): { bytes: Uint8Array; at: number } | undefined {
    const count = Math.min(this.#fileCount, Math.floor(file.length / this.entryBytes));
    const index = floor(count, (entry) => matches(file, entry * this.entryBytes));
    return index < 0 ? undefined : { bytes: file, at: index * this.entryBytes };
  }

  /** Oldest first. */
  protected forEachInMemory(visit: (bytes: Uint8Array, at: number) => void): void {
    for (const piece of this.memoryPieces().pieces) {
      for (let at = 0; at < piece.length; at += this.entryBytes) visit(piece, at);
    }
  }

  /** The unwritten entries, to append to the file. Pass `count` to {@link didWrite} afterwards. */
  memoryPieces(): { pieces: Uint8Array[]; count: number } {
    const pieces = this.#chunks.map((chunk, index) => {
      const end = (this.#chunkStarts[index + 1] ?? this.#memoryCount) - this.#chunkStarts[index]!;
      return chunk.subarray(0, end * this.entryBytes);
    });
    return { pieces, count: this.#memoryCount };
  }

  /** Frees the first `count` in-memory entries. */
  didWrite(count: number): void {
    assert(count <= this.#memoryCount, 'More index entries were written than there are');
    const { pieces } = this.memoryPieces();
    this.#fileCount += count;
    this.#memoryCount = 0;
    this.#chunks = [];
    this.#chunkStarts = [];
    this.#lastChunkUsed = 0;
    // Keep the few entries that were added during the write.
    const rest = Buffer.concat(pieces).subarray(count * this.entryBytes);
    for (let from = 0; from < rest.length; from += this.entryBytes) {
      const { chunk, at } = this.addEntry();
      chunk.set(rest.subarray(from, from + this.entryBytes), at);
    }
  }
}

export class OffsetIndex extends SparseIndex {
  #lastRelativeOffset = -1;

  constructor(fileCount = 0) {
    super(OFFSET_ENTRY_BYTES, fileCount);
  }

  /** Kafka's convention: last offset of a batch, position of its first byte. */
  add(relativeOffset: number, position: number): void {
    assert(relativeOffset > this.#lastRelativeOffset, 'Index entries must ascend');
    this.#lastRelativeOffset = relativeOffset;
    const { chunk, at } = this.addEntry();
    writeInt32(chunk, at, relativeOffset);
    writeInt32(chunk, at + 4, position);
  }

  /** Adds the entries that `other` has in memory, from `relativeOffset` on. */
  addFrom(other: OffsetIndex, relativeOffset: number): void {
    other.forEachInMemory((bytes, at) => {
      if (readInt32(bytes, at) >= relativeOffset) this.add(readInt32(bytes, at), readInt32(bytes, at + 4));
    });
  }

  /** The largest entry ≤ `relativeOffset`. 'file': search the index file. Undefined: scan from the segment start. */
  find(relativeOffset: number): OffsetEntry | 'file' | undefined {
    const found = this.floorInMemory((bytes, at) => readInt32(bytes, at) <= relativeOffset);
    if (found !== undefined) return offsetEntry(found);
    return this.fileCount > 0 ? 'file' : undefined;
  }

  findInFile(file: Uint8Array, relativeOffset: number): OffsetEntry | undefined {
    const found = this.floorInFile(file, (bytes, at) => readInt32(bytes, at) <= relativeOffset);
    return found === undefined ? undefined : offsetEntry(found);
  }
}

export class TimeIndex extends SparseIndex {
  #lastTimestampMs: number;

  /** `maxTimestampMs` is the largest timestamp of the segment's existing batches. */
  constructor(fileCount = 0, maxTimestampMs = -1) {
    super(TIME_ENTRY_BYTES, fileCount);
    this.#lastTimestampMs = maxTimestampMs;
  }

  /** Largest timestamp so far and the last offset of its batch; ignored unless the timestamp grew. */
  add(timestampMs: number, relativeOffset: number): void {
    if (timestampMs <= this.#lastTimestampMs) return;
    this.#lastTimestampMs = timestampMs;
    const { chunk, at } = this.addEntry();
    writeInt64(chunk, at, timestampMs);
    writeInt32(chunk, at + 8, relativeOffset);
  }

  /** Adds the entries that `other` has in memory, from `relativeOffset` on. */
  addFrom(other: TimeIndex, relativeOffset: number): void {
    other.forEachInMemory((bytes, at) => {
      if (readInt32(bytes, at + 8) >= relativeOffset) this.add(readInt64(bytes, at), readInt32(bytes, at + 8));
    });
  }

  /** Largest entry with a timestamp below `timestampMs`: everything before it in the segment is older, too. */
  findBelow(timestampMs: number): TimeEntry | 'file' | undefined {
    const found = this.floorInMemory((bytes, at) => readInt64(bytes, at) < timestampMs);
    if (found !== undefined) return timeEntry(found);
    return this.fileCount > 0 ? 'file' : undefined;
  }

  findBelowInFile(file: Uint8Array, timestampMs: number): TimeEntry | undefined {
    const found = this.floorInFile(file, (bytes, at) => readInt64(bytes, at) < timestampMs);
    return found === undefined ? undefined : timeEntry(found);
  }
}

/** Largest index in 0 … count − 1 for which `matches` holds, -1 if it holds for none; `matches` holds for a prefix. */
function floor(count: number, matches: (index: number) => boolean): number {
  let low = -1;
  let high = count;
  while (high - low > 1) {
    const middle = (low + high) >> 1;
    if (matches(middle)) low = middle;
    else high = middle;
  }
  return low;
}

function offsetEntry({ bytes, at }: { bytes: Uint8Array; at: number }): OffsetEntry {
  return { relativeOffset: readInt32(bytes, at), position: readInt32(bytes, at + 4) };
}

function timeEntry({ bytes, at }: { bytes: Uint8Array; at: number }): TimeEntry {
  return { timestampMs: readInt64(bytes, at), relativeOffset: readInt32(bytes, at + 8) };
}
