/**
 * A segment is one use of a fixed-size file, with a unique sequence number. Its header is written and synced before its
 * first flush:
 *
 *     u32 checksum, u32 magic, u16 version, u16 kind, u32 sequence, 16 bytes store id,
 *     u32 size in blocks, u32 continues sequence, u32 continues position, u64 kept id
 *
 * `continues` is set only if a recovery started the segment. The continued segment may not have been synced from that
 * position onwards, so this one repeats that part. Only a kept segment (kept-segment.ts) has an id, and version 2.
 */

import { crc32c } from '../std/crc32c.ts';
import type { DiskFile } from '../std/disk.ts';
import { BLOCK_BYTES, SECTOR_BYTES } from '../std/disk.ts';
import { KeptSegmentFile } from './kept-segment.ts';
import { FORMAT_VERSION, readU53, viewOf, writeU53 } from './layout.ts';
import type { LiveBytes, ReplicaLog } from './replica-log.ts';

const MAGIC = 0x53574c46; // "FLWS"
const STORE_ID_AT = 16;
const KEPT_VERSION = 2;
const KEPT_ID_AT = 44;
export const STORE_ID_BYTES = 16;

export interface SegmentHeader {
  readonly storeId: Uint8Array;
  readonly sequence: number;
  readonly sizeBytes: number;
  /** Set in a segment that a recovery began, see above. */
  readonly continues: { readonly sequence: number; readonly position: number } | undefined;
  readonly keptId?: number;
}

export function encodeSegmentHeader(block: Uint8Array, header: SegmentHeader): void {
  const view = viewOf(block);
  block.fill(0, 0, BLOCK_BYTES);
  view.setUint32(4, MAGIC, true);
  view.setUint16(8, header.keptId === undefined ? FORMAT_VERSION : KEPT_VERSION, true);
  view.setUint16(10, header.continues === undefined ? 0 : 1, true);
  view.setUint32(12, header.sequence, true);
  block.set(header.storeId, STORE_ID_AT);
  view.setUint32(32, header.sizeBytes / BLOCK_BYTES, true);
  view.setUint32(36, header.continues?.sequence ?? 0, true);
  view.setUint32(40, header.continues?.position ?? 0, true);
  writeU53(view, KEPT_ID_AT, header.keptId ?? 0);
  view.setUint32(0, crc32c(block.subarray(4, SECTOR_BYTES)), true);
}

/** `blank` means that the first sector is all zeros. */
export function decodeSegmentHeader(block: Uint8Array): SegmentHeader | 'blank' | 'damaged' {
  const sector = block.subarray(0, SECTOR_BYTES);
  if (sector.length < SECTOR_BYTES) return 'damaged';
  if (sector.every((byte) => byte === 0)) return 'blank';
  const view = viewOf(sector);
  if (view.getUint32(4, true) !== MAGIC || crc32c(sector.subarray(4)) !== view.getUint32(0, true)) return 'damaged';
  const version = view.getUint16(8, true);
  if (version !== FORMAT_VERSION && version !== KEPT_VERSION)
    throw new Error(`The WAL was written in format ${version}, this broker knows ${KEPT_VERSION}`);
  return {
    storeId: sector.slice(STORE_ID_AT, STORE_ID_AT + STORE_ID_BYTES),
    sequence: view.getUint32(12, true),
    sizeBytes: view.getUint32(32, true) * BLOCK_BYTES,
    continues:
      view.getUint16(10, true) === 1
        ? { sequence: view.getUint32(36, true), position: view.getUint32(40, true) }
        : undefined,
    ...(version === KEPT_VERSION ? { keptId: readU53(view, KEPT_ID_AT) } : {}),
  };
}

export class Segment {
  readonly sequence: number;
  readonly sizeBytes: number;
  /** Resolves once the header is durable. The first flush waits for it. */
  readonly ready: Promise<DiskFile>;
  file: DiskFile | undefined;
  /** The bytes that stamps displaced, by sector (flush-block.ts), so that one frame can be read without its flush. */
  readonly originals: Uint32Array;
  /** Payload and overhead of the live entries in it. */
  liveBytes = 0;
  /** Index ranges of each replica that may have live entries here: a superset. */
  readonly ranges = new Map<ReplicaLog, { first: number; last: number }>();
  /** Reads in progress; the file is not reused before they end. */
  readers = 0;
  /** It contains corruption, so its file is set aside instead of being reused. */
  damaged = false;

