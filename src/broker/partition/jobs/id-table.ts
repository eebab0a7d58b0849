/**
 * A hash table of job ids without an object for each. The order of its rows is replicated state, and its index is not.
 *
 *     row = hash 12 bytes | offset float64 | runAtMs + 1 uint48, 0 for none | untilMs uint48
 */
import { ID_HASH_BYTES } from '../../../kafka-protocol/id-claims.ts';
import { assert } from '../../../std/assert.ts';

export const ID_ROW_BYTES = 32;
const AT = { offset: 12, runAtMs: 20, untilMs: 26 };
const TIME_BYTES = 6;
const TIME_MS_MAX = 2 ** 48 - 1;
const CHUNK_ROWS = 1024;
const CHUNK_BYTES = CHUNK_ROWS * ID_ROW_BYTES;
const SLOTS_MIN = 16;
const NO_SLOTS = new Int32Array(0);

export interface IdRow {
  /** The job that has the id. */
  readonly offset: number;
  readonly runAtMs: number | undefined;
  /** The end of the id's window, on the job clock. It is 0 without a window. */
  readonly untilMs: number;
}

export class IdTable {
  #size = 0;
  readonly #chunks: Buffer[] = [];
  /** Which chunks belong to a snapshot too, and must be copied before a change. */
  #isShared: boolean[] = [];
  /**
   * Linear probing, at most half full. A slot has a row's number plus one, or 0. The bits that the number does not need
   * come from the hash, so that a search seldom reads a wrong row.
   */
  #slots = NO_SLOTS;
  readonly #factors: readonly [number, number, number];

  /** Clients choose the hashes. They could fill one run of slots if they knew the `salt`. */
  constructor(salt: number, rows: Uint8Array = new Uint8Array(0)) {
    const factor = (step: number): number => Math.imul(salt ^ step, 0x9e37_79b1) | 1;
    this.#factors = [factor(0x243f_6a88), factor(0x1319_8a2e), factor(0x299f_31d0)];
    assert(rows.length % ID_ROW_BYTES === 0, 'The job ids end inside a row');
    for (let at = 0; at < rows.length; at += CHUNK_BYTES) this.#addChunk().set(rows.subarray(at, at + CHUNK_BYTES));
    this.#size = rows.length / ID_ROW_BYTES;
    this.#rebuildIndex();
  }

  get size(): number {
    return this.#size;
  }

  /** The rows in their order, as pieces that never change. */
  snapshot(): Uint8Array[] {
    this.#isShared = this.#chunks.map(() => true);
    return this.#chunks.map((chunk, at) => chunk.subarray(0, this.#size * ID_ROW_BYTES - at * CHUNK_BYTES));
  }

  /** The number of the hash's row, or -1. */
  find(hash: Uint8Array): number {
    return this.#size === 0 ? -1 : this.#rowIn(this.#slotOf(hash, 0));
  }

  offsetAt(row: number): number {
    return this.#chunkOf(row).readDoubleBE(positionOf(row) + AT.offset);
  }

