/**
 * The layout of a flush, which is one write and one sync.
 *
 *     sector 0            header (64 bytes), the first 55 originals, stamp
 *     sectors 1 … d       frames, back to back, each sector's last 8 bytes replaced by the stamp
 *     sectors d+1 …       the other originals, 63 a sector, stamp
 *     up to a block       zeros, stamped
 *
 * An original is the 8 bytes of frame data that a stamp displaces. Frames are copied once, into the write buffer.
 * Stamping touches 8 bytes per sector, and frames with a known checksum are not read at all.
 */
import { assert } from '../std/assert.ts';
import { crc32c } from '../std/crc32c.ts';
import { crc32cShift, crc32cShifted, shiftedBy } from '../std/crc32c-combine.ts';
import { BLOCK_BYTES, SECTOR_BYTES } from '../std/disk.ts';
import {
  FORMAT_VERSION,
  readU53,
  roundUp,
  SECTOR_WORDS,
  STAMP_OFFSET,
  STAMP_WORD,
  viewOf,
  wordsOf,
  writeU53,
} from './layout.ts';
import type { Segment } from './segment.ts';
import type { Stamps } from './stamp.ts';

const MAGIC = 0x53554c46; // "FLUS"
const HEADER_BYTES = 64;
const HEADER_ORIGINALS = (STAMP_OFFSET - HEADER_BYTES) / 8;
const SECTOR_ORIGINALS = STAMP_OFFSET / 8;

/** CRC shifts by 512, 8 and 4 bytes. */
const PAST_SECTOR = crc32cShift(9);
const PAST_TWO_WORDS = crc32cShift(3);
const PAST_WORD = crc32cShift(2);

/** Frames begin here, counted from the start of the flush. */
export const FLUSH_PAYLOAD_OFFSET = SECTOR_BYTES;

export const FLUSH_FLAG = {
  /** This flush completes the segment's replica table. */
  completesTable: 1,
} as const;

export interface FlushHeader {
  readonly sequence: number;
  /** Where the flush begins in its segment. */
  readonly position: number;
  readonly payloadLength: number;
  readonly payloadChecksum: number;
  readonly frameCount: number;
  /** LSN of the first frame; with no frames, of the next one to come. */
  readonly firstLsn: number;
  /** Everything up to this LSN was known to be flushed when this header was written. */
  readonly knownFlushedLsn: number;
  /** No segment before this one is needed any more. */
  readonly oldestSequence: number;
  readonly flags: number;
}

/** Bytes on disk of a flush with `payloadLength` bytes of frames. */
export function flushExtent(payloadLength: number): number {
  const dataSectors = Math.ceil(payloadLength / SECTOR_BYTES);
  const originalsSectors = Math.ceil(Math.max(0, dataSectors - HEADER_ORIGINALS) / SECTOR_ORIGINALS);
  return roundUp((1 + dataSectors + originalsSectors) * SECTOR_BYTES, BLOCK_BYTES);
}

/** Most bytes of frames that fit an extent of `extentBytes`. */
export function flushPayloadMax(extentBytes: number): number {
  const extent = extentBytes - (extentBytes % BLOCK_BYTES);
  const sectors = extent / SECTOR_BYTES - 1;
  let dataSectors = Math.floor((sectors * SECTOR_ORIGINALS + HEADER_ORIGINALS) / (SECTOR_ORIGINALS + 1)) + 1;
  while (dataSectors > 0 && flushExtent(dataSectors * SECTOR_BYTES) > extent) dataSectors--;
  return Math.max(0, dataSectors * SECTOR_BYTES);
}

export interface FlushPlace {
  readonly segment: Pick<Segment, 'sequence' | 'originals'>;
  /** Where in the segment it begins. */
  readonly position: number;
  /** The space available there, in bytes. */
  readonly extentMax: number;
}

/**
 * A flush being filled. The owner writes frames at `length` and seals it once. A CRC is linear, so the flush's checksum
 * is combined from that of the unstamped frames and that of the bits that the stamps change.
 */
export class FlushBuffer {
  readonly bytes: Uint8Array;
  readonly view: DataView;
  readonly words: Uint32Array;
  readonly #stamps: Stamps;
  /** Where in its segment this flush will begin. */
  position = 0;
  sequence = 0;
  firstLsn = 0;
  frameCount = 0;
  /** Bytes used, header sector included: where the next frame begins. */
  length = FLUSH_PAYLOAD_OFFSET;
  /** Bytes that may be used, header sector included; less than the memory when the segment ends before it. */
  limit = 0;
  flags = 0;
  /** The segment's originals, by sector. */
  #originals: Uint32Array = new Uint32Array(0);
  #secondWord = 0;
  /** Up to here the frames are in `#framesChecksum`. */
  #checksummed = FLUSH_PAYLOAD_OFFSET;
  #framesChecksum = 0;
  /** Sectors are stamped up to here. `#stampsChecksum` is the stamps' effect on the CRC. */
  #stamped = FLUSH_PAYLOAD_OFFSET;
  #stampsChecksum = 0;

