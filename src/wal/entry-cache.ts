/**
 * Caches the recent tail of every replica's log, under one budget per broker. Payloads are immutable, so it copies only
 * small ones that would pin a much larger buffer. Unflushed entries cannot be read elsewhere and are never evicted.
 *
 * The budget is for lagging followers. Other entries are evicted as soon as they are applied and replicated, because V8
 * frees a young buffer cheaply, but an old one only by marking the whole heap.
 */
import type { LogIndex, Term } from '../std/brands.ts';
import { ENTRY_KIND, type Entry } from './replica-storage.ts';

/** A piece this many times smaller than its buffer is copied, because a pinned buffer costs its whole length. */
const PIN_FACTOR = 64;
/** Copies share buffers of this size. */
const SLAB_BYTES = 64 * 1024;
/** The approximate overhead of an entry object. */
const ENTRY_BYTES = 250;
/** This many batches whose entries are gone are not worth a sweep. */
const STALE_BATCHES_MAX = 1024;

const EVICTED: Entry = { index: 0 as LogIndex, term: 0 as Term, kind: ENTRY_KIND.noop, payload: [], checksum: 0 };

/** Eviction clears it, because an array's outgrown memory keeps its elements alive until the whole heap is marked. */
interface Slot {
  entry: Entry;
  /** The LSN of the entry's frame. */
  readonly lsn: number;
}

interface Tail {
  /** Index of the first entry held. */
  first: number;
  /** The slots before `skip` are evicted. They are removed in bulk when that is cheap. */
  slots: Slot[];
  skip: number;
}

interface Batch {
  readonly tail: Tail;
  readonly lastIndex: number;
  readonly lsn: number;
}

export class EntryCache {
  /** May be changed at any time; {@link trim} applies it. */
  budgetBytes: number;
  #bytes = 0;
  readonly #tails = new Map<number, Tail>();
  /** Appends in order, oldest from `#oldest` on. */
  #batches: Batch[] = [];
  #oldest = 0;
  #sweepAt = STALE_BATCHES_MAX;
  /**
   * How many held pieces view each buffer: a buffer costs its whole length once. Weak, because the tables that a Map
   * has outgrown keep their keys alive until the whole heap is marked.
   */
  readonly #buffers = new WeakMap<ArrayBufferLike, { pieces: number }>();
  /** Where small payloads are copied to. */
  #slab = new Uint8Array(0);
  #slabUsed = 0;

