/**
 * A recovery point ("point") describes the whole cluster at one moment, in one object that refers to the data objects.
 * It is written last, so its data is complete. Every object that it refers to is either in the previous point or was
 * uploaded for this one.
 *
 *     point  = magic "FLVT" | version int16 | number int64 | cluster id | feature level int8 | started int64
 *              | length int32, metadata state | gaps | objects | rows | place of the schemas (version 2 only)
 *              | CRC-32C uint32 of all before it
 *     gap    = topic id uuid | partition int32 | complete until int64 | reason
 *     object = key | size int64
 *     row    = topic id uuid | partition int32 | index int64 | term int64 | log start int64 | log end int64
 *              | place of the state | extents | end of the last extent int64, if there is one
 *     place  = object uvarint | position uint32 | size uint32 | CRC-32C uint32
 *     extent = base int64 | place | level int8
 *
 * Arrays are prefixed with their length. Strings are the compact strings of Kafka's protocol.
 *
 * In version 3 an extent can stand for a list (`extent-list.ts`), and ends with its facts. Keys leave out what they share
 * with their predecessors (both in `extent-codec.ts`). Sizes and positions are uvarints, an object's size one for each of its
 * halves. The schemas are optional. In version 4 a row ends with its compaction (`row-compaction.ts`).
 * Versions 1 and 2 are only read.
 *
 * A row has the contents of a snapshot transfer to an empty follower (`partition/copy/catch-up-source.ts`): the batches and
 * the state. A restore must set the state's log start to {@link firstOffset}.
 */
import { ByteReader } from '../../kafka-protocol/byte-reader.ts';
import { ByteWriter } from '../../kafka-protocol/byte-writer.ts';
import { assert } from '../../std/assert.ts';
import { crc32c } from '../../std/crc32c.ts';
import { type ListFacts, readFacts, readKey, writeFacts, writeKey } from './extent-codec.ts';
import { type RowCompaction, readRowCompaction, writeRowCompaction } from './row-compaction.ts';

const MAGIC = 0x464c_5654;
const VERSION = 4;
const CHECKSUM_BYTES = 4;

/** A byte range of an object. */
export interface ObjectRange {
  /** Relative to the cluster's folder. */
  readonly key: string;
  readonly position: number;
  readonly sizeBytes: number;
  readonly checksum: number;
}

/** Consecutive whole record batches of one partition in Kafka's format, with offsets in [`base`, `next`). */
export interface Extent extends ObjectRange {
  readonly base: number;
  readonly next: number;
  /** How many times small extents were merged to produce this one. */
  readonly level: number;
  /** Set if the object is a list. `sizeBytes` is then that of all its records, and `checksum` that of its rows. */
  readonly list?: ListFacts | undefined;
  /** The size of the object. Set if the extent may be missing from {@link Point.objects}. */
  readonly objectBytes?: number | undefined;
}

/** One partition: its committed log up to a Raft index, and its state at that index. */
export interface PointRow {
  readonly topicId: string;
  readonly partition: number;
  readonly index: number;
  readonly term: number;
  readonly logStartOffset: number;
  /** Exclusive. */
  readonly logEndOffset: number;
  /** Encoded by `partition/copy/catch-up-codec.ts`. */
  readonly state: ObjectRange;
  /**
   * Ordered and contiguous. One that is not a list ends at the log end, and any after it were uploaded for a later
   * point. Empty for a coordinator, whose data is all in its state.
   */
  readonly extents: readonly Extent[];
  /** Undefined in a point of version 3 or lower. */
  readonly compaction?: RowCompaction | undefined;
}

/** A partition whose row may be out of date, because it was not captured or uploaded in time. */
export interface Gap {
  readonly topicId: string;
  readonly partition: number;
  /** The row has everything acknowledged before this time. */
  readonly completeUntilMs: number;
  readonly reason: string;
}

export interface Point {
  readonly number: number;
  readonly clusterId: string;
  readonly featureLevel: number;
  /** The point has everything acknowledged before this time, except for {@link gaps}. */
  readonly startedMs: number;
  /** See `metadata-state-codec.ts`. Captured after all rows, so a topic without rows was empty. */
  readonly metadata: Uint8Array;
  /** The schema registry's state, unless it is empty. `metadata` has only its next id. */
  readonly schemas?: ObjectRange | undefined;
  /** If there are none, no committed offset is beyond the end of its log. */
  readonly gaps: readonly Gap[];
  /** The size of every object that the point refers to, by key, except for those in lists. */
  readonly objects: ReadonlyMap<string, number>;
  readonly rows: readonly PointRow[];
}

