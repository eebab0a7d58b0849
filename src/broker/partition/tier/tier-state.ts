/**
 * A partition's replicated tiered storage state. Immutable: a change returns a new state, the same one for a no-op, or
 * undefined if it is rejected.
 *
 * Extents are contiguous, and the first contains the log start. Replicas have all records from `releasedOffset` on.
 *
 *     state   = version int8 (0) | released int64 | base of the first extent int64
 *               | count int32 × (extent, see extent-row.ts | added int64) | count int32 × dropped
 *     dropped = base int64 | term int32 | nonce 8 bytes | index int64
 *
 * A checkpoint may have thousands of rows, so their encoding is cached. That includes dropped extents, which the backup
 * may need for a week.
 */
import { assert } from '../../../std/assert.ts';
import { readInt32, readInt64, writeInt32, writeInt64 } from '../log/stored-batch.ts';
import { EXTENT_ROW_BYTES, readExtent, readNonce, writeExtent, writeNonce } from './extent-row.ts';
import type { DroppedExtent, TieredExtent } from './tiered-extent.ts';

const VERSION = 0;
const HEADER_BYTES = 1 + 8 + 8;
const EXTENT_BYTES = EXTENT_ROW_BYTES + 8;
const DROPPED_BYTES = 28;
const encodedDropped = new WeakMap<readonly DroppedExtent[], Buffer>();

/** A committed extent. */
export interface HeldExtent extends TieredExtent {
  /** The time of the command that added it, or -1. */
  readonly addedMs: number;
}

export interface LogRange {
  readonly startOffset: number;
  /** Exclusive. */
  readonly endOffset: number;
}

export class TierState {
  static readonly NONE = new TierState([], 0, [], Buffer.alloc(0));
  readonly extents: readonly HeldExtent[];
  readonly releasedOffset: number;
  /** In the order in which they were dropped. */
  readonly dropped: readonly DroppedExtent[];
  /** The cached encoding of a prefix of `extents`. */
  #rows: Buffer;

  private constructor(
    extents: readonly HeldExtent[],
    releasedOffset: number,
    dropped: readonly DroppedExtent[],
    rows: Buffer,
  ) {
    this.extents = extents;
    this.releasedOffset = releasedOffset;
    this.dropped = dropped;
    this.#rows = rows;
  }

  get isNone(): boolean {
    return this.extents.length === 0 && this.dropped.length === 0;
  }

  /** The offset after the last tiered record, if any. */
  get endOffset(): number | undefined {
    return this.extents.at(-1)?.next;
  }

