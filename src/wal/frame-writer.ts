/**
 * Writes changes and replica tables as frames. Each payload byte is copied once, into its flush. Frame size is bounded,
 * which limits the size of reads and the reach of corruption.
 */
import { assert } from '../std/assert.ts';
import { crc32c } from '../std/crc32c.ts';
import { crc32cShifted } from '../std/crc32c-combine.ts';
import { payloadBytes } from './entry-cache.ts';
import type { Flusher } from './flusher.ts';
import { ENTRIES_PREFIX_BYTES, ENTRY_HEADER_BYTES, entriesBodyBytes, FRAME_KIND, type FrameKind } from './frame.ts';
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
  readonly #flusher: Flusher;
  readonly #frameBytesTarget: number;

  constructor(flusher: Flusher, segmentBytes: number) {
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
      let bytes = 0;
      let end = start;
      for (; end < entries.length; end++) {
        const size = payloadBytes(entries[end]!) + ENTRY_HEADER_BYTES;
        if (end > start && bytes + size > this.#frameBytesTarget) break;
        bytes += size;
      }
      this.#run(kind, replica, entries, start, end, bytes - (end - start) * ENTRY_HEADER_BYTES, commitHint);
      start = end;
    }
    replica.commitHint = Math.max(replica.commitHint, commitHint);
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
    commitHint: number,
  ): void {
    const count = end - start;
    const at = this.#flusher.begin(entriesBodyBytes(count, payloadLength));
    const { bytes, view, sequence } = this.#flusher.buffer;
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
    const bodyChecksum =
      payloadLength >= count * COMBINED_BYTES_MIN
        ? combinedChecksum(crc32c(bytes.subarray(at, payloadsAt)), entries, start, end)
        : undefined;
    const position = this.#flusher.end(kind, replica.replicaId, entries[start]!.index, count, 0, bodyChecksum);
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
