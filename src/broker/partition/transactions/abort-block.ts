/**
 * Old aborted transactions leave the partition's state in blocks, and a transaction marker carries each in a header.
 * The marker follows all records that its block describes, so whatever keeps or copies those records has the block too.
 *
 *     block = version int8 (0) | links | packed-transactions.ts
 *     links = count int32 × (first offset int64 | last offset int64 | marker offset int64 | height int8)
 */
import { ByteReader } from '../../../kafka-protocol/byte-reader.ts';
import { ByteWriter } from '../../../kafka-protocol/byte-writer.ts';
import type { RecordBatch } from '../../../kafka-protocol/record-batch.ts';
import type { RecordHeader } from '../../../kafka-protocol/record-cursor.ts';
import { readRecords } from '../../../kafka-protocol/records.ts';
import { assert } from '../../../std/assert.ts';
import { PackedTransactions } from './packed-transactions.ts';

const HEADER = 'flotilla.aborted';
const VERSION = 0;

export interface AbortBlock {
  /** Earlier blocks, oldest first. */
  readonly links: readonly BlockLink[];
  readonly transactions: PackedTransactions;
}

/** Where a block is. Its transactions, and those of the blocks that it links to, lie in [firstOffset, lastOffset]. */
export interface BlockLink {
  readonly firstOffset: number;
  readonly lastOffset: number;
  readonly markerOffset: number;
  /** 0 if the block has no links, and otherwise one more than theirs. */
  readonly height: number;
}

export function linkTo({ links, transactions }: AbortBlock, markerOffset: number): BlockLink {
  const firstOffset = Math.min(transactions.firstOffset, ...links.map((link) => link.firstOffset));
  return { firstOffset, lastOffset: transactions.lastOffset, markerOffset, height: (links[0]?.height ?? -1) + 1 };
}

export function blockHeader({ links, transactions }: AbortBlock): RecordHeader {
  const writer = new ByteWriter();
  writer.int8(VERSION);
  writeLinks(writer, links);
  transactions.encode(writer);
  return { key: HEADER, value: Buffer.concat(writer.finish()) };
}

/** Undefined unless the batch is a marker that carries a block. Clients cannot write markers. */
export function blockIn(batch: RecordBatch): AbortBlock | undefined {
  if (!batch.isControl) return undefined;
  const bytes = readRecords(batch)[0]?.headers.find(({ key }) => key === HEADER)?.value;
  if (!bytes) return undefined;
  const reader = new ByteReader(bytes);
  const version = reader.int8();
  assert(version === VERSION, `A block of aborted transactions has unknown version ${version}`);
  return { links: readLinks(reader), transactions: PackedTransactions.decode(reader) };
}

export function writeLinks(writer: ByteWriter, links: readonly BlockLink[]): void {
  writer.int32(links.length);
  for (const { firstOffset, lastOffset, markerOffset, height } of links) {
    writer.int64(firstOffset);
    writer.int64(lastOffset);
    writer.int64(markerOffset);
    writer.int8(height);
  }
}

export function readLinks(reader: ByteReader): BlockLink[] {
  return Array.from({ length: reader.int32() }, () => ({
    firstOffset: reader.int64(),
    lastOffset: reader.int64(),
    markerOffset: reader.int64(),
    height: reader.int8(),
  }));
}
