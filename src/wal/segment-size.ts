/**
 * Chooses a segment's size: the configured one, unless its table, its repeated entries and the next frame need more. So
 * any number of replicas and any entry fit, whatever other brokers have configured. A larger segment is used once.
 */
import { assert } from '../std/assert.ts';
import { BLOCK_BYTES, SECTOR_BYTES } from '../std/disk.ts';
import { flushExtent, flushPayloadMax } from './flush-block.ts';
import { roundUp, SEGMENT_BYTES_MAX, SEGMENT_DATA_POSITION } from './layout.ts';

const FIRST_SEGMENT_SHARE = 1 / 16;
const FIRST_SEGMENT_BYTES_MIN = 4 * BLOCK_BYTES;

/** Rounds the configured size to whole blocks, up to the addressable maximum. */
export function usualSegmentBytes(wantedBytes: number): number {
  return Math.min(SEGMENT_BYTES_MAX, roundUp(wantedBytes, BLOCK_BYTES));
}

/** The first segment of a new WAL is small, because the broker's start waits until it is filled with zeros. */
export function firstSegmentBytes(usualBytes: number): number {
  return Math.max(FIRST_SEGMENT_BYTES_MIN, roundUp(usualBytes * FIRST_SEGMENT_SHARE, BLOCK_BYTES));
}

export class SegmentSize {
  readonly usualBytes: number;
  /** The maximum size of a flush, unless one frame is larger. */
  readonly bufferBytes: number;

  constructor(usualBytes: number, bufferBytes: number) {
    this.usualBytes = usualBytes;
    this.bufferBytes = bufferBytes;
  }

  /** The size for `firstFrames` frames of `firstBytes` in total, followed by one flush of `extentBytes`. */
  fitting(firstFrames: number, firstBytes: number, extentBytes: number): number {
    // Each flush is rounded to sectors and blocks. Two in a row hold more than a buffer, or they would be one.
    const isOneFlush = firstBytes <= flushPayloadMax(this.bufferBytes);
    const flushes = isOneFlush ? 1 : Math.min(firstFrames, 2 * Math.ceil(firstBytes / this.bufferBytes));
    const roundingBytes = (flushes - 1) * (BLOCK_BYTES + 2 * SECTOR_BYTES);
    const beginningBytes = SEGMENT_DATA_POSITION + flushExtent(firstBytes) + roundingBytes;
    // Leave room for more than one frame after a large table, or every frame would need a new segment.
    const neededBytes = beginningBytes + Math.max(extentBytes, this.usualBytes / 4);
    if (neededBytes <= this.usualBytes) return this.usualBytes;
    const sizeBytes = roundUp(neededBytes, BLOCK_BYTES);
    assert(sizeBytes <= SEGMENT_BYTES_MAX, `A WAL segment of ${sizeBytes} bytes is more than can be addressed`);
    return sizeBytes;
  }
}