  /** The LSN that completes this segment's table. Once it is flushed, recovery can start at this segment. */
  tableEndLsn = 0;
  /** From this position on, each large entry has a frame of its own, with slots. Only this process can know that. */
  slotsFrom = Number.POSITIVE_INFINITY;
  readonly #mayBeKept: boolean;

  constructor(sequence: number, sizeBytes: number, file: DiskFile | Promise<DiskFile>, mayBeKept = false) {
    this.#mayBeKept = mayBeKept;
    this.sequence = sequence;
    this.sizeBytes = sizeBytes;
    this.originals = new Uint32Array((sizeBytes / SECTOR_BYTES) * 2);
    if (!(file instanceof Promise)) this.file = file;
    this.ready = Promise.resolve(file).then((opened) => {
      this.file = opened;
      return opened;
    });
    // The flush that needs the segment reports the failure.
    this.ready.catch(() => undefined);
  }

  /** Undefined if it is not kept, and until its file is ready. */
  get keptId(): number | undefined {
    return this.file instanceof KeptSegmentFile ? this.file.keptId : undefined;
  }

  /** A follower that is behind fills whole segments before their files are ready, and needs the slots most. */
  get takesSlots(): boolean {
    return this.file === undefined ? this.#mayBeKept : this.keptId !== undefined;
  }
}

/** The segments in use, oldest first, and their live bytes. */
export class SegmentChain implements LiveBytes {
  readonly #segments = new Map<number, Segment>();

  get all(): Segment[] {
    return [...this.#segments.values()];
  }

  get count(): number {
    return this.#segments.size;
  }

  get oldest(): Segment | undefined {
    for (const segment of this.#segments.values()) return segment;
    return undefined;
  }

  /** The one that follows `segment`; undefined for the newest. */
  after(segment: Segment): Segment | undefined {
    let found = false;
    for (const candidate of this.#segments.values()) {
      if (found) return candidate;
      found = candidate === segment;
    }
    return undefined;
  }

  get liveBytes(): number {
    let sum = 0;
    for (const segment of this.#segments.values()) sum += segment.liveBytes;
    return sum;
  }

  get sizeBytes(): number {
    let sum = 0;
    for (const segment of this.#segments.values()) sum += segment.sizeBytes;
    return sum;
  }

  get(sequence: number): Segment | undefined {
    return this.#segments.get(sequence);
  }

  /** Segments join in ascending order of their sequence. */
  push(segment: Segment): void {
    this.#segments.set(segment.sequence, segment);
  }

  /** Its entries can no longer be read. */
  remove(segment: Segment): void {
    for (const [replica, range] of segment.ranges) {
      const last = Math.min(range.last, replica.lastIndex, replica.liveFrom - 1);
      for (let index = last; index >= Math.max(range.first, replica.firstIndex); index--) {
        if (replica.sequenceAt(index) !== segment.sequence) continue;
        replica.dropBefore(index + 1);
        break;
      }
    }
    segment.ranges.clear();
    this.#segments.delete(segment.sequence);
  }

  add(sequence: number, log: ReplicaLog, index: number, bytes: number): void {
    const segment = this.#segments.get(sequence)!;
    segment.liveBytes += bytes;
    const range = segment.ranges.get(log);
    if (range === undefined) segment.ranges.set(log, { first: index, last: index });
    else if (index > range.last) range.last = index;
    else if (index < range.first) range.first = index;
  }

  removeBytes(sequence: number, bytes: number): void {
    const segment = this.#segments.get(sequence);
    if (segment !== undefined) segment.liveBytes -= bytes;
  }

  /** On a quiet broker, a segment would otherwise keep a removed replica in memory for months. */
  forget(log: ReplicaLog): void {
    for (const segment of this.#segments.values()) segment.ranges.delete(log);
  }
}
