/**
 * Locates the fields of a JSON object without allocating for them. It accepts the same syntax as `JSON.parse`, but
 * leaves numbers unparsed so that 64-bit ids stay exact.
 */
import { isUtf8 } from 'node:buffer';
import { textOf } from './json-number.ts';

export const JsonKind = {
  null: 0,
  false: 1,
  true: 2,
  /** A number without fraction and exponent. */
  integer: 3,
  decimal: 4,
  string: 5,
  /** A string with escapes. */
  escapedString: 6,
  object: 7,
  array: 8,
  /** `NaN`, `Infinity` or `-Infinity`. They are not JSON, but Python writes them. */
  nonFinite: 9,
} as const;
export type JsonKind = (typeof JsonKind)[keyof typeof JsonKind];

/** The bytes are not JSON. Not an `Error`, whose stack trace would cost more than parsing a record. */
export class JsonFault {
  /** Stored as the reject's reason. */
  readonly message: string;

  constructor(message: string) {
    this.message = message;
  }
}

const DEPTH_MAX = 500;
const FIELDS_FIRST = 64;
/** A table has far fewer columns, but a name can be repeated, and each repeat costs memory. */
const FIELDS_MAX = 2 ** 18;

const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const COMMA = 0x2c;
const COLON = 0x3a;
const MINUS = 0x2d;
const POINT = 0x2e;
const OPEN_ARRAY = 0x5b;
const CLOSE_ARRAY = 0x5d;
const OPEN_OBJECT = 0x7b;
const CLOSE_OBJECT = 0x7d;
const CAPITAL_I = 0x49;
const END = -1;

const LITERALS = [
  { kind: JsonKind.null, text: Buffer.from('null') },
  { kind: JsonKind.true, text: Buffer.from('true') },
  { kind: JsonKind.false, text: Buffer.from('false') },
  { kind: JsonKind.nonFinite, text: Buffer.from('NaN') },
  { kind: JsonKind.nonFinite, text: Buffer.from('Infinity') },
];

export class JsonObjectScanner {
  /** The number of fields in the last object. The arrays are indexed by field, and their ranges exclude quotes. */
  count = 0;
  nameStarts = new Int32Array(FIELDS_FIRST);
  nameEnds = new Int32Array(FIELDS_FIRST);
  kinds = new Uint8Array(FIELDS_FIRST);
  starts = new Int32Array(FIELDS_FIRST);
  ends = new Int32Array(FIELDS_FIRST);
  #bytes: Uint8Array = new Uint8Array(0);
  #at = 0;
  /** The bitwise OR of all string bytes. Below 0x80, all are ASCII. */
  #seen = 0;

