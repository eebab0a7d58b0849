/**
 * The sparse offset and time index of a tiered extent, stored after the batches in its object.
 *
 *     index = version int8 (0) | entries | CRC-32C uint32
 *     entry = offset int64, relative to the first batch | position uint32 | largest timestamp before it int64
 *
 * If the index is corrupt, a lookup scans from the first batch.
 */

import type { BatchStart } from '../../broker/partition/log/segment-reader.ts';
import {
  readInt32,
  readInt64,
  storedBaseOffset,
  storedMaxTimestampMs,
  storedSizeBytes,
  writeInt32,
  writeInt64,
} from '../../broker/partition/log/stored-batch.ts';
import { crc32c } from '../../std/crc32c.ts';

const VERSION = 0;
const VERSION_BYTES = 1;
const POSITION_AT = 8;
const TIMESTAMP_AT = 12;
const ENTRY_BYTES = 20;
const CHECKSUM_BYTES = 4;

interface Entry extends BatchStart {
  /** The largest timestamp of all earlier batches, or -1. */
  readonly maxTimestampMs: number;
}

export class ExtentIndexWriter {
  readonly #intervalBytes: number;
  readonly #entries: Entry[] = [];
  #sizeBytes = 0;
  #nextEntryAt = 0;
  #maxTimestampMs = -1;

  constructor(intervalBytes: number) {
    this.#intervalBytes = intervalBytes;
  }

  get maxTimestampMs(): number {
    return this.#maxTimestampMs;
  }

  /** Adds whole batches, in log order. */
  add(batches: Uint8Array): void {
    for (let at = 0; at < batches.length; at += storedSizeBytes(batches, at)) {
      const position = this.#sizeBytes + at;
      if (position >= this.#nextEntryAt) {
        const baseOffset = storedBaseOffset(batches, at);
        this.#entries.push({ position, baseOffset, maxTimestampMs: this.#maxTimestampMs });
        this.#nextEntryAt = position + this.#intervalBytes;
      }
      this.#maxTimestampMs = Math.max(this.#maxTimestampMs, storedMaxTimestampMs(batches, at));
    }
    this.#sizeBytes += batches.length;
  }

  encode(): Uint8Array {
    const base = this.#entries[0]?.baseOffset ?? 0;
    const bytes = new Uint8Array(VERSION_BYTES + this.#entries.length * ENTRY_BYTES + CHECKSUM_BYTES);
    bytes[0] = VERSION;
    let at = VERSION_BYTES;
    for (const { baseOffset, position, maxTimestampMs } of this.#entries) {
      writeInt64(bytes, at, baseOffset - base);
      writeInt32(bytes, at + POSITION_AT, position);
      writeInt64(bytes, at + TIMESTAMP_AT, maxTimestampMs);
      at += ENTRY_BYTES;
    }
    writeInt32(bytes, at, crc32c(bytes.subarray(0, at)));
    return bytes;
  }
}

export class ExtentIndex {
  readonly #base: number;
  readonly #bytes: Uint8Array;
  readonly #count: number;

  /** `base` is the offset of the extent's first batch. Missing or corrupt bytes give an empty index. */
  constructor(base: number, bytes?: Uint8Array) {
    this.#base = base;
    this.#bytes = bytes ?? new Uint8Array(0);
    this.#count = isIntact(this.#bytes) ? (this.#bytes.length - VERSION_BYTES - CHECKSUM_BYTES) / ENTRY_BYTES : 0;
  }

  /** A batch that begins at or before `offset`, which is in the extent. */
  beforeOffset(offset: number): BatchStart {
    const relativeOffset = offset - this.#base;
    return this.#last((at) => readInt64(this.#bytes, at) <= relativeOffset);
  }

  /** A batch whose predecessors are all older than `timestampMs`. */
  beforeTimestamp(timestampMs: number): BatchStart {
    return this.#last((at) => readInt64(this.#bytes, at + TIMESTAMP_AT) < timestampMs);
  }

  /** `matches` must be true for a prefix of the entries. */
  #last(matches: (at: number) => boolean): BatchStart {
    let low = -1;
    let high = this.#count;
    while (high - low > 1) {
      const middle = (low + high) >> 1;
      if (matches(VERSION_BYTES + middle * ENTRY_BYTES)) low = middle;
      else high = middle;
    }
    if (low < 0) return { position: 0, baseOffset: this.#base };
    const at = VERSION_BYTES + low * ENTRY_BYTES;
    return {
      position: readInt32(this.#bytes, at + POSITION_AT) >>> 0,
      baseOffset: this.#base + readInt64(this.#bytes, at),
    };
  }
}

function isIntact(bytes: Uint8Array): boolean {
  const end = bytes.length - CHECKSUM_BYTES;
  if (end < VERSION_BYTES || (end - VERSION_BYTES) % ENTRY_BYTES !== 0 || bytes[0] !== VERSION) return false;
  return readInt32(bytes, end) >>> 0 === crc32c(bytes.subarray(0, end));
}
