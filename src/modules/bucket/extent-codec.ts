/**
 * What recovery points and lists have in common.
 *
 *     key   = length of the prefix shared with the previous key uvarint | the rest, as a compact string
 *     facts = height int8 | unless it is 0: rows uvarint | count uvarint | size of the records int64
 */
import type { ByteReader } from '../../kafka-protocol/byte-reader.ts';
import type { ByteWriter } from '../../kafka-protocol/byte-writer.ts';

export interface ListFacts {
  /** 1 if it lists extents, and 2 if it lists such lists. */
  readonly height: number;
  readonly rows: number;
  /** The number of extents that it stands for. */
  readonly count: number;
}

interface Described {
  readonly list?: ListFacts | undefined;
  readonly sizeBytes: number;
}

export function writeKey(writer: ByteWriter, key: string, previous: string): void {
  let shared = 0;
  while (shared < key.length && key[shared] === previous[shared]) shared++;
  writer.uvarint(shared);
  writer.compactString(key.slice(shared));
}

export function readKey(reader: ByteReader, previous: string): string {
  return previous.slice(0, reader.uvarint()) + reader.compactString();
}

export function writeFacts(writer: ByteWriter, { list, sizeBytes }: Described): void {
  writer.int8(list?.height ?? 0);
  if (list === undefined) return;
  writer.uvarint(list.rows);
  writer.uvarint(list.count);
  writer.int64(sizeBytes);
}

/** Undefined for a plain extent. */
export function readFacts(reader: ByteReader): Described | undefined {
  const height = reader.int8();
  if (height === 0) return undefined;
  return { list: { height, rows: reader.uvarint(), count: reader.uvarint() }, sizeBytes: reader.int64() };
}
