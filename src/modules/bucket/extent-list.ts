/**
 * Format of a list: an immutable object that names consecutive extents of one partition, each an object of its own.
 *
 *     list = rows | notes | CRC-32C uint32 of all before it
 *     rows = magic "FLVL" | version int8 (1) | base int64 | count uvarint × row
 *     row  = key | size of the object uvarint | next int64 | size uvarint | CRC-32C uint32 | level int8 | facts
 *
 * See `extent-codec.ts` for `key` and `facts`. A reference to a list has the checksum of its rows, so a list that was
 * rebuilt from its objects can be proved right. Notes are for what cannot be rebuilt exactly. Only tiered storage has any.
 */
import { ByteReader } from '../../kafka-protocol/byte-reader.ts';
import { ByteWriter } from '../../kafka-protocol/byte-writer.ts';
import { assert } from '../../std/assert.ts';
import { crc32c } from '../../std/crc32c.ts';
import { readFacts, readKey, writeFacts, writeKey } from './extent-codec.ts';
import type { Extent } from './point.ts';

const MAGIC = 0x464c_564c;
const VERSION = 1;
const CHECKSUM_BYTES = 4;

export interface ListedExtent extends Extent {
  readonly objectBytes: number;
}

export interface EncodedList {
  readonly bytes: Uint8Array;
  readonly checksum: number;
}

export interface DecodedList {
  readonly extents: readonly ListedExtent[];
  readonly notes: Uint8Array;
}

export function encodeList(extents: readonly ListedExtent[], notes: readonly Uint8Array[] = []): EncodedList {
  const writer = new ByteWriter();
  writer.uint32(MAGIC);
  writer.int8(VERSION);
  writer.int64(extents[0]!.base);
  writer.uvarint(extents.length);
  for (const [at, extent] of extents.entries()) {
    const previous = extents[at - 1];
    assert(extent.base === (previous?.next ?? extent.base), 'The extents of a list have a hole or overlap');
    assert(extent.position === 0, 'A listed extent has an object of its own');
    writeKey(writer, extent.key, previous?.key ?? '');
    writer.uvarint(extent.objectBytes);
    writer.int64(extent.next);
    writer.uvarint(extent.list ? 0 : extent.sizeBytes);
    writer.uint32(extent.checksum);
    writer.int8(extent.level);
    writeFacts(writer, extent);
  }
  const rowsBytes = writer.sizeBytes;
  const bytes = Buffer.concat([...writer.finish(), ...notes, new Uint8Array(CHECKSUM_BYTES)]);
  bytes.writeUInt32BE(crc32c(bytes.subarray(0, -CHECKSUM_BYTES)), bytes.length - CHECKSUM_BYTES);
  return { bytes, checksum: crc32c(bytes.subarray(0, rowsBytes)) };
}

/** Undefined if the bytes are corrupt, or are not the list with this checksum. */
export function decodeList(bytes: Uint8Array, checksum: number): DecodedList | undefined {
  const end = bytes.length - CHECKSUM_BYTES;
  if (end < 5 || crc32c(bytes.subarray(0, end)) !== new ByteReader(bytes, end).uint32()) return undefined;
  const reader = new ByteReader(bytes, 0, end);
  if (reader.uint32() !== MAGIC || reader.int8() !== VERSION) return undefined;
  const extents: ListedExtent[] = [];
  const base = reader.int64();
  for (let left = reader.uvarint(); left > 0; left--) {
    const previous = extents.at(-1);
    extents.push({
      key: readKey(reader, previous?.key ?? ''),
      position: 0,
      objectBytes: reader.uvarint(),
      base: previous?.next ?? base,
      next: reader.int64(),
      sizeBytes: reader.uvarint(),
      checksum: reader.uint32(),
      level: reader.int8(),
      ...readFacts(reader),
    });
  }
  if (crc32c(bytes.subarray(0, reader.position)) !== checksum) return undefined;
  return { extents, notes: reader.view(reader.remaining) };
}
