/**
 * Writes changes and replica tables as frames. Each payload byte is copied once, into its flush. Frame size is bounded,
 * which limits the size of reads and the reach of corruption.
 */
import { assert } from '../std/assert.ts';
import { crc32c } from '../std/crc32c.ts';
import { crc32cShifted } from '../std/crc32c-combine.ts';
import { fillSlots, type KeptPlace, payloadPlace, slotBytesFor } from '../std/kept-place.ts';
import { payloadBytes } from './entry-cache.ts';
import type { Flusher } from './flusher.ts';
import {
  ENTRIES_FLAG,
  ENTRIES_PREFIX_BYTES,
  ENTRY_HEADER_BYTES,
  entriesBodyBytes,
  FRAME_HEADER_BYTES,
  FRAME_KIND,
  type FrameKind,
} from './frame.ts';
import { writeU53 } from './layout.ts';
import type { ReplicaLog } from './replica-log.ts';
import type { Entry } from './replica-storage.ts';
import type { Segment } from './segment.ts';
import type { EncodedTable } from './table-row.ts';

/** Entries of one call are split into frames of about this size. */
const FRAME_BYTES_TARGET = 1024 * 1024;
/** Below this average payload size, reading the bytes again is cheaper than combining their checksums. */
const COMBINED_BYTES_MIN = 1024;
const NO_BYTES = new Uint8Array(0);

export class FrameWriter {
  /** The payload of all large entries so far. */
  largeBytes = 0;
  readonly #flusher: Flusher;
  readonly #frameBytesTarget: number;
  readonly #largeBytesMin: number;

  /** In a kept segment, an entry of at least `largeBytesMin` gets a frame with slots. */
  constructor(flusher: Flusher, segmentBytes: number, largeBytesMin: number) {
    this.#largeBytesMin = largeBytesMin;
    this.#flusher = flusher;
    this.#frameBytesTarget = Math.min(FRAME_BYTES_TARGET, segmentBytes / 4);
  }

  frame(kind: FrameKind, replicaId: number, index = 0, body: Uint8Array = NO_BYTES, count = 0): void {
    const at = this.#flusher.begin(body.length);
    this.#flusher.buffer.bytes.set(body, at);
    this.#flusher.end(kind, replicaId, index, count);
  }

  /** Appends new or moved entries, and records their locations in the replica's log. */
  entries(kind: FrameKind, replica: ReplicaLog, entries: readonly Entry[], commitHint: number): void {
    let start = 0;
    while (start < entries.length) {
      const { takesSlots } = this.#flusher.segment;
      let bytes = 0;
      let end = start;
      let hasSlots = false;
      for (; end < entries.length && !hasSlots; end++) {
        const size = payloadBytes(entries[end]!);
        const isLarge = size >= this.#largeBytesMin;
        const isFull = bytes + size + (end + 1 - start) * ENTRY_HEADER_BYTES > this.#frameBytesTarget;
        if (end > start && (isFull || (takesSlots && isLarge))) break;
        bytes += size;
        if (isLarge) this.largeBytes += size;
        hasSlots = takesSlots && isLarge;
      }
      this.#run(kind, replica, entries, start, end, bytes, hasSlots ? slotBytesFor(bytes) : 0, commitHint);
      start = end;
    }
    replica.commitHint = Math.max(replica.commitHint, commitHint);
  }

  /** Where the payload of an entry lies, if the frame at `position` has slots for it. */
  keptPlace({ keptId, slotsFrom }: Segment, position: number, payloadBytes: number): KeptPlace | undefined {
    if (keptId === undefined || position < slotsFrom || payloadBytes < this.#largeBytesMin) return undefined;
    return payloadPlace(keptId, position + FRAME_HEADER_BYTES + entriesBodyBytes(1, 0), payloadBytes);
  }

  /** Writes a segment's table. `moved` writes inside it, so a complete table proves that those entries are there. */
  table(segment: Segment, { storeDamage, rows }: EncodedTable, moved?: () => void): void {
    this.frame(FRAME_KIND.tableBegin, 0, 0, storeDamage, rows.length);
    for (const { replicaId, bytes } of rows) this.frame(FRAME_KIND.tableRow, replicaId, 0, bytes);
    moved?.();
    this.frame(FRAME_KIND.tableEnd, 0, 0, NO_BYTES, rows.length);
    this.#flusher.markTableComplete();
    segment.tableEndLsn = this.#flusher.appendedLsn;
    assert(this.#flusher.segment === segment, 'A table stays in its segment');
  }

  /** One frame of entries `start` … `end` − 1. */
  #run(
    kind: FrameKind,
    replica: ReplicaLog,
    entries: readonly Entry[],
    start: number,
    end: number,
    payloadLength: number,
    slotBytes: number,
    commitHint: number,
  ): void {
    const count = end - start;
    const at = this.#flusher.begin(entriesBodyBytes(count, payloadLength) + slotBytes);
    const { bytes, view, words, sequence } = this.#flusher.buffer;
    writeU53(view, at, commitHint);
    let headerAt = at + ENTRIES_PREFIX_BYTES;
    let payloadAt = headerAt + count * ENTRY_HEADER_BYTES;
    for (let i = start; i < end; i++) {
      const entry = entries[i]!;
      const payloadStart = payloadAt;
      for (const piece of entry.payload) {
        bytes.set(piece, payloadAt);
        payloadAt += piece.length;
      }
      writeU53(view, headerAt, entry.term);
      view.setUint32(headerAt + 8, payloadAt - payloadStart, true);
      view.setUint32(headerAt + 12, entry.checksum, true);
      view.setUint32(headerAt + 16, entry.kind, true);
      view.setUint32(headerAt + 20, 0, true);
      headerAt += ENTRY_HEADER_BYTES;
    }
    const payloadsAt = at + ENTRIES_PREFIX_BYTES + count * ENTRY_HEADER_BYTES;
    let bodyChecksum =
      payloadLength >= count * COMBINED_BYTES_MIN
        ? combinedChecksum(crc32c(bytes.subarray(at, payloadsAt)), entries, start, end)
        : undefined;
    if (slotBytes > 0) {
      const slots = bytes.subarray(payloadAt, payloadAt + slotBytes).fill(0);
      fillSlots(words, payloadPlace(0, payloadsAt, payloadLength), payloadLength);
      if (bodyChecksum !== undefined) bodyChecksum = crc32c(slots, bodyChecksum >>> 0);
    }
    const flags = slotBytes > 0 ? ENTRIES_FLAG.slots : 0;
    const position = this.#flusher.end(kind, replica.replicaId, entries[start]!.index, count, flags, bodyChecksum);
    const { segment } = this.#flusher;
    if (slotBytes > 0 && segment.takesSlots) segment.slotsFrom = Math.min(segment.slotsFrom, position);
    for (let i = start; i < end; i++) {
      const entry = entries[i]!;
      const size = payloadBytes(entry);
      if (kind === FRAME_KIND.entries) replica.append(entry.term, entry.kind, sequence, position, size);
      else replica.move(entry.index, sequence, position, size, entry.kind);
    }
  }
}

/** Extends `checksum` by the payloads of entries `start` … `end` − 1. Undefined if one has no known checksum. */
function combinedChecksum(checksum: number, entries: readonly Entry[], start: number, end: number): number | undefined {
  let combined = checksum;
  for (let i = start; i < end; i++) {
    const entry = entries[i]!;
    if (entry.payloadChecksum === undefined) return undefined;
    combined = crc32cShifted(combined, payloadBytes(entry)) ^ entry.payloadChecksum;
  }
  return combined;
}
