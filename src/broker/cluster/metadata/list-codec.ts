/** Lists in stored metadata: a uvarint count, then the items. */
import type { ByteReader } from '../../../kafka-protocol/byte-reader.ts';
import type { ByteWriter } from '../../../kafka-protocol/byte-writer.ts';
import { assert } from '../../../std/assert.ts';

export function writeList<T>(writer: ByteWriter, items: readonly T[], write: (item: T) => void): void {
  writer.uvarint(items.length);
  for (const item of items) write(item);
}

export function readList<T>(reader: ByteReader, read: () => T): T[] {
  const count = reader.uvarint();
  assert(count <= reader.remaining, `List of ${count} items with ${reader.remaining} bytes left`);
  const items: T[] = [];
  for (let i = 0; i < count; i++) items.push(read());
  return items;
}