/** Where the restored log begins. Earlier records are deleted or not uploaded yet. */
export function firstOffset({ extents, logStartOffset, logEndOffset }: PointRow): number {
  return Math.max(logStartOffset, extents[0]?.base ?? logEndOffset);
}

/** Whether the partition's oldest records are not uploaded yet. */
export function isIncomplete(row: PointRow): boolean {
  return firstOffset(row) > row.logStartOffset;
}

/** Every partition is complete from its log start to the same moment, so no transaction is split. */
export function isConsistent({ gaps, rows }: Pick<Point, 'gaps' | 'rows'>): boolean {
  return gaps.length === 0 && !rows.some(isIncomplete);
}

export function restoredExtents({ extents, logEndOffset }: PointRow): readonly Extent[] {
  return extents.filter(({ next }) => next <= logEndOffset);
}

export function sizeOfRecords({ extents }: PointRow): number {
  return extents.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
}

export function countOf({ list }: Extent): number {
  return list?.count ?? 1;
}

/** The {@link Point.objects} of these rows. */
export function objectsOf(rows: readonly PointRow[], known: ReadonlyMap<string, number>): Map<string, number> {
  const objects = new Map<string, number>();
  const add = ({ key, objectBytes = known.get(key) }: Pick<Extent, 'key' | 'objectBytes'>): void => {
    assert(objectBytes !== undefined, 'The size of every object in a recovery point is known');
    objects.set(key, objectBytes);
  };
  for (const { state, extents } of rows) {
    add(state);
    extents.forEach(add);
  }
  return objects;
}

/** The objects by which stored places refer to their keys. */
interface ObjectTable {
  readonly keys: readonly string[];
  readonly isCompact: boolean;
}

/** Checks only the magic number. */
export function isPoint(content: Uint8Array): boolean {
  return content.length > CHECKSUM_BYTES && new ByteReader(content).uint32() === MAGIC;
}

export function encodePoint(point: Point): Uint8Array {
  const writer = new ByteWriter(64 * 1024);
  writer.uint32(MAGIC);
  const version = point.rows.some(({ compaction }) => compaction) ? VERSION : 3;
  writer.int16(version);
  writer.int64(point.number);
  writer.compactString(point.clusterId);
  writer.int8(point.featureLevel);
  writer.int64(point.startedMs);
  writer.int32(point.metadata.length);
  writer.raw(point.metadata);
  writer.uvarint(point.gaps.length);
  for (const { topicId, partition, completeUntilMs, reason } of point.gaps) {
    writer.uuid(topicId);
    writer.int32(partition);
    writer.int64(completeUntilMs);
    writer.compactString(reason);
  }
  const keys = new Map<string, number>();
  writer.uvarint(point.objects.size);
  let previous = '';
  for (const [key, sizeBytes] of point.objects) {
    keys.set(key, keys.size);
    writeKey(writer, key, previous);
    writer.uvarint(Math.floor(sizeBytes / 2 ** 32));
    writer.uvarint(sizeBytes >>> 0);
    previous = key;
  }
  writer.uvarint(point.rows.length);
  for (const row of point.rows) {
    writeRow(writer, row, keys);
    if (version >= 4) writeRowCompaction(writer, row.compaction);
  }
  if (point.schemas !== undefined) writePlace(writer, point.schemas, keys);
  const body = Buffer.concat(writer.finish());
  const checksum = Buffer.alloc(CHECKSUM_BYTES);
  checksum.writeUInt32BE(crc32c(body));
  return Buffer.concat([body, checksum]);
}

