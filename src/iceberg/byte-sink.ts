/** A growable buffer for Avro values. */
import { type Long, toLong } from './exact-json.ts';

export class ByteSink {
  #buffer: Buffer;
  #length = 0;

  constructor(capacity = 4096) {
    this.#buffer = Buffer.allocUnsafe(capacity);
  }

  get length(): number {
    return this.#length;
  }

  /** A copy of what was written. */
  take(): Uint8Array {
    return new Uint8Array(this.#buffer.subarray(0, this.#length));
  }

  byte(value: number): void {
    this.#reserve(1);
    this.#buffer[this.#length++] = value;
  }

  /** A zigzag varint. */
  long(value: Long): void {
    this.#reserve(10);
    if (typeof value === 'number' && value >= -0x40000000 && value < 0x40000000) {
      let rest = ((value << 1) ^ (value >> 31)) >>> 0;
      for (; rest > 127; rest >>>= 7) this.#buffer[this.#length++] = (rest & 127) | 128;
      this.#buffer[this.#length++] = rest;
      return;
    }
    const big = BigInt(value);
    let rest = BigInt.asUintN(64, (big << 1n) ^ (big >> 63n));
    for (; rest > 127n; rest >>= 7n) this.#buffer[this.#length++] = Number(rest & 127n) | 128;
    this.#buffer[this.#length++] = Number(rest);
  }

  float(value: number): void {
    this.#reserve(4);
    this.#length = this.#buffer.writeFloatLE(value, this.#length);
  }

  double(value: number): void {
    this.#reserve(8);
    this.#length = this.#buffer.writeDoubleLE(value, this.#length);
  }

  raw(bytes: Uint8Array): void {
    this.#reserve(bytes.length);
    this.#buffer.set(bytes, this.#length);
    this.#length += bytes.length;
  }

  /** Length-prefixed. */
  bytes(bytes: Uint8Array): void {
    this.long(bytes.length);
    this.raw(bytes);
  }

  string(text: string): void {
    const length = Buffer.byteLength(text);
    this.long(length);
    this.#reserve(length);
    this.#length += this.#buffer.write(text, this.#length);
  }

  #reserve(count: number): void {
    if (this.#length + count <= this.#buffer.length) return;
    const larger = Buffer.allocUnsafe(Math.max(2 * this.#buffer.length, this.#length + count));
    this.#buffer.copy(larger, 0, 0, this.#length);
    this.#buffer = larger;
  }
}

/** Reads what {@link ByteSink} writes. Throws a RangeError past the end. */
export class ByteSource {
  readonly #buffer: Buffer;
  #position = 0;

  constructor(bytes: Uint8Array) {
    this.#buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  }

  get isAtEnd(): boolean {
    return this.#position === this.#buffer.length;
  }

  byte(): number {
    return this.raw(1)[0]!;
  }

  long(): Long {
    let result = 0;
    for (let shift = 0; shift < 28; shift += 7) {
      const byte = this.byte();
      result |= (byte & 127) << shift;
      if (byte < 128) return (result >>> 1) ^ -(result & 1);
    }
    let big = BigInt(result);
    for (let shift = 28n; shift < 70n; shift += 7n) {
      const byte = this.byte();
      big |= BigInt(byte & 127) << shift;
      if (byte < 128) return toLong(BigInt.asIntN(64, (big >> 1n) ^ -(big & 1n)));
    }
    throw new RangeError('A number in an Avro file has more than 64 bits');
  }

  /** A long that must be a safe integer. */
  count(): number {
    const value = this.long();
    if (typeof value !== 'number') throw new RangeError(`An Avro file has the invalid count ${value}`);
    return value;
  }

  float(): number {
    return this.#view(4).readFloatLE(0);
  }

  double(): number {
    return this.#view(8).readDoubleLE(0);
  }

  /** A view, not a copy. */
  raw(length: number): Uint8Array {
    return this.#view(length);
  }

  bytes(): Uint8Array {
    return this.raw(this.count());
  }

  string(): string {
    return this.#view(this.count()).toString('utf8');
  }

  #view(length: number): Buffer {
    const end = this.#position + length;
    if (length < 0 || end > this.#buffer.length) throw new RangeError('An Avro file is truncated');
    const view = this.#buffer.subarray(this.#position, end);
    this.#position = end;
    return view;
  }
}
