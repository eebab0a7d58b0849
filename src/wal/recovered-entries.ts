/**
 * Keeps the segment bytes that recovery read until they are applied, and decodes entries from them on demand. Recovery
 * thus creates no object per entry, and keeps only the blocks with needed entries, however small those are.
 */
import { BLOCK_BYTES } from '../std/disk.ts';
import { readTrustedHeader } from './frame.ts';
import { viewOf } from './layout.ts';
import { entriesAt } from './replay.ts';
import type { ReplicaLog } from './replica-log.ts';
import type { Entry } from './replica-storage.ts';

/** The kept blocks of a segment, packed together. */
interface KeptBlocks {
  readonly bytes: Uint8Array;
  readonly view: DataView;
  /** Per block: its offset in the segment minus its offset here, or −1 if dropped. Undefined if all are kept. */
  readonly shifts: Int32Array | undefined;
}

export class RecoveredEntries {
  readonly #segments = new Map<number, KeptBlocks>();

  /** Keeps a whole verified segment with its originals restored. The bytes must not change. */
  add(sequence: number, bytes: Uint8Array): void {
    this.#segments.set(sequence, { bytes, view: viewOf(bytes), shifts: undefined });
  }

  /** The same, but only the blocks for which `wanted` is not 0, which are copied. */
  addCopy(sequence: number, bytes: Uint8Array, wanted: Uint8Array): void {
    let keptBytes = 0;
    for (const isWanted of wanted) keptBytes += isWanted * BLOCK_BYTES;
    if (keptBytes === 0) return;
    const kept = new Uint8Array(Buffer.allocUnsafeSlow(keptBytes).buffer);
    const shifts = new Int32Array(wanted.length).fill(-1);
    let length = 0;
    for (let first = 0; first < wanted.length;) {
      let end = first;
      while (wanted[end] === 1) shifts[end++] = first * BLOCK_BYTES - length;
      if (end === first) {
        first++;
        continue;
      }
      const run = bytes.subarray(first * BLOCK_BYTES, end * BLOCK_BYTES);
      kept.set(run, length);
      length += run.length;
      first = end;
    }
    this.#segments.set(sequence, { bytes: kept, view: viewOf(kept), shifts });
  }

  /** Entries that were already returned stay valid. */
  clear(): void {
    this.#segments.clear();
  }

  /** At least one entry, up to `to` and `maxBytes` of payload; undefined if `from` is not held. All are flushed. */
  read(log: ReplicaLog, from: number, to: number, maxBytes: number): Entry[] | undefined {
    if (this.#segments.size === 0) return undefined;
    const result: Entry[] = [];
    let bytes = 0;
    let index = from;
    while (index <= to) {
      const sequence = log.sequenceAt(index);
      const segment = this.#segments.get(sequence);
      if (segment === undefined) break;
      const position = log.positionAt(index);
      const shift = segment.shifts === undefined ? 0 : segment.shifts[Math.floor(position / BLOCK_BYTES)]!;
      if (shift < 0) break;
      const at = position - shift;
      const header = readTrustedHeader(segment.view, at);
      const frame = entriesAt(segment.bytes, segment.view, header, at);
      // Other entries of this frame may have been truncated or moved.
      for (; index <= to && log.sequenceAt(index) === sequence && log.positionAt(index) === position; index++) {
        const entry = frame[index - header.index]!;
        bytes += entry.payload[0]!.length;
        if (bytes > maxBytes && result.length > 0) return result;
        result.push(entry);
      }
    }
    return result.length === 0 ? undefined : result;
  }
}
