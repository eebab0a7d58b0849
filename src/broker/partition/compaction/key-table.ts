/**
 * The last offset of each key of a stretch of a log, in memory of a fixed size. Keys are known by a hash of 128 bits that begins with a secret, so that nobody can prepare two that are taken for one.
 */
import { hash as digestOf } from 'node:crypto';
import { assert } from '../../../std/assert.ts';

const HASH_WORDS = 4;
/** A hash and an offset. */
const ENTRY_BYTES = HASH_WORDS * 4 + 8;
const FULL_SHARE = 0.9;

export class KeyTable {
  readonly #secretBytes: number;
  /** The secret, and behind it the key that is being hashed. */
  #input: Buffer;
  readonly #digest = new Uint32Array(HASH_WORDS);
  readonly #digestBytes = new Uint8Array(this.#digest.buffer);
  readonly #capacity: number;
  readonly #hashes: Uint32Array;
  /** One more than the offset; 0: free. */
  readonly #offsets: Float64Array;
  #count = 0;

  /** Takes less than `bytes` if no more than `keysMax` keys can come. */
  constructor(bytes: number, keysMax: number, secret: Uint8Array) {
    this.#secretBytes = secret.length;
    this.#input = Buffer.from(secret);
    this.#capacity = Math.max(16, Math.min(2 * keysMax, Math.floor(bytes / ENTRY_BYTES)));
    this.#hashes = new Uint32Array(this.#capacity * HASH_WORDS);
    this.#offsets = new Float64Array(this.#capacity);
  }

  /** False: there is no room for a key that is not here yet. Offsets only grow. */
  put(key: Uint8Array, offset: number): boolean {
    const hash = this.#hash(key);
    const at = this.#find(hash);
    if (this.#offsets[at] === 0) {
      if (this.#count >= this.#capacity * FULL_SHARE) return false;
      this.#count++;
      this.#hashes.set(hash, at * HASH_WORDS);
    }
    assert(offset >= this.#offsets[at]!, 'Keys are put in the order of their offsets');
    this.#offsets[at] = offset + 1;
    return true;
  }

  /** -1: the key is not here. */
  lastOffset(key: Uint8Array): number {
    return this.#offsets[this.#find(this.#hash(key))]! - 1;
  }

  /** Where a hash is, or would be. */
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

  /** Valid until the next call. One call that gives a string costs a sixth of a hash object that gives a buffer. */
  #hash(key: Uint8Array): Uint32Array {
    const end = this.#secretBytes + key.length;
    if (end > this.#input.length) this.#input = Buffer.concat([this.#input], 2 * end);
    this.#input.set(key, this.#secretBytes);
    const digest = digestOf('sha256', this.#input.subarray(0, end), 'binary');
    for (let at = 0; at < this.#digestBytes.length; at++) this.#digestBytes[at] = digest.charCodeAt(at);
    return this.#digest;
  }
}
