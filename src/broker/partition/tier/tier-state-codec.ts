/**
 * Format of a partition's tiered storage state. Version 5 is used only while the state has lists.
 *
 *     state   = version int8 (0 or 5) | released int64 | entries | count int32 × dropped
 *     entries = base of the first int64 | count int32 × (extent or list)
 *     extent  = version 5: 0 int32 | row, see extent-row.ts | added int64
 *     list    = count of extents int32 | next int64 | term int32 | nonce 8 bytes | size int64 | size of the list uint32
 *               | CRC-32C uint32 | max timestamp int64 | aged from int64 | added int64
 *     dropped = base int64 | term int32 | nonce 8 bytes | index int64
 *               | version 5: kind int8 (0 extent, 1 replaced list, 2 list with its extents) | kind 2: list
 */
import { ByteReader } from '../../../kafka-protocol/byte-reader.ts';
import { ByteWriter } from '../../../kafka-protocol/byte-writer.ts';
import { assert } from '../../../std/assert.ts';
import { EXTENT_ROW_BYTES, NONCE_BYTES, readExtent, readNonce, writeExtent } from './extent-row.ts';
import type { DroppedExtent, ExtentList, HeldEntry, Relisting } from './tiered-extent.ts';

const WITHOUT_LISTS = 0;
/** The numbers in between mark other sections of a checkpoint. */
const WITH_LISTS = 5;
const DROPPED = { extent: 0, replacedList: 1, wholeList: 2 } as const;

export interface TierFields {
  readonly extents: readonly HeldEntry[];
  readonly releasedOffset: number;
  readonly dropped: readonly DroppedExtent[];
}

export function encodeTierState({ extents, releasedOffset, dropped }: TierFields): Uint8Array {
  const hasLists = extents.some(({ isList }) => isList) || dropped.some(({ isList }) => isList);
  const writer = new ByteWriter();
  writer.int8(hasLists ? WITH_LISTS : WITHOUT_LISTS);
  writer.int64(releasedOffset);
  writeEntries(writer, extents, hasLists);
  writer.int32(dropped.length);
  for (const { base, term, nonce, index, isList, whole } of dropped) {
    writer.int64(base);
    writer.int32(term);
    writer.raw(Buffer.from(nonce, 'hex'));
    writer.int64(index);
    if (hasLists) writer.int8(whole ? DROPPED.wholeList : isList ? DROPPED.replacedList : DROPPED.extent);
    if (whole) writeList(writer, whole);
  }
  return Buffer.concat(writer.finish());
}

export function decodeTierState(bytes: Uint8Array): TierFields {
  const reader = new ByteReader(bytes);
  const version = reader.int8();
  assert(version === WITHOUT_LISTS || version === WITH_LISTS, `The tier state has unknown version ${version}`);
  const releasedOffset = reader.int64();
  const extents = readEntries(reader, version === WITH_LISTS);
  const dropped: DroppedExtent[] = [];
  for (let left = reader.int32(); left > 0; left--) {
    const object = { base: reader.int64(), term: reader.int32(), nonce: nextNonce(reader), index: reader.int64() };
    const kind = version === WITH_LISTS ? reader.int8() : DROPPED.extent;
    const whole = kind === DROPPED.wholeList && { whole: readList(reader, object.base, reader.int32()) };
    dropped.push(kind === DROPPED.extent ? object : { ...object, isList: true, ...whole });
  }
  assert(reader.remaining === 0, 'The tier state has the wrong length');
  return { extents, releasedOffset, dropped };
}

export function encodeRelisting({ replaced, entries }: Relisting): Uint8Array[] {
  const writer = new ByteWriter();
  writer.int32(replaced.length);
  writer.raw(Buffer.from(replaced.join(''), 'hex'));
  writeEntries(writer, entries, true);
  return writer.finish();
}

export function decodeRelisting(bytes: Uint8Array): Relisting {
  const reader = new ByteReader(bytes);
  const replaced = Array.from({ length: reader.int32() }, () => nextNonce(reader));
  const entries = readEntries(reader, true);
  assert(reader.remaining === 0, 'A relisted command has the wrong length');
  return { replaced, entries };
}

function writeEntries(writer: ByteWriter, entries: readonly HeldEntry[], hasLists: boolean): void {
  writer.int64(entries[0]?.base ?? 0);
  writer.int32(entries.length);
  for (const entry of entries) {
    if (entry.isList) {
      writeList(writer, entry);
      continue;
    }
    if (hasLists) writer.int32(0);
    const row = Buffer.allocUnsafe(EXTENT_ROW_BYTES);
    writeExtent(row, 0, entry);
    writer.raw(row);
    writer.int64(entry.addedMs);
  }
}

function readEntries(reader: ByteReader, hasLists: boolean): HeldEntry[] {
  const entries: HeldEntry[] = [];
  let base = reader.int64();
  for (let left = reader.int32(); left > 0; left--) {
    const count = hasLists ? reader.int32() : 0;
    const entry =
      count > 0
        ? readList(reader, base, count)
        : { ...readExtent(nextBytes(reader, EXTENT_ROW_BYTES), 0, base), addedMs: reader.int64() };
    entries.push(entry);
    base = entry.next;
  }
  return entries;
}

function writeList(writer: ByteWriter, list: ExtentList): void {
  writer.int32(list.count);
  writer.int64(list.next);
  writer.int32(list.term);
  writer.raw(Buffer.from(list.nonce, 'hex'));
  writer.int64(list.sizeBytes);
  writer.uint32(list.listBytes);
  writer.uint32(list.checksum);
  writer.int64(list.maxTimestampMs);
  writer.int64(list.agedFromMs);
  writer.int64(list.addedMs);
}

function readList(reader: ByteReader, base: number, count: number): ExtentList {
  return {
    isList: true,
    count,
    base,
    next: reader.int64(),
    term: reader.int32(),
    nonce: nextNonce(reader),
    sizeBytes: reader.int64(),
    listBytes: reader.uint32(),
    checksum: reader.uint32(),
    maxTimestampMs: reader.int64(),
    agedFromMs: reader.int64(),
    addedMs: reader.int64(),
  };
}

function nextNonce(reader: ByteReader): string {
  return readNonce(nextBytes(reader, NONCE_BYTES), 0);
}

function nextBytes(reader: ByteReader, length: number): Buffer {
  const { buffer, byteOffset } = reader.view(length);
  return Buffer.from(buffer, byteOffset, length);
}
