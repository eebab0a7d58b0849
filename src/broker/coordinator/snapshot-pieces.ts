import { ByteWriter } from '../../kafka-protocol/byte-writer.ts';

export interface SnapshotFormat<Item> {
  readonly version: number;
  readonly isFlexible: boolean;
  readonly itemsPerPiece: number;
  /** A whole snapshot: the version in one byte, then the list. */
  encode(items: readonly Item[]): Uint8Array;
}

/** `format.encode(items)` in pieces. Encoding all at once can block a broker until it loses its leaderships. */
export function* snapshotPieces<Item>(items: readonly Item[], format: SnapshotFormat<Item>): Generator<Uint8Array> {
  const { version, isFlexible, itemsPerPiece } = format;
  const headerOf = (count: number): Uint8Array => {
    const writer = new ByteWriter(8);
    writer.int8(version);
    if (isFlexible) writer.uvarint(count + 1);
    else writer.int32(count);
    return Buffer.concat(writer.finish());
  };
  // No tagged fields.
  const trailer = new Uint8Array(isFlexible ? 1 : 0);
  yield headerOf(items.length);
  for (let at = 0; at < items.length; at += itemsPerPiece) {
    const some = items.slice(at, at + itemsPerPiece);
    const bytes = format.encode(some);
    yield bytes.subarray(headerOf(some.length).length, bytes.length - trailer.length);
  }
  yield trailer;
}