  /** `bytes` must be aligned memory, a multiple of blocks. */
  constructor(bytes: Uint8Array, stamps: Stamps) {
    assert(bytes.length % BLOCK_BYTES === 0, 'A flush buffer must be a multiple of blocks');
    this.bytes = bytes;
    this.view = viewOf(bytes);
    this.words = wordsOf(bytes);
    this.#stamps = stamps;
  }

  /** Starts a flush. Its originals are also kept in the segment's `originals`, so that one frame can be read alone. */
  open({ segment, position, extentMax }: FlushPlace, firstLsn: number): void {
    this.sequence = segment.sequence;
    this.position = position;
    this.firstLsn = firstLsn;
    this.frameCount = 0;
    this.length = FLUSH_PAYLOAD_OFFSET;
    this.limit = FLUSH_PAYLOAD_OFFSET + flushPayloadMax(Math.min(extentMax, this.bytes.length));
    this.flags = 0;
    this.#originals = segment.originals;
    this.#secondWord = this.#stamps.secondWord(segment.sequence, position / BLOCK_BYTES);
    this.#checksummed = FLUSH_PAYLOAD_OFFSET;
    this.#framesChecksum = 0;
    this.#stamped = FLUSH_PAYLOAD_OFFSET;
    this.#stampsChecksum = 0;
  }

  get payloadLength(): number {
    return this.length - FLUSH_PAYLOAD_OFFSET;
  }

  get lastLsn(): number {
    return this.firstLsn + this.frameCount - 1;
  }

  /** Supplies the CRC-32C of the last `length` bytes, so they are not read again. All bytes so far must be final. */
  vouch(length: number, checksum: number): void {
    this.#checksumTo(this.length - length);
    this.#framesChecksum = (crc32cShifted(this.#framesChecksum, length) ^ checksum) >>> 0;
    this.#checksummed = this.length;
    // Stamp now, while the bytes are in the CPU cache.
    this.#stampTo(this.length - (this.length % SECTOR_BYTES));
  }

  /** Finishes the stamps and checksums, and returns the extent to write. */
  seal(facts: { knownFlushedLsn: number; oldestSequence: number }): Uint8Array {
    const { bytes, view } = this;
    const framesEnd = roundUp(this.length, SECTOR_BYTES);
    const extent = flushExtent(this.payloadLength);
    assert(extent <= bytes.length, 'A flush must fit its buffer');
    bytes.fill(0, this.length, extent);
    bytes.fill(0, 0, FLUSH_PAYLOAD_OFFSET);
    this.#checksumTo(framesEnd);
    this.#stampTo(framesEnd);
    this.#writeOriginals(framesEnd);
    this.#stampBare(0);
    for (let at = framesEnd; at < extent; at += SECTOR_BYTES) this.#stampBare(at);
    const seed = this.#stamps.seed(this.sequence, this.position);
    const ofFrames =
      crc32cShifted(seed, framesEnd - FLUSH_PAYLOAD_OFFSET) ^ this.#framesChecksum ^ this.#stampsChecksum;
    view.setUint32(4, MAGIC, true);
    view.setUint16(8, FORMAT_VERSION, true);
    view.setUint16(10, this.flags, true);
    view.setUint32(12, this.sequence, true);
    view.setUint32(16, this.position, true);
    view.setUint32(20, this.payloadLength, true);
    view.setUint32(24, crc32c(bytes.subarray(framesEnd, extent), ofFrames >>> 0), true);
    view.setUint32(28, this.frameCount, true);
    writeU53(view, 32, this.firstLsn);
    writeU53(view, 40, facts.knownFlushedLsn);
    view.setUint32(48, facts.oldestSequence, true);
    view.setUint32(0, crc32c(bytes.subarray(4, SECTOR_BYTES), seed), true);
    return bytes.subarray(0, extent);
  }

  #checksumTo(end: number): void {
    if (end === this.#checksummed) return;
    this.#framesChecksum = crc32c(this.bytes.subarray(this.#checksummed, end), this.#framesChecksum);
    this.#checksummed = end;
  }

  /** Stamps the frames' sectors up to `end`, which are checksummed. */
  #stampTo(end: number): void {
    const words = this.words;
    const originals = this.#originals;
    const { sequence } = this;
    const secondWord = this.#secondWord;
    let slot = ((this.position + this.#stamped) / SECTOR_BYTES) * 2;
    let changes = this.#stampsChecksum;
    for (let at = this.#stamped / 4 + STAMP_WORD; at < end / 4; at += SECTOR_WORDS) {
      const first = words[at]!;
      const second = words[at + 1]!;
      originals[slot++] = first;
      originals[slot++] = second;
      words[at] = sequence;
      words[at + 1] = secondWord;
      changes =
        shiftedBy(PAST_SECTOR, changes) ^
        shiftedBy(PAST_TWO_WORDS, first ^ sequence) ^
        shiftedBy(PAST_WORD, second ^ secondWord);
    }
    this.#stampsChecksum = changes;
    this.#stamped = end;
  }

  /** Stamps a sector whose last bytes are not used. */
  #stampBare(at: number): void {
    this.words[at / 4 + STAMP_WORD] = this.sequence;
    this.words[at / 4 + STAMP_WORD + 1] = this.#secondWord;
  }

