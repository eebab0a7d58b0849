/**
 * Splits a byte stream into frames, each prefixed by an int32 size. A frame within one chunk is not copied.
 *
 * An invalid size is rejected before anything is buffered (a TLS hello looks like a size of 350 MB). Beyond {@link
 * RESERVE_BYTES_FIRST}, memory for an incomplete frame grows with the bytes received, not the size announced.
 */
import { ProtocolError } from './protocol-error.ts';

/** Kafka's default of `socket.request.max.bytes`. */
export const FRAME_BYTES_MAX_DEFAULT = 100 * 1024 * 1024;
/** Costs only address space until it is written. Most frames fit, and so are copied only once. */
const RESERVE_BYTES_FIRST = 1024 * 1024;
const SIZE_BYTES = 4;
/** A smaller remainder is cheaper to read together with the next frames. */
const SPACE_BYTES_MIN = 16 * 1024;
const NOTHING = Buffer.alloc(0);

export class FrameParser {
  /** A change applies from the next frame. */
  frameBytesMax: number;
  /** Holds a size field that spans chunks. */
  readonly #sizeField = new Uint8Array(SIZE_BYTES);
  #sizeFieldLength = 0;
  /** Size of the frame that is being gathered; −1 between frames. */
  #frameSize = -1;
  #gathered: Buffer = NOTHING;
  #gatheredLength = 0;

  constructor(frameBytesMax = FRAME_BYTES_MAX_DEFAULT) {
    this.frameBytesMax = frameBytesMax;
  }

  /** Bytes of an unfinished frame that are held until the rest arrives. */
  get pendingBytes(): number {
    return this.#sizeFieldLength + this.#gatheredLength;
  }

  /** The buffer for the next bytes of a large frame. A chunk read directly into it is not copied. */
  get space(): Uint8Array | undefined {
    const isLarge = this.#gathered.length - this.#gatheredLength >= SPACE_BYTES_MIN;
    return isLarge ? this.#gathered.subarray(this.#gatheredLength) : undefined;
  }

  /**
   * Calls `emit` with each completed frame, without its size field. Throws {@link ProtocolError} on an invalid size,
   * after which the stream must be closed.
   */
  push(chunk: Uint8Array, emit: (frame: Uint8Array) => void): void {
    let at = 0;
    for (;;) {
      if (this.#frameSize === -1) {
        const next = this.#readSize(chunk, at);
        if (next === undefined) return;
        at = next;
      }
      const missing = this.#frameSize - this.#gatheredLength;
      if (chunk.length - at < missing) {
        this.#gather(chunk.subarray(at));
        return;
      }
      const part = chunk.subarray(at, at + missing);
      at += missing;
      const frame = this.#gatheredLength === 0 ? part : this.#gather(part);
      this.#frameSize = -1;
      this.#gathered = NOTHING;
      this.#gatheredLength = 0;
      emit(frame);
    }
  }

  /** Returns the position after the size field, or undefined if the chunk ends first. */
  #readSize(chunk: Uint8Array, at: number): number | undefined {
    while (this.#sizeFieldLength < SIZE_BYTES) {
      if (at === chunk.length) return undefined;
      this.#sizeField[this.#sizeFieldLength++] = chunk[at++]!;
    }
    this.#sizeFieldLength = 0;
    const [a, b, c, d] = this.#sizeField;
    const size = (a! << 24) | (b! << 16) | (c! << 8) | d!;
    if (size < 0 || size > this.frameBytesMax) {
      throw new ProtocolError(`Frame size ${size} is not between 0 and ${this.frameBytesMax} bytes`);
    }
    this.#frameSize = size;
    return at;
  }

  /** Appends `part` and returns everything gathered so far. */
  #gather(part: Uint8Array): Uint8Array {
    const length = this.#gatheredLength + part.length;
    if (length > this.#gathered.length) {
      const capacity = Math.min(this.#frameSize, Math.max(length, this.#gathered.length * 2, RESERVE_BYTES_FIRST));
      const larger = Buffer.allocUnsafe(capacity);
      larger.set(this.#gathered.subarray(0, this.#gatheredLength));
      this.#gathered = larger;
    }
    const { buffer, byteOffset } = this.#gathered;
    const isInPlace = part.buffer === buffer && part.byteOffset === byteOffset + this.#gatheredLength;
    if (!isInPlace) this.#gathered.set(part, this.#gatheredLength);
    this.#gatheredLength = length;
    return this.#gathered.subarray(0, length);
  }
}
