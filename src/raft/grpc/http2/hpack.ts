/** HPACK (RFC 7541). Decodes every form. Encodes only literals, because a connection has two or three blocks. */
import { ERROR_CODE, Http2Error } from './http2-error.ts';
import { decodeHuffman } from './huffman.ts';

/** Lower-case names → values; of several with one name, the last. */
export type HeaderFields = ReadonlyMap<string, string>;

type Field = readonly [name: string, value: string];

/** The static table of appendix A, indexed from 1. */
const STATIC_FIELDS: readonly Field[] = [
  [':authority', ''],
  [':method', 'GET'],
  [':method', 'POST'],
  [':path', '/'],
  [':path', '/index.html'],
  [':scheme', 'http'],
  [':scheme', 'https'],
  ...['200', '204', '206', '304', '400', '404', '500'].map((status): Field => [':status', status]),
  ['accept-charset', ''],
  ['accept-encoding', 'gzip, deflate'],
  ...(
    'accept-language accept-ranges accept access-control-allow-origin age allow authorization cache-control content-disposition content-encoding content-language content-length ' +
    'content-location content-range content-type cookie date etag expect expires from host if-match if-modified-since if-none-match if-range if-unmodified-since last-modified link location ' +
    'max-forwards proxy-authenticate proxy-authorization range referer refresh retry-after server set-cookie strict-transport-security transfer-encoding user-agent vary via www-authenticate'
  )
    .split(' ')
    .map((name): Field => [name, '']),
];
/** The default, which we never change. */
const TABLE_BYTES_MAX = 4096;
/** The overhead of a field in the table. */
const FIELD_BYTES = 32;
/** Limits a decoded block, which references can make much larger than its encoding. */
const FIELDS_BYTES_MAX = 64 * 1024;

export class HpackDecoder {
  /** Fields of earlier blocks, newest first. */
  #table: Field[] = [];
  #tableBytes = 0;
  #tableBytesMax = TABLE_BYTES_MAX;

  /** Each block of a connection has to be decoded, in order. */
  decode(block: Uint8Array): HeaderFields {
    const reader = new BlockReader(block);
    const fields = new Map<string, string>();
    let bytes = 0;
    while (!reader.isAtEnd) {
      const field = this.#next(reader);
      if (field === undefined) continue;
      bytes += sizeOf(field);
      if (bytes > FIELDS_BYTES_MAX)
        throw new Http2Error('The peer sent too many header fields', ERROR_CODE.enhanceYourCalm);
      fields.set(field[0], field[1]);
    }
    return fields;
  }

  /** Undefined for a table size update. */
  #next(reader: BlockReader): Field | undefined {
    const byte = reader.peek();
    if (byte >= 0x80) return this.#field(reader.number(7));
    if (byte >= 0x40) {
      const field = this.#literal(reader, 6);
      this.#table.unshift(field);
      this.#tableBytes += sizeOf(field);
      this.#evict();
      return field;
    }
    if (byte >= 0x20) {
      this.#tableBytesMax = reader.number(5);
      if (this.#tableBytesMax > TABLE_BYTES_MAX) throw malformed();
      this.#evict();
      return undefined;
    }
    return this.#literal(reader, 4);
  }

  #literal(reader: BlockReader, prefixBits: number): Field {
    const number = reader.number(prefixBits);
    const name = number === 0 ? reader.text() : this.#field(number)[0];
    return [name, reader.text()];
  }

  #field(number: number): Field {
    const field = STATIC_FIELDS[number - 1] ?? this.#table[number - 1 - STATIC_FIELDS.length];
    if (field === undefined) throw malformed();
    return field;
  }

  #evict(): void {
    while (this.#tableBytes > this.#tableBytesMax) this.#tableBytes -= sizeOf(this.#table.pop()!);
  }
}

/** Fields in order, each as name and value without compression. */
export function encodeHeaderFields(fields: readonly Field[]): Buffer {
  const bytes: number[] = [];
  for (const field of fields) {
    bytes.push(0);
    for (const text of field) {
      let rest = text.length;
      if (rest >= 0x7f) {
        bytes.push(0x7f);
        for (rest -= 0x7f; rest >= 0x80; rest >>>= 7) bytes.push((rest & 0x7f) | 0x80);
      }
      bytes.push(rest, ...Buffer.from(text, 'latin1'));
    }
  }
  return Buffer.from(bytes);
}

class BlockReader {
  readonly #block: Uint8Array;
  #at = 0;

  constructor(block: Uint8Array) {
    this.#block = block;
  }

  get isAtEnd(): boolean {
    return this.#at === this.#block.length;
  }

  peek(): number {
    const byte = this.#block[this.#at];
    if (byte === undefined) throw malformed();
    return byte;
  }

  /** Starts in the low `prefixBits` of a byte, and continues with seven bits per byte. */
  number(prefixBits: number): number {
    const prefixMax = 2 ** prefixBits - 1;
    let value = this.#byte() & prefixMax;
    if (value < prefixMax) return value;
    for (let scale = 1; ; scale *= 0x80) {
      const byte = this.#byte();
      value += (byte & 0x7f) * scale;
      if (value > FIELDS_BYTES_MAX || scale > FIELDS_BYTES_MAX) throw malformed();
      if (byte < 0x80) return value;
    }
  }

  text(): string {
    const isCompressed = this.peek() >= 0x80;
    const length = this.number(7);
    const end = this.#at + length;
    if (end > this.#block.length) throw malformed();
    const bytes = this.#block.subarray(this.#at, end);
    this.#at = end;
    return (isCompressed ? decodeHuffman(bytes) : Buffer.from(bytes)).toString('latin1');
  }

  #byte(): number {
    const byte = this.peek();
    this.#at++;
    return byte;
  }
}

function sizeOf([name, value]: Field): number {
  return name.length + value.length + FIELD_BYTES;
}

function malformed(): Http2Error {
  return new Http2Error('The peer sent header fields that are malformed', ERROR_CODE.compression);
}
