/**
 * The string bounds of a column chunk, truncated to 16 code points as in Iceberg. A truncated upper bound is
 * incremented. Strings are compared as UTF-8 bytes, which is code point order.
 */
const CODE_POINTS_MAX = 16;
/** A code point takes at most four bytes. */
const PREFIX_BYTES_MAX = 4 * CODE_POINTS_MAX;
const CODE_POINT_LAST = 0x10ffff;

export class TextBounds {
  #smallest: Uint8Array | undefined;
  #largest: Uint8Array | undefined;

  add(source: Uint8Array, start: number, end: number): void {
    const prefixEnd = Math.min(end, start + PREFIX_BYTES_MAX);
    if (this.#smallest === undefined || compare(source, start, prefixEnd, this.#smallest) < 0) {
      this.#smallest = copy(source, start, prefixEnd);
    }
    if (this.#largest === undefined || compare(source, start, prefixEnd, this.#largest) > 0) {
      this.#largest = copy(source, start, prefixEnd);
    }
  }

  get lower(): Uint8Array | undefined {
    if (this.#smallest === undefined) return undefined;
    return this.#smallest.slice(0, endOfCodePoints(this.#smallest));
  }

  /** Undefined if there are no strings, or the truncated bound cannot be incremented. */
  get upper(): Uint8Array | undefined {
    const largest = this.#largest;
    if (largest === undefined) return undefined;
    const end = endOfCodePoints(largest);
    if (end === largest.length && largest.length < PREFIX_BYTES_MAX) return largest;
    return nextText(largest.subarray(0, end));
  }
}

/** `Buffer.slice` would return a view, which keeps all of `source` in memory. */
function copy(source: Uint8Array, start: number, end: number): Uint8Array {
  return new Uint8Array(source.subarray(start, end));
}

function compare(source: Uint8Array, start: number, end: number, other: Uint8Array): number {
  const length = Math.min(end - start, other.length);
  for (let at = 0; at < length; at++) {
    const difference = source[start + at]! - other[at]!;
    if (difference !== 0) return difference;
  }
  return end - start - other.length;
}

function endOfCodePoints(bytes: Uint8Array): number {
  let count = 0;
  for (let at = 0; at < bytes.length; at++) {
    const isStart = (bytes[at]! & 0xc0) !== 0x80;
    if (isStart && ++count > CODE_POINTS_MAX) return at;
  }
  return bytes.length;
}

/** Increments a prefix, so that it sorts after every string that starts with it. */
function nextText(bytes: Uint8Array): Uint8Array | undefined {
  const codePoints = Array.from(Buffer.from(bytes).toString(), (character) => character.codePointAt(0)!);
  while (codePoints.length > 0) {
    const last = codePoints.pop()!;
    if (last === CODE_POINT_LAST) continue;
    // Skip the surrogates, which UTF-8 cannot encode.
    codePoints.push(last === 0xd7ff ? 0xe000 : last + 1);
    return new Uint8Array(Buffer.from(String.fromCodePoint(...codePoints)));
  }
  return undefined;
}