  /** Position of the extent that holds `offset`; -1 if none does. */
  indexOf(offset: number): number {
    let low = 0;
    let high = this.extents.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.extents[middle]!.next <= offset) low = middle + 1;
      else high = middle;
    }
    return low < this.extents.length && this.extents[low]!.base <= offset ? low : -1;
  }

  extentAt(offset: number): HeldExtent | undefined {
    return this.extents[this.indexOf(offset)];
  }

  /**
   * The extent must continue the last one, or contain the log start if it is the first. An extent from an earlier term
   * is rejected, because a later leader may have deleted its object.
   */
  add(
    extent: TieredExtent,
    log: LogRange,
    entry: { readonly term: number; readonly timeMs: number },
  ): TierState | undefined {
    const { base, next, term } = extent;
    const fits =
      this.endOffset === undefined ? base <= log.startOffset && log.startOffset < next : base === this.endOffset;
    if (!fits || next <= base || next > log.endOffset || term !== entry.term) return undefined;
    const extents = [...this.extents, { ...extent, addedMs: entry.timeMs }];
    return new TierState(extents, this.releasedOffset, this.dropped, this.#rows);
  }

  /** Allows replicas to delete their local copies of tiered records below `to`. */
  release(to: number): TierState {
    const releasedOffset = Math.min(to, this.endOffset ?? 0);
    if (releasedOffset <= this.releasedOffset) return this;
    return new TierState(this.extents, releasedOffset, this.dropped, this.#rows);
  }

  moveLogStart(startOffset: number, index: number): TierState {
    let count = 0;
    while (count < this.extents.length && this.extents[count]!.next <= startOffset) count++;
    return this.#drop(count, index);
  }

  /** Drops all extents. Rejected while replicas may lack part of the log locally. */
  clear(log: LogRange, index: number): TierState | undefined {
    return log.startOffset < this.releasedOffset ? undefined : this.#drop(this.extents.length, index);
  }

  /** Forgets the extents dropped up to this index, after their objects were deleted. */
  forget(throughIndex: number): TierState {
    return this.#keepDropped(({ index }) => index > throughIndex);
  }

  /** Like {@link forget}, for individual dropped extents. */
  forgetThese(nonces: ReadonlySet<string>): TierState {
    return this.#keepDropped(({ nonce }) => !nonces.has(nonce));
  }

  #keepDropped(isKept: (extent: DroppedExtent) => boolean): TierState {
    const kept = this.dropped.filter(isKept);
    if (kept.length === this.dropped.length) return this;
    return new TierState(this.extents, this.releasedOffset, kept, this.#rows);
  }

  #drop(count: number, index: number): TierState {
    if (count === 0) return this;
    const extents = this.extents.slice(count);
    const dropped = this.extents.slice(0, count).map(({ base, term, nonce }) => ({ base, term, nonce, index }));
    const releasedOffset = extents.length === 0 ? 0 : this.releasedOffset;
    const rows = this.#rows.subarray(Math.min(this.#rows.length, count * EXTENT_BYTES));
    return new TierState(extents, releasedOffset, [...this.dropped, ...dropped], rows);
  }

  encode(): Uint8Array {
    const { extents, dropped, releasedOffset } = this;
    const rows = this.#allRows();
    const droppedRows = encodeDropped(dropped);
    const bytes = Buffer.alloc(HEADER_BYTES + 8 + rows.length + droppedRows.length);
    bytes[0] = VERSION;
    writeInt64(bytes, 1, releasedOffset);
    writeInt64(bytes, 9, extents[0]?.base ?? 0);
    writeInt32(bytes, HEADER_BYTES, extents.length);
    bytes.set(rows, HEADER_BYTES + 4);
    writeInt32(bytes, HEADER_BYTES + 4 + rows.length, dropped.length);
    bytes.set(droppedRows, HEADER_BYTES + 8 + rows.length);
    return bytes;
  }

  #allRows(): Buffer {
    const { extents } = this;
    if (this.#rows.length === extents.length * EXTENT_BYTES) return this.#rows;
    const rows = Buffer.alloc(extents.length * EXTENT_BYTES);
    rows.set(this.#rows);
    for (let at = this.#rows.length; at < rows.length; at += EXTENT_BYTES) {
      const extent = extents[at / EXTENT_BYTES]!;
      writeExtent(rows, at, extent);
      writeInt64(rows, at + EXTENT_ROW_BYTES, extent.addedMs);
    }
    this.#rows = rows;
    return rows;
  }

  static decode(encoded: Uint8Array): TierState {
    const bytes = Buffer.from(encoded.buffer, encoded.byteOffset, encoded.length);
    assert(bytes.length >= HEADER_BYTES + 8, 'The tier state is too short');
    assert(bytes[0] === VERSION, `The tier state has unknown version ${bytes[0]}`);
    const extents: HeldExtent[] = [];
    let base = readInt64(bytes, 9);
    let at = HEADER_BYTES + 4;
    for (let left = readInt32(bytes, HEADER_BYTES); left > 0; left--) {
      const extent = readExtent(bytes, at, base);
      extents.push({ ...extent, addedMs: readInt64(bytes, at + EXTENT_ROW_BYTES) });
      base = extent.next;
      at += EXTENT_BYTES;
    }
    const dropped: DroppedExtent[] = [];
    const count = readInt32(bytes, at);
    at += 4;
    assert(bytes.length === at + count * DROPPED_BYTES, 'The tier state has the wrong length');
    for (; at < bytes.length; at += DROPPED_BYTES) {
      dropped.push({
        base: readInt64(bytes, at),
        term: readInt32(bytes, at + 8),
        nonce: readNonce(bytes, at + 12),
        index: readInt64(bytes, at + 20),
      });
    }
    // Copy, because the caller may reuse its buffer.
    const rows = Buffer.from(bytes.subarray(HEADER_BYTES + 4, HEADER_BYTES + 4 + extents.length * EXTENT_BYTES));
    return new TierState(extents, readInt64(bytes, 1), dropped, rows);
  }
}

function encodeDropped(dropped: readonly DroppedExtent[]): Buffer {
  const known = encodedDropped.get(dropped);
  if (known !== undefined) return known;
  const bytes = Buffer.alloc(dropped.length * DROPPED_BYTES);
  for (const [i, { base, term, nonce, index }] of dropped.entries()) {
    const at = i * DROPPED_BYTES;
    writeInt64(bytes, at, base);
    writeInt32(bytes, at + 8, term);
    writeNonce(bytes, at + 12, nonce);
    writeInt64(bytes, at + 20, index);
  }
  encodedDropped.set(dropped, bytes);
  return bytes;
}
