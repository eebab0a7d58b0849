/**
 * A point of a backup: the whole cluster as it was at one moment, told in one object that names the others. It is written last,
 * so a point that exists is complete, and every point follows from the one before it: what it names was named by that one or
 * was uploaded for it.
 *
 *     point  = magic "FLVT" | version int16 (1) | number int64 | cluster id | feature level int8 | started int64
 *              | length int32, metadata state | gaps | objects | rows | CRC-32C uint32 of all before it
 *     gap    = topic id uuid | partition int32 | complete until int64 | reason
 *     object = key | size int64
 *     row    = topic id uuid | partition int32 | index int64 | term int64 | log start int64 | log end int64
 *              | place of the state | extents | end of the last extent int64, if there is one
 *     place  = object uvarint | position uint32 | size uint32 | CRC-32C uint32
 *     extent = base int64 | place | level int8
 *
 * Lists begin with their length, strings are compact ones of Kafka's protocol.
 *
 * A row is what a leader gives to a follower that has nothing (`partition/catch-up-source.ts`): the batches of the extents, and
 * the state, in which the log start has to be {@link firstOffset}.
 */
import { ByteReader } from '../../../kafka-protocol/byte-reader.ts';
import { ByteWriter } from '../../../kafka-protocol/byte-writer.ts';
import { assert } from '../../../std/assert.ts';
import { crc32c } from '../../../std/crc32c.ts';

const MAGIC = 0x464c_5654;
const VERSION = 1;
const CHECKSUM_BYTES = 4;

/** Bytes of an object. */
export interface Place {
  /** Below the folder of the cluster. */
  readonly key: string;
  readonly position: number;
  readonly sizeBytes: number;
  readonly checksum: number;
}

/** Whole record batches of one partition, back to back as Kafka stores them: offsets from `base` to below `next`. */
export interface Extent extends Place {
  readonly base: number;
  readonly next: number;
  /** How often small extents were joined to make this one. */
  readonly level: number;
}

/** One partition: its committed log up to an index, and the state of that index. */
export interface PointRow {
  readonly topicId: string;
  readonly partition: number;
  readonly index: number;
  readonly term: number;
  readonly logStartOffset: number;
  /** Exclusive. */
  readonly logEndOffset: number;
  /** As the leader gives it to a follower, see `partition/catch-up-codec.ts`. */
  readonly state: Place;
  /**
   * In order and without holes. One of them ends at the log end; what is behind it was uploaded for a later point. None: what a
   * coordinator keeps is all in its state.
   */
  readonly extents: readonly Extent[];
}

/** A partition whose row may lack what was acknowledged last, because there was no newer one in time. */
export interface Gap {
  readonly topicId: string;
  readonly partition: number;
  /** What was acknowledged before is there. */
  readonly completeUntilMs: number;
  readonly reason: string;
}

export interface Point {
  readonly number: number;
  /** Whose backup this is, and who goes on with it. */
  readonly clusterId: string;
  readonly featureLevel: number;
  /** Everything that was acknowledged before this time is in here, {@link gaps} excepted. */
  readonly startedMs: number;
  /** See `cluster/metadata-state-codec.ts`. Newer than all rows: a topic without rows was empty. */
  readonly metadata: Uint8Array;
  /** None: committed offsets of groups are never above the end of a log. */
  readonly gaps: readonly Gap[];
  /** All that the rows name, with their sizes. */
  readonly objects: ReadonlyMap<string, number>;
  readonly rows: readonly PointRow[];
}

/** Where the restored log begins: the records before are not uploaded yet, or were deleted since. */
export function firstOffset({ extents, logStartOffset, logEndOffset }: PointRow): number {
  return Math.max(logStartOffset, extents[0]?.base ?? logEndOffset);
}

/** Its first records are not uploaded yet. */
export function isIncomplete(row: PointRow): boolean {
  return firstOffset(row) > row.logStartOffset;
}

/** Every partition is there from its start up to the same moment, so each transaction is there whole or not at all. */
export function isConsistent({ gaps, rows }: Pick<Point, 'gaps' | 'rows'>): boolean {
  return gaps.length === 0 && !rows.some(isIncomplete);
}

/** What the restored log consists of. */
export function restoredExtents({ extents, logEndOffset }: PointRow): readonly Extent[] {
  return extents.filter(({ next }) => next <= logEndOffset);
}

export function sizeOfRecords({ extents }: PointRow): number {
  return extents.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
}

/** Whether that is what the content of an object says that it is. */
export function isPoint(content: Uint8Array): boolean {
  return content.length > CHECKSUM_BYTES && new ByteReader(content).uint32() === MAGIC;
}

