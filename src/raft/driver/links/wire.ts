/**
 * The primitives of peer messages. The writer produces pieces: it copies small payloads and keeps large ones as views.
 * The reader checks bounds and returns views. Numbers are unsigned LEB128 up to 2^53 − 1.
 */
import { violated } from '../../../std/assert.ts';
import { crc32c } from '../../../std/crc32c.ts';
import { crc32cShifted } from '../../../std/crc32c-combine.ts';
import type { MessagePieces } from '../../transport.ts';

/** A malformed peer message. None of it is used, and the link is closed. */
export class WireError extends Error {
  override name = 'WireError';
}

/** Payloads below this size are copied: a piece of its own costs more than the copy. */
const VIEW_BYTES_MIN = 1024;
const BLOCK_BYTES = 8192;
/** From this size on, combining a known checksum is cheaper than computing it again. */
const KNOWN_BYTES_MIN = 8192;
/** Below this size, reading bytes again is cheaper than combining their checksum. */
const READ_AGAIN_BYTES_MAX = 1024;
const textEncoder = new TextEncoder();
const textDecoder = new TextDecoder('utf-8', { fatal: true });

/** A range of pieces with a known checksum. */
interface KnownContent {
  readonly firstPiece: number;
  readonly endPiece: number;
  readonly length: number;
  readonly checksum: number;
}

export class WireWriter {
  #block: Uint8Array;
  #at = 0;
  /** The start of the block's bytes that are not yet a piece. */
  #from = 0;
  #pieces: Uint8Array[] = [];
  #piecesBytes = 0;
  readonly #known: KnownContent[] = [];

  constructor(firstBlockBytes = 512) {
    // Uses Node's pool: most messages are too small to be worth their own allocation.
    this.#block = Buffer.allocUnsafe(firstBlockBytes);
  }

  get sizeBytes(): number {
    return this.#piecesBytes + this.#at - this.#from;
  }

  byte(value: number): this {
    this.#reserve(1);
    this.#block[this.#at++] = value;
    return this;
  }

  flag(value: boolean): this {
    return this.byte(value ? 1 : 0);
  }

