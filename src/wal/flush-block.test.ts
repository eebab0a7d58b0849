import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { crc32c } from '../std/crc32c.ts';
import { BLOCK_BYTES, SECTOR_BYTES } from '../std/disk.ts';
import { SeededRandom } from '../std/seeded-random.ts';
import {
  decodeFlushHeader,
  FLUSH_PAYLOAD_OFFSET,
  FlushBuffer,
  flushExtent,
  flushPayloadHolds,
  flushPayloadMax,
  restoreFromMemory,
  restoreOriginals,
} from './flush-block.ts';
import { wordsOf } from './layout.ts';
import { SECTOR_STATE, Stamps } from './stamp.ts';

const STORE = new Uint8Array(16).fill(7);

/** Writes `payload` in pieces that end at `cuts`, and calls `vouch` for every other piece. */
function seal(payload: Uint8Array, position: number, segmentBytes: number, cuts: readonly number[] = []) {
  const stamps = new Stamps(STORE);
  const buffer = new FlushBuffer(new Uint8Array(Math.max(BLOCK_BYTES, flushExtent(payload.length))), stamps);
  buffer.bytes.fill(0xee);
  const originals = new Uint32Array((segmentBytes / SECTOR_BYTES) * 2);
  buffer.open({ segment: { sequence: 9, originals }, position, extentMax: segmentBytes - position }, 100);
  let from = 0;
  for (const [number, to] of [...cuts, payload.length].entries()) {
    const piece = payload.subarray(from, to);
    buffer.bytes.set(piece, buffer.length);
    buffer.length += piece.length;
    if (number % 2 === 1) buffer.vouch(piece.length, crc32c(piece));
    from = to;
  }
  buffer.frameCount = 3;
  const segment = new Uint8Array(segmentBytes);
  segment.set(buffer.seal({ knownFlushedLsn: 99, oldestSequence: 4 }), position);
  return { stamps, segment, originals };
}

describe('FlushBuffer', () => {
  it('round-trips any payload, both from the flush and from the originals in memory', async () => {
    await fc.assert(
      fc.property(fc.integer({ min: 0, max: 90_000 }), fc.nat(), fc.nat(6), (length, seed, pieces) => {
        const random = new SeededRandom(seed);
        const payload = random.bytes(length);
        const position = 2 * BLOCK_BYTES;
        const cuts = Array.from({ length: pieces }, () => random.below(length + 1)).sort((a, b) => a - b);
        const { stamps, segment, originals } = seal(payload, position, 128 * 1024, cuts);
        const header = decodeFlushHeader(segment, position, 9, stamps)!;
        expect(header).toMatchObject({
          payloadLength: length,
          frameCount: 3,
          firstLsn: 100,
          knownFlushedLsn: 99,
          oldestSequence: 4,
        });
        expect(flushPayloadHolds(segment, header, stamps)).toBe(true);
        const start = position + FLUSH_PAYLOAD_OFFSET;
        const copy = segment.slice(position);
        restoreFromMemory(copy, position, originals);
        expect(Buffer.compare(copy.subarray(FLUSH_PAYLOAD_OFFSET, FLUSH_PAYLOAD_OFFSET + length), payload)).toBe(0);
        const read = new Uint32Array(originals.length);
        restoreOriginals(segment, header, read);
        expect(Buffer.compare(segment.subarray(start, start + length), payload)).toBe(0);
        expect(read).toEqual(originals);
      }),
      { numRuns: 60 },
    );
  });

  it('produces the same bytes with precomputed checksums', () => {
    const payload = new SeededRandom(1).bytes(70_000);
    const { segment } = seal(payload, BLOCK_BYTES, 128 * 1024);
    // Inside a stamp, on a sector boundary, and twice at one position.
    for (const cuts of [
      [1, 60_001],
      [508, 1020],
      [512, 4096, 4096, 69_999],
      [0, 70_000],
    ]) {
      expect(Buffer.compare(seal(payload, BLOCK_BYTES, 128 * 1024, cuts).segment, segment)).toBe(0);
    }
  });

  it('stamps every sector of its extent', () => {
    const { stamps, segment } = seal(new SeededRandom(1).bytes(70_000), BLOCK_BYTES, 128 * 1024);
    const words = wordsOf(segment);
    for (let at = BLOCK_BYTES; at < BLOCK_BYTES + flushExtent(70_000); at += SECTOR_BYTES) {
      expect(stamps.classify(words, at / 4, 9, BLOCK_BYTES)).toBe(SECTOR_STATE.fresh);
    }
  });

  it('does not validate at another position, in a reused segment or for another data directory', () => {
    const { stamps, segment } = seal(new Uint8Array(1000), BLOCK_BYTES, 64 * 1024);
    const moved = new Uint8Array(segment.length);
    moved.set(segment.subarray(BLOCK_BYTES, 2 * BLOCK_BYTES), 3 * BLOCK_BYTES);
    expect(decodeFlushHeader(moved, 3 * BLOCK_BYTES, 9, stamps)).toBeUndefined();
    expect(decodeFlushHeader(segment, BLOCK_BYTES, 10, stamps)).toBeUndefined();
    expect(decodeFlushHeader(segment, BLOCK_BYTES, 9, new Stamps(new Uint8Array(16)))).toBeUndefined();
  });

  it('flushPayloadMax() is the most that fits', () => {
    for (let blocks = 1; blocks < 70; blocks++) {
      const max = flushPayloadMax(blocks * BLOCK_BYTES);
      expect(flushExtent(max)).toBeLessThanOrEqual(blocks * BLOCK_BYTES);
      expect(flushExtent(max + 1)).toBeGreaterThan(blocks * BLOCK_BYTES);
    }
  });
});

describe('Stamps', () => {
  it('a flipped bit of a stamp is neither fresh nor unwritten', () => {
    const { stamps, segment } = seal(new Uint8Array(3000).fill(1), BLOCK_BYTES, 64 * 1024);
    for (let bit = 0; bit < 64; bit++) {
      const at = BLOCK_BYTES + 2 * SECTOR_BYTES - 8 + (bit >> 3);
      segment[at]! ^= 1 << (bit & 7);
      expect(stamps.classify(wordsOf(segment), (BLOCK_BYTES + SECTOR_BYTES) / 4, 9, BLOCK_BYTES)).toBe(
        SECTOR_STATE.damaged,
      );
      segment[at]! ^= 1 << (bit & 7);
    }
  });
});
