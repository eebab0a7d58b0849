/**
 * A hole is the place of a batch in a `.log` file that was not written, because a kept WAL segment has the batch. Its
 * row in the segment's `.map` file is:
 *
 *     position uint32 | size uint32 | base offset int64 | leader epoch int32
 *     | kept id int64 | position there uint32 | slot position uint32 (0: filled) | CRC-32C uint32
 *
 * The CRC is seeded with the row's number, so that valid rows are always in order.
 */
import { crc32c } from '../../../std/crc32c.ts';
import type { KeptPlace } from '../../../std/kept-place.ts';
import { readInt32, readInt64, writeInt32, writeInt64 } from '../log/stored-batch.ts';

export const ROW_BYTES = 40;
const CRC_AT = 36;

export interface Hole {
  /** The number of its row. */
  readonly row: number;
  readonly position: number;
  readonly sizeBytes: number;
  readonly baseOffset: number;
  readonly leaderEpoch: number;
  readonly place: KeptPlace;
  /** The `.log` file has the batch now, durably. */
  readonly isFilled: boolean;
}

export function encodeHoles(holes: readonly Hole[]): Uint8Array {
  const bytes = new Uint8Array(holes.length * ROW_BYTES);
  for (const [i, { row, position, sizeBytes, baseOffset, leaderEpoch, place, isFilled }] of holes.entries()) {
    const at = i * ROW_BYTES;
    writeInt32(bytes, at, position);
    writeInt32(bytes, at + 4, sizeBytes);
    writeInt64(bytes, at + 8, baseOffset);
    writeInt32(bytes, at + 16, leaderEpoch);
    writeInt64(bytes, at + 20, place.keptId);
    writeInt32(bytes, at + 28, place.position);
    writeInt32(bytes, at + 32, isFilled ? 0 : place.slotPosition);
    writeInt32(bytes, at + CRC_AT, crc32c(bytes.subarray(at, at + CRC_AT), row));
  }
  return bytes;
}

/** Leaves out corrupt rows. Their batches read as zeros, and are repaired like any corrupt batch. */
export function decodeHoles(bytes: Uint8Array, firstRow: number): Hole[] {
  const holes: Hole[] = [];
  for (let at = 0, row = firstRow; at + ROW_BYTES <= bytes.length; at += ROW_BYTES, row++) {
    if (readInt32(bytes, at + CRC_AT) >>> 0 !== crc32c(bytes.subarray(at, at + CRC_AT), row)) continue;
    const slotPosition = readInt32(bytes, at + 32);
    holes.push({
      row,
      position: readInt32(bytes, at) >>> 0,
      sizeBytes: readInt32(bytes, at + 4),
      baseOffset: readInt64(bytes, at + 8),
      leaderEpoch: readInt32(bytes, at + 16),
      place: { keptId: readInt64(bytes, at + 20), position: readInt32(bytes, at + 28), slotPosition },
      isFilled: slotPosition === 0,
    });
  }
  return holes;
}

export function endOf({ position, sizeBytes }: Pick<Hole, 'position' | 'sizeBytes'>): number {
  return position + sizeBytes;
}