export function encodePoint(point: Point): Uint8Array {
  const writer = new ByteWriter(64 * 1024);
  writer.uint32(MAGIC);
  writer.int16(VERSION);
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
  const positions = new Map<string, number>();
  writer.uvarint(point.objects.size);
  for (const [key, sizeBytes] of point.objects) {
    positions.set(key, positions.size);
    writer.compactString(key);
    writer.int64(sizeBytes);
  }
  writer.uvarint(point.rows.length);
  for (const row of point.rows) writeRow(writer, row, positions);
  const body = Buffer.concat(writer.finish());
  const checksum = Buffer.alloc(CHECKSUM_BYTES);
  checksum.writeUInt32BE(crc32c(body));
  return Buffer.concat([body, checksum]);
}

/** Throws an error with a sentence for people, if it is no point, damaged, or newer than this version. */
export function decodePoint(bytes: Uint8Array): Point {
  const bodyBytes = bytes.length - CHECKSUM_BYTES;
  const reader = new ByteReader(bytes, 0, Math.max(0, bodyBytes));
  if (reader.remaining < 6 || reader.uint32() !== MAGIC) throw new Error('This is no point of a backup');
  const version = reader.int16();
  if (version !== VERSION) {
    throw new Error(
      `This point has version ${version}, which a newer version of Flotilla wrote. Known here: ${VERSION}`,
    );
  }
  const checksum = new ByteReader(bytes, bodyBytes).uint32();
  if (crc32c(bytes.subarray(0, bodyBytes)) !== checksum) throw new Error('This point is damaged');
  const number = reader.int64();
  const clusterId = reader.compactString();
  const featureLevel = reader.int8();
  const startedMs = reader.int64();
  const metadata = reader.view(reader.int32());
  const gaps = list(reader, () => ({
    topicId: reader.uuid(),
    partition: reader.int32(),
    completeUntilMs: reader.int64(),
    reason: reader.compactString(),
  }));
  const objects = list(reader, (): [string, number] => [reader.compactString(), reader.int64()]);
  const keys = objects.map(([key]) => key);
  const rows = list(reader, () => readRow(reader, keys));
  assert(reader.remaining === 0, 'A point has bytes behind its end');
  return { number, clusterId, featureLevel, startedMs, metadata, gaps, objects: new Map(objects), rows };
}

function writeRow(writer: ByteWriter, row: PointRow, positions: ReadonlyMap<string, number>): void {
  const writePlace = ({ key, position, sizeBytes, checksum }: Place): void => {
    const object = positions.get(key);
    assert(object !== undefined, `A row names ${key}, which its point does not`);
    writer.uvarint(object);
    writer.uint32(position);
    writer.uint32(sizeBytes);
    writer.uint32(checksum);
  };
  writer.uuid(row.topicId);
  writer.int32(row.partition);
  writer.int64(row.index);
  writer.int64(row.term);
  writer.int64(row.logStartOffset);
  writer.int64(row.logEndOffset);
  writePlace(row.state);
  const { extents } = row;
  writer.uvarint(extents.length);
  extents.forEach((extent, i) => {
    const end = extents[i + 1]?.base ?? extent.next;
    assert(extent.next === end && extent.base < end, `The extents of a row have a hole or overlap at ${extent.next}`);
    writer.int64(extent.base);
    writePlace(extent);
    writer.int8(extent.level);
  });
  if (extents.length === 0) return;
  assert(
    extents.some(({ next }) => next === row.logEndOffset),
    `No extent of a row ends at its log end ${row.logEndOffset}`,
  );
  writer.int64(extents.at(-1)!.next);
}

function readRow(reader: ByteReader, keys: readonly string[]): PointRow {
  const readPlace = (): Place => {
    const key = keys[reader.uvarint()];
    assert(key !== undefined, 'A row names an object that its point does not have');
    return { key, position: reader.uint32(), sizeBytes: reader.uint32(), checksum: reader.uint32() };
  };
  const topicId = reader.uuid();
  const partition = reader.int32();
  const index = reader.int64();
  const term = reader.int64();
  const logStartOffset = reader.int64();
  const logEndOffset = reader.int64();
  const state = readPlace();
  const parts = list(reader, () => ({ base: reader.int64(), ...readPlace(), level: reader.int8() }));
  const end = parts.length === 0 ? 0 : reader.int64();
  const extents = parts.map((part, i): Extent => ({ ...part, next: parts[i + 1]?.base ?? end }));
  return { topicId, partition, index, term, logStartOffset, logEndOffset, state, extents };
}

function list<T>(reader: ByteReader, read: () => T): T[] {
  const items: T[] = [];
  for (let left = reader.uvarint(); left > 0; left--) items.push(read());
  return items;
}