  #writeOriginals(framesEnd: number): void {
    let slot = ((this.position + FLUSH_PAYLOAD_OFFSET) / SECTOR_BYTES) * 2;
    const end = ((this.position + framesEnd) / SECTOR_BYTES) * 2;
    let at = HEADER_BYTES / 4;
    let room = HEADER_ORIGINALS * 2;
    for (let sector = framesEnd / 4; slot < end; sector += SECTOR_WORDS) {
      const next = Math.min(slot + room, end);
      this.words.set(this.#originals.subarray(slot, next), at);
      slot = next;
      at = sector;
      room = SECTOR_ORIGINALS * 2;
    }
  }
}

/** `segment` is the whole segment. Returns undefined if it has no valid header for this position and sequence. */
export function decodeFlushHeader(
  segment: Uint8Array,
  position: number,
  sequence: number,
  stamps: Stamps,
): FlushHeader | undefined {
  if (position + BLOCK_BYTES > segment.length) return undefined;
  const view = new DataView(segment.buffer, segment.byteOffset + position, SECTOR_BYTES);
  if (view.getUint32(4, true) !== MAGIC || view.getUint32(12, true) !== sequence) return undefined;
  const seed = stamps.seed(sequence, position);
  if (crc32c(segment.subarray(position + 4, position + SECTOR_BYTES), seed) !== view.getUint32(0, true))
    return undefined;
  const version = view.getUint16(8, true);
  if (version !== FORMAT_VERSION)
    throw new Error(`The WAL was written in format ${version}, this broker knows ${FORMAT_VERSION}`);
  const header: FlushHeader = {
    sequence,
    position: view.getUint32(16, true),
    flags: view.getUint16(10, true),
    payloadLength: view.getUint32(20, true),
    payloadChecksum: view.getUint32(24, true),
    frameCount: view.getUint32(28, true),
    firstLsn: readU53(view, 32),
    knownFlushedLsn: readU53(view, 40),
    oldestSequence: view.getUint32(48, true),
  };
  if (header.position !== position || position + flushExtent(header.payloadLength) > segment.length) return undefined;
  return header;
}

/** Verifies the checksum of everything after the header sector. */
export function flushPayloadHolds(segment: Uint8Array, header: FlushHeader, stamps: Stamps): boolean {
  const end = header.position + flushExtent(header.payloadLength);
  const seed = stamps.seed(header.sequence, header.position);
  return crc32c(segment.subarray(header.position + SECTOR_BYTES, end), seed) === header.payloadChecksum;
}

/** Replaces the stamps with their originals, and also stores those in `originals` ({@link FlushBuffer.open}). */
export function restoreOriginals(segment: Uint8Array, header: FlushHeader, originals: Uint32Array): void {
  const words = wordsOf(segment);
  const start = header.position / 4;
  const firstSector = header.position / SECTOR_BYTES;
  const dataSectors = Math.ceil(header.payloadLength / SECTOR_BYTES);
  for (let i = 0; i < dataSectors; i++) {
    const from = start + originalWord(i, dataSectors);
    const to = start + (i + 1) * SECTOR_WORDS + STAMP_WORD;
    words[to] = words[from]!;
    words[to + 1] = words[from + 1]!;
    const slot = (firstSector + 1 + i) * 2;
    originals[slot] = words[from]!;
    originals[slot + 1] = words[from + 1]!;
  }
}

/** Restores the originals in `bytes`, read from the sector-aligned `position`. Only frame sectors stay valid. */
export function restoreFromMemory(bytes: Uint8Array, position: number, originals: Uint32Array): void {
  const view = viewOf(bytes);
  for (let at = STAMP_OFFSET; at + 8 <= bytes.length; at += SECTOR_BYTES) {
    const slot = ((position + at - STAMP_OFFSET) / SECTOR_BYTES) * 2;
    view.setUint32(at, originals[slot]!, true);
    view.setUint32(at + 4, originals[slot + 1]!, true);
  }
}

/** The word offset, within the flush, of the original of frame sector `i`. */
function originalWord(i: number, dataSectors: number): number {
  if (i < HEADER_ORIGINALS) return HEADER_BYTES / 4 + 2 * i;
  const rest = i - HEADER_ORIGINALS;
  const sector = 1 + dataSectors + Math.floor(rest / SECTOR_ORIGINALS);
  return sector * SECTOR_WORDS + 2 * (rest % SECTOR_ORIGINALS);
}
