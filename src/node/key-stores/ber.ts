/** Reads BER and DER, the encoding of certificates, keys and PKCS12. Some tools write indefinite lengths. */
import { KeyStoreError } from './key-store-error.ts';

export interface BerElement {
  readonly tag: number;
  readonly contents: Buffer;
  /** With tag and length. */
  readonly bytes: Buffer;
}

const CONSTRUCTED = 0x20;
const END_OF_CONTENTS_BYTES = 2;
const DEPTH_MAX = 32;

/** The first element of `bytes`. */
export function readBer(bytes: Buffer): BerElement {
  return elementAt(bytes, 0, 0);
}

export function childrenOf({ contents }: BerElement): BerElement[] {
  const children: BerElement[] = [];
  for (let at = 0; at < contents.length;) {
    const child = elementAt(contents, at, 0);
    children.push(child);
    at += child.bytes.length;
  }
  return children;
}

/** The contents of an OCTET STRING, primitive or constructed. */
export function octetsOf(element: BerElement): Buffer {
  if ((element.tag & CONSTRUCTED) === 0) return element.contents;
  return Buffer.concat(childrenOf(element).map(octetsOf));
}

/** In dotted form: `1.2.840.113549.1.7.1`. */
export function objectIdOf({ contents }: BerElement): string {
  const numbers: bigint[] = [];
  let value = 0n;
  for (const byte of contents) {
    value = (value << 7n) | BigInt(byte & 0x7f);
    if (byte >= 0x80) continue;
    numbers.push(value);
    value = 0n;
  }
  const first = numbers.shift() ?? 0n;
  const top = first < 80n ? first / 40n : 2n;
  return [top, first - top * 40n, ...numbers].join('.');
}

export function integerOf({ contents }: BerElement): number {
  return contents.length === 0 || contents.length > 6 ? Number.NaN : contents.readIntBE(0, contents.length);
}

function elementAt(bytes: Buffer, start: number, depth: number): BerElement {
  const tag = bytes[start];
  const lengthByte = bytes[start + 1];
  if (tag === undefined || lengthByte === undefined || (tag & 0x1f) === 0x1f || depth > DEPTH_MAX) throw broken();
  let at = start + 2;
  if (lengthByte === 0x80) {
    if ((tag & CONSTRUCTED) === 0) throw broken();
    const begin = at;
    while (bytes[at] !== 0 || bytes[at + 1] !== 0) at += elementAt(bytes, at, depth + 1).bytes.length;
    return { tag, contents: bytes.subarray(begin, at), bytes: bytes.subarray(start, at + END_OF_CONTENTS_BYTES) };
  }
  let length = lengthByte;
  if (lengthByte > 0x80) {
    const lengthBytes = lengthByte & 0x7f;
    if (lengthBytes > 4 || at + lengthBytes > bytes.length) throw broken();
    length = bytes.readUIntBE(at, lengthBytes);
    at += lengthBytes;
  }
  if (at + length > bytes.length) throw broken();
  return { tag, contents: bytes.subarray(at, at + length), bytes: bytes.subarray(start, at + length) };
}

function broken(): KeyStoreError {
  return new KeyStoreError('it is corrupt or truncated');
}