  constructor(budgetBytes: number) {
    this.budgetBytes = budgetBytes;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** If the entries do not continue the replica's cached tail, they replace it. */
  append(replicaId: number, entries: readonly Entry[], lsn: number): void {
    const first = entries[0]!.index;
    let tail = this.#tails.get(replicaId);
    if (tail === undefined || tail.first + tail.slots.length - tail.skip !== first) {
      if (tail !== undefined) this.#dropFront(tail, tail.slots.length);
      tail = { first, slots: [], skip: 0 };
      this.#tails.set(replicaId, tail);
    }
    for (const entry of entries) {
      const kept = this.#unpinned(entry);
      tail.slots.push({ entry: kept, lsn });
      this.#account(kept);
    }
    this.#batches.push({ tail, lastIndex: entries[entries.length - 1]!.index, lsn });
  }

  /** Entries from `from` on, at least one, up to `to` and `maxBytes` of payload; undefined if `from` is not held. */
  read(replicaId: number, from: number, to: number, maxBytes: number): Entry[] | undefined {
    const tail = this.#tails.get(replicaId);
    if (tail === undefined || from < tail.first) return undefined;
    const start = tail.skip + from - tail.first;
    const result: Entry[] = [];
    let bytes = 0;
    for (let i = start; i < tail.slots.length && i <= start + to - from; i++) {
      const { entry } = tail.slots[i]!;
      bytes += payloadBytes(entry);
      if (bytes > maxBytes && result.length > 0) break;
      result.push(entry);
    }
    return result.length === 0 ? undefined : result;
  }

  /** The first entry held of a replica; undefined if none is. */
  firstIndex(replicaId: number): number | undefined {
    const tail = this.#tails.get(replicaId);
    return tail === undefined || tail.slots.length === tail.skip ? undefined : tail.first;
  }

  /** Forgets entries from `index` on. */
  truncate(replicaId: number, index: number): void {
    const tail = this.#tails.get(replicaId);
    if (tail === undefined) return;
    while (tail.slots.length > tail.skip && tail.first + tail.slots.length - tail.skip > index) {
      this.#release(tail.slots.pop()!);
    }
  }

  forget(replicaId: number): void {
    const tail = this.#tails.get(replicaId);
    if (tail === undefined) return;
    this.#dropFront(tail, tail.slots.length - tail.skip);
    this.#tails.delete(replicaId);
  }

  /** Evicts the flushed entries of a replica up to `index`. */
  evict(replicaId: number, index: number, flushedLsn: number): void {
    const tail = this.#tails.get(replicaId);
    if (tail !== undefined) this.#dropFront(tail, index + 1 - tail.first, flushedLsn);
  }

  /** Evicts the oldest flushed entries until the cache is within its budget. */
  trim(flushedLsn: number): void {
    while (this.#bytes > this.budgetBytes && this.#oldest < this.#batches.length) {
      const batch = this.#batches[this.#oldest]!;
      if (batch.lsn > flushedLsn) break;
      this.#oldest++;
      this.#dropFront(batch.tail, batch.lastIndex + 1 - batch.tail.first, flushedLsn);
    }
    if (this.#batches.length < this.#sweepAt) return;
    this.#batches = this.#batches.slice(this.#oldest).filter(mayHoldEntries);
    this.#oldest = 0;
    this.#sweepAt = 2 * this.#batches.length + STALE_BATCHES_MAX;
  }

  /** Stops at an unflushed entry: after a truncation, new entries reuse the indexes of flushed ones. */
  #dropFront(tail: Tail, count: number, flushedLsn = Number.POSITIVE_INFINITY): void {
    for (let i = 0; i < count; i++) {
      const slot = tail.slots[tail.skip];
      if (slot === undefined || slot.lsn > flushedLsn) break;
      tail.skip++;
      tail.first++;
      this.#release(slot);
    }
    if (tail.skip > 32 && tail.skip * 2 > tail.slots.length) {
      tail.slots = tail.slots.slice(tail.skip);
      tail.skip = 0;
    }
  }

  /** The entry, or a copy if its payload is a small part of a large buffer. */
  #unpinned(entry: Entry): Entry {
    let pins = false;
    for (const piece of entry.payload) if (piece.length * PIN_FACTOR < piece.buffer.byteLength) pins = true;
    if (!pins) return entry;
    const length = payloadBytes(entry);
    if (this.#slabUsed + length > this.#slab.length) {
      this.#slab = new Uint8Array(Math.max(SLAB_BYTES, length));
      this.#slabUsed = 0;
    }
    const start = this.#slabUsed;
    for (const piece of entry.payload) {
      this.#slab.set(piece, this.#slabUsed);
      this.#slabUsed += piece.length;
    }
    return { ...entry, payload: [this.#slab.subarray(start, this.#slabUsed)] };
  }

  #account(entry: Entry): void {
    this.#bytes += ENTRY_BYTES;
    for (const { buffer } of entry.payload) {
      let held = this.#buffers.get(buffer);
      if (held === undefined) {
        held = { pieces: 0 };
        this.#buffers.set(buffer, held);
      }
      if (held.pieces++ === 0) this.#bytes += buffer.byteLength;
    }
  }

  #release(slot: Slot): void {
    this.#bytes -= ENTRY_BYTES;
    for (const { buffer } of slot.entry.payload) {
      if (--this.#buffers.get(buffer)!.pieces === 0) this.#bytes -= buffer.byteLength;
    }
    slot.entry = EVICTED;
  }
}

function mayHoldEntries({ tail, lastIndex }: Batch): boolean {
  return lastIndex >= tail.first && tail.skip < tail.slots.length;
}

export function payloadBytes(entry: Entry): number {
  let bytes = 0;
  for (const piece of entry.payload) bytes += piece.length;
  return bytes;
}
