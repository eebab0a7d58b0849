/**
 * A fixed-size map from key to last offset. Keys are stored as 128-bit hashes, salted with a secret so that a producer
 * cannot craft a collision.
 */
import { hash as digestOf } from 'node:crypto';
import { assert } from '../../../std/assert.ts';

const HASH_WORDS = 4;
/** A hash and an offset. */
const ENTRY_BYTES = HASH_WORDS * 4 + 8;
const FULL_SHARE = 0.9;

export class KeyTable {
  readonly #secretBytes: number;
  /** The secret, followed by the key being hashed. */
  #input: Buffer;
  readonly #digest = new Uint32Array(HASH_WORDS);
  readonly #digestBytes = new Uint8Array(this.#digest.buffer);
  readonly #capacity: number;
  readonly #hashes: Uint32Array;
  /** Offset + 1, or 0 for a free slot. */
  readonly #offsets: Float64Array;
  #count = 0;

  /** Allocates less than `bytes` if `keysMax` keys need less. */
  constructor(bytes: number, keysMax: number, secret: Uint8Array) {
    this.#secretBytes = secret.length;
    this.#input = Buffer.from(secret);
    this.#capacity = Math.max(16, Math.min(2 * keysMax, Math.floor(bytes / ENTRY_BYTES)));
    this.#hashes = new Uint32Array(this.#capacity * HASH_WORDS);
    this.#offsets = new Float64Array(this.#capacity);
  }

  /** Returns false if the key is new and the table is full. Offsets must ascend. */
  put(key: Uint8Array, offset: number): boolean {
    const hash = this.#hash(key);
    const at = this.#find(hash);
    if (this.#offsets[at] === 0) {
      if (this.#count >= this.#capacity * FULL_SHARE) return false;
      this.#count++;
      this.#hashes.set(hash, at * HASH_WORDS);
    }
    assert(offset >= this.#offsets[at]!, 'Keys must be put in offset order');
    this.#offsets[at] = offset + 1;
    return true;
  }

  /** Returns -1 for an unknown key. */
  lastOffset(key: Uint8Array): number {
    return this.#offsets[this.#find(this.#hash(key))]! - 1;
  }

  /** The slot that holds `hash`, or the free slot for it. */
  #find(hash: Uint32Array): number {
    const hashes = this.#hashes;
    for (let at = hash[0]! % this.#capacity; ; at = at + 1 === this.#capacity ? 0 : at + 1) {
      const word = at * HASH_WORDS;
      if (this.#offsets[at] === 0) return at;
      if (
        hashes[word] === hash[0] &&
        hashes[word + 1] === hash[1] &&
        hashes[word + 2] === hash[2] &&
        hashes[word + 3] === hash[3]
      ) {
        return at;
      }
    }
  }

  /** Valid until the next call. A one-shot string digest is six times faster than a Hash object and a Buffer. */
  #hash(key: Uint8Array): Uint32Array {
    const end = this.#secretBytes + key.length;
    if (end > this.#input.length) this.#input = Buffer.concat([this.#input], 2 * end);
    this.#input.set(key, this.#secretBytes);
    const digest = digestOf('sha256', this.#input.subarray(0, end), 'binary');
    for (let at = 0; at < this.#digestBytes.length; at++) this.#digestBytes[at] = digest.charCodeAt(at);
    return this.#digest;
  }
}
