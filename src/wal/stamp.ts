/**
 * Stamps distinguish an unwritten sector from one that was written and then corrupted. Each sector of a flush ends with
 *
 *     u32 sequence of the segment, u16 check, u16 block in which the flush begins
 *
 * where `check` binds both numbers to the store. A corrupt stamp therefore looks neither fresh nor stale, and a fresh
 * one identifies its flush.
 */
import { crc32c } from '../std/crc32c.ts';
import { BLOCK_BYTES } from '../std/disk.ts';
import { SECTOR_WORDS, STAMP_WORD } from './layout.ts';

/** The state of a sector, relative to the flush at a given sequence and position. */
export const SECTOR_STATE = {
  /** Written by this very flush. */
  fresh: 0,
  /** Written by another flush of this segment. */
  other: 1,
  /** Still zero, or left from an earlier use of the file. */
  unwritten: 2,
  /** Anything else: the stamp itself is damaged. */
  damaged: 3,
} as const;
export type SectorState = (typeof SECTOR_STATE)[keyof typeof SECTOR_STATE];

export class Stamps {
  readonly #storeSeed: number;
  readonly #scratch = new Uint8Array(6);
  #lastSequence = -1;
  #lastBlock = -1;
  #lastSecondWord = 0;

  constructor(storeId: Uint8Array) {
    this.#storeSeed = crc32c(storeId);
  }

  /** Seeds a segment's checksums, so that bytes from another sequence or position never validate. */
  seed(sequence: number, position: number): number {
    return (this.#crc(sequence, 0xffff) ^ position) >>> 0;
  }

  /** The second word of the stamp; the first is the sequence. */
  secondWord(sequence: number, block: number): number {
    // Consecutive calls are usually for the same flush.
    if (sequence === this.#lastSequence && block === this.#lastBlock) return this.#lastSecondWord;
    const crc = this.#crc(sequence, block);
    this.#lastSequence = sequence;
    this.#lastBlock = block;
    this.#lastSecondWord = ((block << 16) | ((crc ^ (crc >>> 16)) & 0xffff)) >>> 0;
    return this.#lastSecondWord;
  }

  /** Stamps all sectors of `words` as the flush that begins in `block` would. */
  stampAll(words: Uint32Array, sequence: number, block: number): void {
    for (let at = STAMP_WORD; at < words.length; at += SECTOR_WORDS) {
      words[at] = sequence;
      words[at + 1] = this.secondWord(sequence, block);
    }
  }

  /** Classifies the sector at word `at`, relative to the flush at `position` of segment `sequence`. */
  classify(words: Uint32Array, at: number, sequence: number, position: number): SectorState {
    const first = words[at + STAMP_WORD]!;
    const second = words[at + STAMP_WORD + 1]!;
    if (first === 0 && second === 0) return isZero(words, at) ? SECTOR_STATE.unwritten : SECTOR_STATE.damaged;
    const block = second >>> 16;
    if (first === 0 || first > sequence || second !== this.secondWord(first, block)) return SECTOR_STATE.damaged;
    if (first < sequence) return SECTOR_STATE.unwritten;
    return block * BLOCK_BYTES === position ? SECTOR_STATE.fresh : SECTOR_STATE.other;
  }

  #crc(sequence: number, block: number): number {
    const scratch = this.#scratch;
    scratch[0] = sequence;
    scratch[1] = sequence >>> 8;
    scratch[2] = sequence >>> 16;
    scratch[3] = sequence >>> 24;
    scratch[4] = block;
    scratch[5] = block >>> 8;
    return crc32c(scratch, this.#storeSeed);
  }
}

function isZero(words: Uint32Array, at: number): boolean {
  for (let i = at; i < at + SECTOR_WORDS; i++) if (words[i] !== 0) return false;
  return true;
}