  at(row: number): IdRow {
    const [chunk, at] = [this.#chunkOf(row), positionOf(row)];
    const runAtMs = chunk.readUIntBE(at + AT.runAtMs, TIME_BYTES) - 1;
    return {
      offset: this.offsetAt(row),
      runAtMs: runAtMs === -1 ? undefined : runAtMs,
      untilMs: chunk.readUIntBE(at + AT.untilMs, TIME_BYTES),
    };
  }

  set(hash: Uint8Array, { offset, runAtMs = -1, untilMs }: IdRow): void {
    if (2 * this.#size >= this.#slots.length) this.#rebuildIndex(this.#size + 1);
    const slot = this.#slotOf(hash, 0);
    if (this.#slots[slot] === 0) {
      if (this.#size % CHUNK_ROWS === 0) this.#addChunk();
      this.#slots[slot] = this.#tagOf(this.#mix(hash, 0)) | ++this.#size;
    }
    const row = this.#rowIn(slot);
    const [chunk, at] = [this.#ownChunkOf(row), positionOf(row)];
    chunk.set(hash, at);
    chunk.writeDoubleBE(offset, at + AT.offset);
    chunk.writeUIntBE(runAtMs + 1, at + AT.runAtMs, TIME_BYTES);
    chunk.writeUIntBE(Math.min(Math.max(untilMs, 0), TIME_MS_MAX), at + AT.untilMs, TIME_BYTES);
  }

  /** The last row takes its place. */
  remove(row: number): void {
    const last = --this.#size;
    this.#clearSlot(this.#slotOfRow(row));
    if (row !== last) {
      this.#slots[this.#slotOfRow(last)]! -= last - row;
      const from = positionOf(last);
      this.#ownChunkOf(row).set(this.#chunkOf(last).subarray(from, from + ID_ROW_BYTES), positionOf(row));
    }
    if (last % CHUNK_ROWS === 0) this.#chunks.pop();
    if (this.#slots.length > SLOTS_MIN && 16 * this.#size < this.#slots.length) this.#rebuildIndex();
  }

  #addChunk(): Buffer {
    this.#isShared[this.#chunks.length] = false;
    this.#chunks.push(Buffer.alloc(CHUNK_BYTES));
    return this.#chunks.at(-1)!;
  }

  #chunkOf(row: number): Buffer {
    return this.#chunks[Math.floor(row / CHUNK_ROWS)]!;
  }

  #ownChunkOf(row: number): Buffer {
    const at = Math.floor(row / CHUNK_ROWS);
    if (this.#isShared[at]) this.#chunks[at] = Buffer.from(this.#chunks[at]!);
    this.#isShared[at] = false;
    return this.#chunks[at]!;
  }

  #rebuildIndex(rows = this.#size): void {
    this.#slots = rows === 0 ? NO_SLOTS : new Int32Array(Math.max(SLOTS_MIN, 2 ** Math.ceil(Math.log2(2 * rows))));
    for (let row = 0; row < this.#size; row++) {
      const mixed = this.#mix(this.#chunkOf(row), positionOf(row));
      let slot = this.#homeOf(mixed);
      while (this.#slots[slot] !== 0) slot = this.#after(slot);
      this.#slots[slot] = this.#tagOf(mixed) | (row + 1);
    }
  }

  #mix(bytes: Uint8Array, at: number): number {
    const [a, b, c] = this.#factors;
    return Math.imul(a, wordAt(bytes, at)) + Math.imul(b, wordAt(bytes, at + 4)) + Math.imul(c, wordAt(bytes, at + 8));
  }

  #homeOf(mixed: number): number {
    return mixed >>> (Math.clz32(this.#slots.length) + 1);
  }

  #tagOf(mixed: number): number {
    return Math.imul(mixed, this.#slots.length);
  }

  /** It is -1 for an empty slot. */
  #rowIn(slot: number): number {
    return (this.#slots[slot]! & (this.#slots.length - 1)) - 1;
  }

  #after(slot: number): number {
    return (slot + 1) & (this.#slots.length - 1);
  }

  #slotOfRow(row: number): number {
    return this.#slotOf(this.#chunkOf(row), positionOf(row));
  }

  /** The slot that has this hash, or else the empty one where it belongs. */
  #slotOf(bytes: Uint8Array, at: number): number {
    const mixed = this.#mix(bytes, at);
    const tag = this.#tagOf(mixed);
    for (let slot = this.#homeOf(mixed); ; slot = this.#after(slot)) {
      const row = this.#rowIn(slot);
      if (row === -1) return slot;
      if (this.#slots[slot] === (tag | (row + 1)) && isSameHash(bytes, at, this.#chunkOf(row), positionOf(row)))
        return slot;
    }
  }

  /** Later entries of the run move back, so that no search ends early. */
  #clearSlot(cleared: number): void {
    const slots = this.#slots;
    const mask = slots.length - 1;
    let gap = cleared;
    for (let slot = this.#after(gap); slots[slot] !== 0; slot = this.#after(slot)) {
      const row = this.#rowIn(slot);
      const home = this.#homeOf(this.#mix(this.#chunkOf(row), positionOf(row)));
      if (((slot - home) & mask) < ((slot - gap) & mask)) continue;
      slots[gap] = slots[slot]!;
      gap = slot;
    }
    slots[gap] = 0;
  }
}

function positionOf(row: number): number {
  return (row % CHUNK_ROWS) * ID_ROW_BYTES;
}

function wordAt(bytes: Uint8Array, at: number): number {
  return (bytes[at]! << 24) | (bytes[at + 1]! << 16) | (bytes[at + 2]! << 8) | bytes[at + 3]!;
}

function isSameHash(some: Uint8Array, someAt: number, other: Uint8Array, otherAt: number): boolean {
  for (let at = 0; at < ID_HASH_BYTES; at++) if (some[someAt + at] !== other[otherAt + at]) return false;
  return true;
}
