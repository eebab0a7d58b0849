/**
 * Definition and repetition levels in Parquet's hybrid of runs and packed groups:
 *
 *     run:    uvarint count × 2,      the level in one byte
 *     packed: uvarint groups × 2 + 1, eight levels a group, each in `width` bits, lowest bits first
 */
import { ParquetError } from './format.ts';

const GROUP = 8;
/** Keeps a packed run's header to one byte, which is reserved before the count is known. */
const GROUPS_MAX = 63;

export function levelWidth(max: number): number {
  return 32 - Math.clz32(max);
}

export class LevelEncoder {
  readonly #width: number;
  #bytes = new Uint8Array(16);
  #length = 0;
  /** The level and length of the current run. */
  #level = 0;
  #run = 0;
  /** The packed levels of the open group, and how many there are. The last byte takes what a level spills. */
  readonly #group = new Uint8Array(GROUP + 1);
  #grouped = 0;
  /** The position of the open packed run's header, or −1. */
  #header = -1;

  /** `max` is at most 255. */
  constructor(max: number) {
    this.#width = levelWidth(max);
  }

  add(level: number, count = 1): void {
    if (level !== this.#level) {
      this.#endRun();
      this.#level = level;
    }
    this.#run += count;
  }

  /** Returns the levels added since the last call, as a view that is valid until the next {@link add}. */
  finish(): Uint8Array {
    this.#endRun();
    // Readers ignore the last group's padding, because the page header has the count.
    if (this.#grouped > 0) this.#endGroup();
    const bytes = this.#bytes.subarray(0, this.#length);
    this.#length = 0;
    this.#header = -1;
    return bytes;
  }

  #endRun(): void {
    let run = this.#run;
    this.#run = 0;
    while (run > 0 && (this.#grouped > 0 || run < GROUP)) {
      const bit = this.#width * this.#grouped;
      const shifted = this.#level << (bit & 7);
      this.#group[bit >>> 3]! |= shifted;
      this.#group[(bit >>> 3) + 1]! |= shifted >>> 8;
      if (++this.#grouped === GROUP) this.#endGroup();
      run--;
    }
    if (run === 0) return;
    this.#header = -1;
    this.#reserve(7);
    let count = run * 2;
    for (; count >= 0x80; count = Math.floor(count / 0x80)) this.#bytes[this.#length++] = (count % 0x80) | 0x80;
    this.#bytes[this.#length++] = count;
    this.#bytes[this.#length++] = this.#level;
  }

  #endGroup(): void {
    this.#reserve(1 + this.#width);
    if (this.#header === -1) {
      this.#header = this.#length++;
      this.#bytes[this.#header] = 1;
    }
    for (let at = 0; at < this.#width; at++) {
      this.#bytes[this.#length++] = this.#group[at]!;
      this.#group[at] = 0;
    }
    const header = this.#bytes[this.#header]! + 2;
    this.#bytes[this.#header] = header;
    if (header >>> 1 === GROUPS_MAX) this.#header = -1;
    this.#grouped = 0;
  }

  #reserve(length: number): void {
    if (this.#length + length <= this.#bytes.length) return;
    const larger = new Uint8Array(this.#bytes.length * 2);
    larger.set(this.#bytes);
    this.#bytes = larger;
  }
}

/** Decodes `count` levels of at most `max`. Throws {@link ParquetError} on invalid input. */
export function decodeLevels(bytes: Uint8Array, max: number, count: number): Uint8Array {
  const width = levelWidth(max);
  const levels = new Uint8Array(count);
  let position = 0;
  const next = (): number => {
    const byte = bytes[position++];
    if (byte === undefined) throw new ParquetError('The levels of a page are truncated');
    return byte;
  };
  for (let filled = 0; filled < count;) {
    let header = 0;
    let factor = 1;
    let byte = next();
    for (; byte >= 0x80 && factor < 2 ** 35; byte = next(), factor *= 0x80) header += (byte & 0x7f) * factor;
    header += byte * factor;
    if (header % 2 === 0) {
      const end = Math.min(count, filled + header / 2);
      if (end === filled) throw new ParquetError('A run of levels is empty');
      levels.fill(next(), filled, end);
      filled = end;
      continue;
    }
    for (let groups = (header - 1) / 2; groups > 0 && filled < count; groups--) {
      for (let left = GROUP, bits = 0, held = 0; left > 0; left--, bits >>>= width, held -= width) {
        if (held < width) {
          bits |= next() << held;
          held += 8;
        }
        if (filled < count) levels[filled++] = bits & ((1 << width) - 1);
      }
    }
  }
  if (levels.some((level) => level > max)) throw new ParquetError('A level is too high');
  return levels;
}