  /** Returns whether `bytes` from `start` on are an object. Throws {@link JsonFault} unless they are JSON. */
  scan(bytes: Uint8Array, start = 0): boolean {
    this.#bytes = bytes;
    this.#at = start;
    this.#seen = 0;
    this.count = 0;
    const first = this.#next();
    if (first === OPEN_OBJECT) {
      this.#at++;
      if (this.#next() === CLOSE_OBJECT) this.#at++;
      else this.#fields();
    } else this.#value(first, 0);
    if (this.#next() !== END) throw this.#fault();
    if (this.#seen >= 0x80 && !isUtf8(bytes.subarray(start))) throw new JsonFault('The value is not valid UTF-8');
    return first === OPEN_OBJECT;
  }

  /** The name of a field, unescaped. */
  nameOf(index: number): string {
    const text = textOf(this.#bytes, this.nameStarts[index]!, this.nameEnds[index]!);
    return text.includes('\\') ? (JSON.parse(`"${text}"`) as string) : text;
  }

  hasName(index: number, name: Uint8Array): boolean {
    const start = this.nameStarts[index]!;
    if (this.nameEnds[index]! - start !== name.length) return false;
    for (let at = 0; at < name.length; at++) if (this.#bytes[start + at] !== name[at]) return false;
    return true;
  }

  /** The value as written, with its quotes. */
  valueAt(index: number): Uint8Array {
    const quote = isString(this.kinds[index]!) ? 1 : 0;
    return this.#bytes.subarray(this.starts[index]! - quote, this.ends[index]! + quote);
  }

  /** `"name": value` as written. */
  memberAt(index: number): Uint8Array {
    return this.#bytes.subarray(
      this.nameStarts[index]! - 1,
      this.ends[index]! + (isString(this.kinds[index]!) ? 1 : 0),
    );
  }

  get bytes(): Uint8Array {
    return this.#bytes;
  }

  #fields(): void {
    for (;;) {
      const index = this.count++;
      if (index === FIELDS_MAX) throw new JsonFault(`The object has more than ${FIELDS_MAX} fields`);
      if (index === this.kinds.length) this.#grow();
      if (this.#next() !== QUOTE) throw this.#fault();
      this.nameStarts[index] = this.#at + 1;
      this.#string();
      this.nameEnds[index] = this.#at - 1;
      if (this.#next() !== COLON) throw this.#fault();
      this.#at++;
      const first = this.#next();
      const quote = first === QUOTE ? 1 : 0;
      this.starts[index] = this.#at + quote;
      this.kinds[index] = this.#value(first, 1);
      this.ends[index] = this.#at - quote;
      const separator = this.#next();
      this.#at++;
      if (separator === CLOSE_OBJECT) return;
      if (separator !== COMMA) throw this.#fault(this.#at - 1);
    }
  }

  /** Skips the value that starts with the byte `first`. */
  #value(first: number, depth: number): JsonKind {
    switch (first) {
      case QUOTE:
        return this.#string();
      case OPEN_OBJECT:
      case OPEN_ARRAY:
        return this.#container(first, depth);
      case 0x6e:
      case 0x74:
      case 0x66:
      case 0x4e:
      case CAPITAL_I:
        return this.#literal(first);
      default:
        return this.#number(first);
    }
  }

  #container(open: number, depth: number): JsonKind {
    if (depth > DEPTH_MAX) throw new JsonFault(`The value is nested more than ${DEPTH_MAX} deep`);
    const isObject = open === OPEN_OBJECT;
    const close = isObject ? CLOSE_OBJECT : CLOSE_ARRAY;
    const kind = isObject ? JsonKind.object : JsonKind.array;
    this.#at++;
    if (this.#next() === close) {
      this.#at++;
      return kind;
    }
    for (;;) {
      if (isObject) {
        if (this.#next() !== QUOTE) throw this.#fault();
        this.#string();
        if (this.#next() !== COLON) throw this.#fault();
        this.#at++;
      }
      this.#value(this.#next(), depth + 1);
      const separator = this.#next();
      this.#at++;
      if (separator === close) return kind;
      if (separator !== COMMA) throw this.#fault(this.#at - 1);
    }
  }

  #string(): JsonKind {
    const bytes = this.#bytes;
    const end = bytes.length;
    let at = this.#at + 1;
    let seen = 0;
    let kind: JsonKind = JsonKind.string;
    for (; at < end; at++) {
      const byte = bytes[at]!;
      if (byte === QUOTE) {
        this.#at = at + 1;
        this.#seen |= seen;
        return kind;
      }
      if (byte < 0x20) break;
      seen |= byte;
      if (byte !== BACKSLASH) continue;
      kind = JsonKind.escapedString;
      at = this.#escape(at + 1);
    }
    throw this.#fault(at);
  }

  /** Position of the last byte of the escape whose letter is at `at`. */
  #escape(at: number): number {
    switch (this.#bytes[at]) {
      case QUOTE:
      case BACKSLASH:
      case 0x2f: // /
      case 0x62: // b
      case 0x66: // f
      case 0x6e: // n
      case 0x72: // r
      case 0x74: // t
        return at;
      case 0x75: // u
        for (let digit = at + 1; digit <= at + 4; digit++)
          if (!isHexDigit(this.#bytes[digit])) throw this.#fault(digit);
        return at + 4;
      default:
        throw this.#fault(at);
    }
  }

  #literal(first: number): JsonKind {
    const literal = LITERALS.find(({ text }) => text[0] === first)!;
    for (const byte of literal.text) {
      if (this.#bytes[this.#at] !== byte) throw this.#fault();
      this.#at++;
    }
    return literal.kind;
  }

  #number(first: number): JsonKind {
    if (first === MINUS && this.#bytes[++this.#at] === CAPITAL_I) return this.#literal(CAPITAL_I);
    if (this.#bytes[this.#at] === 0x30) this.#at++;
    else this.#digits();
    let kind: JsonKind = JsonKind.integer;
    if (this.#bytes[this.#at] === POINT) {
      this.#at++;
      this.#digits();
      kind = JsonKind.decimal;
    }
    const exponent = this.#bytes[this.#at];
    if (exponent === 0x65 || exponent === 0x45) {
      const sign = this.#bytes[++this.#at];
      if (sign === MINUS || sign === 0x2b) this.#at++;
      this.#digits();
      kind = JsonKind.decimal;
    }
    return kind;
  }

  /** Requires at least one digit. */
  #digits(): void {
    const bytes = this.#bytes;
    const start = this.#at;
    let at = start;
    while (at < bytes.length && bytes[at]! >= 0x30 && bytes[at]! <= 0x39) at++;
    this.#at = at;
    if (at === start) throw this.#fault();
  }

  /** Skips white space, and returns the next byte without consuming it. */
  #next(): number {
    const bytes = this.#bytes;
    let at = this.#at;
    for (; at < bytes.length; at++) {
      const byte = bytes[at]!;
      if (byte > 0x20 || (byte !== 0x20 && byte !== 0x0a && byte !== 0x0d && byte !== 0x09)) {
        this.#at = at;
        return byte;
      }
    }
    this.#at = at;
    return END;
  }

  #grow(): void {
    const grown = (from: Int32Array<ArrayBuffer>) => {
      const larger = new Int32Array(from.length * 2);
      larger.set(from);
      return larger;
    };
    const kinds = new Uint8Array(this.kinds.length * 2);
    kinds.set(this.kinds);
    this.kinds = kinds;
    this.nameStarts = grown(this.nameStarts);
    this.nameEnds = grown(this.nameEnds);
    this.starts = grown(this.starts);
    this.ends = grown(this.ends);
  }

  #fault(at = this.#at): JsonFault {
    if (at >= this.#bytes.length) return new JsonFault('The value is not JSON: it ends early');
    return new JsonFault(`The value is not JSON from byte ${at + 1} on`);
  }
}

export function isString(kind: number): boolean {
  return kind === JsonKind.string || kind === JsonKind.escapedString;
}

function isHexDigit(byte: number | undefined): boolean {
  if (byte === undefined) return false;
  const letter = byte | 0x20;
  return (byte >= 0x30 && byte <= 0x39) || (letter >= 0x61 && letter <= 0x66);
}