  /** A safe integer ≥ 0. */
  number(value: number): this {
    if (!(Number.isSafeInteger(value) && value >= 0)) violated(`Not an unsigned safe integer: ${value}`);
    this.#reserve(8);
    const block = this.#block;
    while (value >= 0x8000_0000) {
      block[this.#at++] = (value % 128) + 128;
      value = Math.floor(value / 128);
    }
    while (value >= 0x80) {
      block[this.#at++] = (value & 0x7f) | 0x80;
      value >>>= 7;
    }
    block[this.#at++] = value;
    return this;
  }

  uint32(value: number): this {
    this.#reserve(4);
    const block = this.#block;
    block[this.#at++] = value >>> 24;
    block[this.#at++] = value >>> 16;
    block[this.#at++] = value >>> 8;
    block[this.#at++] = value;
    return this;
  }

  text(value: string): this {
    return this.bytes([textEncoder.encode(value)]);
  }

  /** Writes the length and the content. Large pieces are shared, not copied. `checksum` is the content's CRC-32C. */
  bytes(content: readonly Uint8Array[], checksum?: number): this {
    let length = 0;
    for (const piece of content) length += piece.length;
    this.number(length);
    if (checksum === undefined || length < KNOWN_BYTES_MIN) {
      for (const piece of content) this.#raw(piece);
      return this;
    }
    this.#cut();
    const firstPiece = this.#pieces.length;
    this.#pieces.push(...content);
    this.#piecesBytes += length;
    this.#known.push({ firstPiece, endPiece: this.#pieces.length, length, checksum });
    return this;
  }

  /** The message. The writer cannot be used afterwards. */
  finish(): Uint8Array[] {
    this.#cut();
    return this.#pieces;
  }

  /** Like {@link finish}, but adds the checksum, without reading content whose checksum is known. */
  seal(): MessagePieces {
    const pieces = this.finish();
    let checksum = 0;
    let next = 0;
    const read = (end: number): void => {
      for (; next < end; next++) checksum = crc32c(pieces[next]!, checksum);
    };
    for (const known of this.#known) {
      read(known.firstPiece);
      checksum = (crc32cShifted(checksum, known.length) ^ known.checksum) >>> 0;
      next = known.endPiece;
    }
    read(pieces.length);
    return Object.assign(pieces, { checksum });
  }

  #raw(piece: Uint8Array): void {
    if (piece.length >= VIEW_BYTES_MIN) {
      this.#cut();
      this.#pieces.push(piece);
      this.#piecesBytes += piece.length;
      return;
    }
    this.#reserve(piece.length);
    this.#block.set(piece, this.#at);
    this.#at += piece.length;
  }

  #reserve(length: number): void {
    if (this.#at + length <= this.#block.length) return;
    this.#cut();
    this.#block = Buffer.allocUnsafe(Math.max(length, Math.min(2 * this.#block.length, BLOCK_BYTES)));
    this.#at = 0;
    this.#from = 0;
  }

  #cut(): void {
    if (this.#at === this.#from) return;
    this.#pieces.push(this.#block.subarray(this.#from, this.#at));
    this.#piecesBytes += this.#at - this.#from;
    this.#from = this.#at;
  }
}

export class WireReader {
  readonly #bytes: Uint8Array;
  #at = 0;
  #checksum = 0;
  #checksummed = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  get remainingBytes(): number {
    return this.#bytes.length - this.#at;
  }

  byte(): number {
    if (this.#at >= this.#bytes.length) throw new WireError('A message ends too early');
    return this.#bytes[this.#at++]!;
  }

  flag(): boolean {
    const value = this.byte();
    if (value > 1) throw new WireError(`Not a flag: ${value}`);
    return value === 1;
  }

  number(): number {
    let value = 0;
    let scale = 1;
    for (let length = 1; ; length++) {
      const byte = this.byte();
      value += (byte & 0x7f) * scale;
      if (byte < 0x80) break;
      if (length === 8) throw new WireError('A number is too long');
      scale *= 128;
    }
    if (!Number.isSafeInteger(value)) throw new WireError('A number is too large');
    return value;
  }

  /** Reads an item count. `bytesEach` is the minimum item size, so a false count cannot cause a large allocation. */
  count(bytesEach: number): number {
    const count = this.number();
    if (count * bytesEach > this.remainingBytes) throw new WireError(`A message is too short for ${count} items`);
    return count;
  }

  uint32(): number {
    return ((this.byte() << 24) | (this.byte() << 16) | (this.byte() << 8) | this.byte()) >>> 0;
  }

  /** A view of the message. */
  bytes(): Uint8Array {
    const length = this.count(1);
    const view = this.#bytes.subarray(this.#at, this.#at + length);
    this.#at += length;
    return view;
  }

  /** A view of all that follows. */
  rest(): Uint8Array {
    const view = this.#bytes.subarray(this.#at);
    this.#at = this.#bytes.length;
    return view;
  }

  text(): string {
    try {
      return textDecoder.decode(this.bytes());
    } catch (error) {
      throw new WireError('Text is not UTF-8', { cause: error });
    }
  }

  /** The last `length` bytes that were read have this CRC-32C. */
  checksumOfLast(length: number, checksum: number): void {
    if (length < READ_AGAIN_BYTES_MAX) return;
    const before = crc32c(this.#bytes.subarray(this.#checksummed, this.#at - length), this.#checksum);
    this.#checksum = (crc32cShifted(before, length) ^ checksum) >>> 0;
    this.#checksummed = this.#at;
  }

  /** Throws unless the message's CRC-32C is `expected`. Skips the bytes that {@link checksumOfLast} covered. */
  checkAll(expected: number): void {
    if (crc32c(this.#bytes.subarray(this.#checksummed), this.#checksum) === expected) return;
    throw new WireError('A message was corrupted in transit');
  }

  end(): void {
    if (this.remainingBytes > 0) throw new WireError(`${this.remainingBytes} bytes follow the end of a message`);
  }
}