/** Throws a user-facing error if the bytes are not a point, are corrupt, or have a newer version. */
export function decodePoint(bytes: Uint8Array): Point {
  const bodyBytes = bytes.length - CHECKSUM_BYTES;
  const reader = new ByteReader(bytes, 0, Math.max(0, bodyBytes));
  if (reader.remaining < 6 || reader.uint32() !== MAGIC) throw new Error('Not a recovery point');
  const version = reader.int16();
  if (version < 1 || version > VERSION) {
    throw new Error(
      `The recovery point has format version ${version} and needs a newer Flotilla. This one supports version ${VERSION}`,
    );
  }
  const checksum = new ByteReader(bytes, bodyBytes).uint32();
  if (crc32c(bytes.subarray(0, bodyBytes)) !== checksum) throw new Error('The recovery point is corrupt');
  const number = reader.int64();
  const clusterId = reader.compactString();
  const featureLevel = reader.int8();
  const startedMs = reader.int64();
  const metadata = reader.view(reader.int32());
  const gaps = array(reader, () => ({
    topicId: reader.uuid(),
    partition: reader.int32(),
    completeUntilMs: reader.int64(),
    reason: reader.compactString(),
  }));
  const isCompact = version >= 3;
  let key = '';
  const objects = array(reader, (): [string, number] => {
    key = isCompact ? readKey(reader, key) : reader.compactString();
    return [key, isCompact ? reader.uvarint() * 2 ** 32 + reader.uvarint() : reader.int64()];
  });
  const table = { keys: objects.map(([each]) => each), isCompact };
  const rows = array(reader, () => ({
    ...readRow(reader, table),
    ...(version >= 4 && { compaction: readRowCompaction(reader) }),
  }));
  const schemas = version > 1 && reader.remaining > 0 && { schemas: readPlace(reader, table) };
  assert(reader.remaining === 0, 'The recovery point has trailing bytes');
  return { number, clusterId, featureLevel, startedMs, metadata, gaps, objects: new Map(objects), rows, ...schemas };
}

function writePlace(
  writer: ByteWriter,
  { key, position, sizeBytes, checksum }: ObjectRange,
  keys: ReadonlyMap<string, number>,
): void {
  const object = keys.get(key);
  assert(object !== undefined, `A row refers to ${key}, which its recovery point does not list`);
  writer.uvarint(object);
  writer.uvarint(position);
  writer.uvarint(sizeBytes);
  writer.uint32(checksum);
}

function writeRow(writer: ByteWriter, row: PointRow, keys: ReadonlyMap<string, number>): void {
  writer.uuid(row.topicId);
  writer.int32(row.partition);
  writer.int64(row.index);
  writer.int64(row.term);
  writer.int64(row.logStartOffset);
  writer.int64(row.logEndOffset);
  writePlace(writer, row.state, keys);
  const { extents } = row;
  writer.uvarint(extents.length);
  extents.forEach((extent, i) => {
    const end = extents[i + 1]?.base ?? extent.next;
    assert(extent.next === end && extent.base < end, `The extents of a row have a hole or overlap at ${extent.next}`);
    writer.int64(extent.base);
    writePlace(writer, extent.list ? { ...extent, sizeBytes: 0 } : extent, keys);
    writer.int8(extent.level);
    writeFacts(writer, extent);
  });
  if (extents.length === 0) return;
  assert(
    extents.some(({ next }) => next === row.logEndOffset),
    `No extent of a row ends at its log end ${row.logEndOffset}`,
  );
  writer.int64(extents.at(-1)!.next);
}

function readPlace(reader: ByteReader, { keys, isCompact }: ObjectTable): ObjectRange {
  const key = keys[reader.uvarint()];
  assert(key !== undefined, 'A row refers to an object that its recovery point does not list');
  const number = isCompact ? 'uvarint' : 'uint32';
  return { key, position: reader[number](), sizeBytes: reader[number](), checksum: reader.uint32() };
}

function readRow(reader: ByteReader, table: ObjectTable): PointRow {
  const topicId = reader.uuid();
  const partition = reader.int32();
  const index = reader.int64();
  const term = reader.int64();
  const logStartOffset = reader.int64();
  const logEndOffset = reader.int64();
  const state = readPlace(reader, table);
  const parts = array(reader, () => ({
    base: reader.int64(),
    ...readPlace(reader, table),
    level: reader.int8(),
    ...(table.isCompact && readFacts(reader)),
  }));
  const end = parts.length === 0 ? 0 : reader.int64();
  const extents = parts.map((part, i): Extent => ({ ...part, next: parts[i + 1]?.base ?? end }));
  return { topicId, partition, index, term, logStartOffset, logEndOffset, state, extents };
}

function array<T>(reader: ByteReader, read: () => T): T[] {
  const items: T[] = [];
  for (let left = reader.uvarint(); left > 0; left--) items.push(read());
  return items;
}
