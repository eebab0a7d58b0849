/** Scans a segment's bytes for valid flushes and classifies the invalid ones. Pure. */

import { BLOCK_BYTES, SECTOR_BYTES } from '../std/disk.ts';
import { decodeFlushHeader, type FlushHeader, flushExtent, flushPayloadHolds } from './flush-block.ts';
import { classifyUnfinished, type FlushEvidence, type FlushVerdict } from './flush-classification.ts';
import { SEGMENT_DATA_POSITION, wordsOf } from './layout.ts';
import { SECTOR_STATE, type Stamps } from './stamp.ts';

/** A scanned range of the segment. Extents are listed in order of position. */
export type WalkedExtent =
  | { readonly kind: 'flush'; readonly header: FlushHeader; readonly end: number }
  /** The header is valid, the payload is not, and a later write follows. */
  | { readonly kind: 'damagedFlush'; readonly header: FlushHeader; readonly end: number }
  /** Even the header is gone; `end` is where the next valid flush begins. */
  | { readonly kind: 'lost'; readonly position: number; readonly end: number };

/** The end of the extents, and the verdict on the bytes after it. */
export interface WalkedTail {
  readonly position: number;
  readonly verdict: FlushVerdict;
  /** End of the extent in question, for `torn` and `damage`. */
  readonly end: number;
  readonly header: FlushHeader | undefined;
  /** This segment has a later write with the same sequence. */
  readonly isFollowedHere: boolean;
}

export interface SegmentWalk {
  readonly extents: readonly WalkedExtent[];
  readonly tail: WalkedTail;
}

/** Scans up to `endPosition`. `followed`: a later segment was written, which proves that this one was synced. */
export function walkSegment(
  segment: Uint8Array,
  sequence: number,
  stamps: Stamps,
  options: { followed: boolean; endPosition?: number },
): SegmentWalk {
  const extents: WalkedExtent[] = [];
  const limit = options.endPosition ?? segment.length;
  let position = SEGMENT_DATA_POSITION;
  while (position < limit) {
    const header = decodeFlushHeader(segment, position, sequence, stamps);
    if (header !== undefined && flushPayloadHolds(segment, header, stamps)) {
      position += flushExtent(header.payloadLength);
      extents.push({ kind: 'flush', header, end: position });
      continue;
    }
    const end = header === undefined ? position + BLOCK_BYTES : position + flushExtent(header.payloadLength);
    const next = findFlush(segment, end, limit, sequence, stamps);
    if (next === undefined) {
      const tail = judgeTail(segment, position, header, sequence, stamps, limit, options.followed);
      if (header === undefined || !tail.isFollowedHere) return { extents, tail };
      // The later write has no valid header either, and is classified separately.
      extents.push({ kind: 'damagedFlush', header, end });
      position = end;
      continue;
    }
    if (header !== undefined) {
      extents.push({ kind: 'damagedFlush', header, end });
      if (next > end) extents.push({ kind: 'lost', position: end, end: next });
    } else extents.push({ kind: 'lost', position, end: next });
    position = next;
  }
  return { extents, tail: { position, verdict: 'nothing', end: position, header: undefined, isFollowedHere: false } };
}

/** True if any sector after the header block was written with this sequence. */
export function hasFreshSectors(segment: Uint8Array, sequence: number, stamps: Stamps): boolean {
  const words = wordsOf(segment);
  for (let at = SEGMENT_DATA_POSITION; at < segment.length; at += SECTOR_BYTES) {
    const state = stamps.classify(words, at / 4, sequence, SEGMENT_DATA_POSITION);
    if (state === SECTOR_STATE.fresh || state === SECTOR_STATE.other) return true;
  }
  return false;
}

function findFlush(
  segment: Uint8Array,
  from: number,
  limit: number,
  sequence: number,
  stamps: Stamps,
): number | undefined {
  for (let position = from; position < limit; position += BLOCK_BYTES) {
    if (decodeFlushHeader(segment, position, sequence, stamps) !== undefined) return position;
  }
  return undefined;
}

function judgeTail(
  segment: Uint8Array,
  position: number,
  header: FlushHeader | undefined,
  sequence: number,
  stamps: Stamps,
  limit: number,
  followedBySegment: boolean,
): WalkedTail {
  const words = wordsOf(segment);
  const stateAt = (at: number) => stamps.classify(words, at / 4, sequence, position);
  let end = header === undefined ? position + SECTOR_BYTES : position + flushExtent(header.payloadLength);
  let followed: FlushEvidence['followed'] = followedBySegment ? 'later' : 'no';
  // Look for sectors of this flush and of later ones, which exist only if this one was synced.
  for (let at = position + SECTOR_BYTES; at < limit; at += SECTOR_BYTES) {
    const state = stateAt(at);
    if (state === SECTOR_STATE.other) followed = 'here';
    else if (state === SECTOR_STATE.fresh) end = Math.max(end, at + SECTOR_BYTES);
  }
  let fresh = false;
  let unwritten = false;
  let damaged = false;
  for (let at = position + SECTOR_BYTES; at < end; at += SECTOR_BYTES) {
    const state = stateAt(at);
    if (state === SECTOR_STATE.fresh) fresh = true;
    else if (state === SECTOR_STATE.unwritten) unwritten = true;
    else if (state === SECTOR_STATE.damaged) damaged = true;
  }
  const headerState = stateAt(position);
  const headerEvidence: FlushEvidence['header'] =
    header !== undefined
      ? 'valid'
      : headerState === SECTOR_STATE.unwritten
        ? 'unwritten'
        : headerState === SECTOR_STATE.damaged
          ? 'damaged'
          : 'broken';
  const verdict = classifyUnfinished({ header: headerEvidence, fresh, unwritten, damaged, followed });
  return {
    position,
    verdict,
    end: verdict === 'nothing' ? position : end,
    header,
    isFollowedHere: followed === 'here',
  };
}
