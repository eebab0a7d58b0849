/**
 * The location (segment sequence, frame position, payload bytes) of each entry of a replica. Sequence 0 is a hole.
 * Stored in typed-array chunks, so the cost of growth and garbage collection does not depend on the log's length.
 */
import { assert } from '../std/assert.ts';

const CHUNK_ENTRIES = 512;
const FIRST_CHUNK_ENTRIES = 8;
const FIELDS = 3;

export class LocationLog {
  #chunks: Uint32Array[] = [];
  /** Index of the first slot of the first chunk. */
  #origin = 1;
  #first = 1;
  #next = 1;

  /** First index held; {@link next} if there are none. */
  get first(): number {
    return this.#first;
  }

  /** The index after the last one held. */
  get next(): number {
    return this.#next;
  }

  /** Empties the log; the next index will be `next`. */
  reset(next: number): void {
    this.#chunks = [];
    this.#origin = next;
    this.#first = next;
    this.#next = next;
  }

  push(sequence: number, position: number, payloadBytes: number): void {
    const slot = this.#next - this.#origin;
    const chunkNumber = Math.floor(slot / CHUNK_ENTRIES);
    let chunk = this.#chunks[chunkNumber];
    const within = slot % CHUNK_ENTRIES;
    if (chunk === undefined || within * FIELDS === chunk.length) chunk = this.#grow(chunkNumber, chunk);
    const at = within * FIELDS;
    chunk[at] = sequence;
    chunk[at + 1] = position;
    chunk[at + 2] = payloadBytes;
    this.#next++;
  }

  sequenceAt(index: number): number {
    return this.#field(index, 0);
  }

  positionAt(index: number): number {
    return this.#field(index, 1);
  }

  payloadBytesAt(index: number): number {
    return this.#field(index, 2);
  }

  move(index: number, sequence: number, position: number, payloadBytes: number): void {
    assert(index >= this.#first && index < this.#next, 'Only an entry that is held can move');
    const slot = index - this.#origin;
    const chunk = this.#chunks[Math.floor(slot / CHUNK_ENTRIES)]!;
    const at = (slot % CHUNK_ENTRIES) * FIELDS;
    chunk[at] = sequence;
    chunk[at + 1] = position;
    chunk[at + 2] = payloadBytes;
  }

  truncate(index: number): void {
    assert(index >= this.#first && index <= this.#next, 'The truncation index must be inside the log');
    this.#next = index;
    this.#chunks.length = Math.ceil((index - this.#origin) / CHUNK_ENTRIES);
  }

  dropBefore(index: number): void {
    if (index <= this.#first) return;
    assert(index <= this.#next, 'Only entries that are held can be dropped');
    this.#first = index;
    const whole = Math.floor((index - this.#origin) / CHUNK_ENTRIES);
    if (whole === 0) return;
    this.#chunks.splice(0, whole);
    this.#origin += whole * CHUNK_ENTRIES;
  }

  #field(index: number, field: number): number {
    assert(index >= this.#first && index < this.#next, 'The index must be inside the log');
    const slot = index - this.#origin;
    return this.#chunks[Math.floor(slot / CHUNK_ENTRIES)]![(slot % CHUNK_ENTRIES) * FIELDS + field]!;
  }

  /** There are thousands of small logs, so the first chunk starts small and doubles up to the full size. */
  #grow(chunkNumber: number, chunk: Uint32Array | undefined): Uint32Array {
    let grown: Uint32Array;
    if (chunk === undefined)
      grown = new Uint32Array((chunkNumber === 0 ? FIRST_CHUNK_ENTRIES : CHUNK_ENTRIES) * FIELDS);
    else {
      grown = new Uint32Array(chunk.length * 2);
      grown.set(chunk);
    }
    this.#chunks[chunkNumber] = grown;
    return grown;
  }
}
