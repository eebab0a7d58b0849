/**
 * Where bytes lie in a kept WAL segment (docs/internals/wal-format.md). A stamp displaces the last 8 bytes of each
 * sector, so the frame repeats them after its payload, in slots that avoid the stamps.
 */
import { SECTOR_BYTES } from './disk.ts';

const SLOT_BYTES = 8;
const STAMP_AT = SECTOR_BYTES - SLOT_BYTES;
const SECTOR_SLOTS = STAMP_AT / SLOT_BYTES;

export interface KeptPlace {
  readonly keptId: number;
  readonly position: number;
  /** The slot with the displaced bytes of the sector that contains `position`. */
  readonly slotPosition: number;
}

type Positions = Pick<KeptPlace, 'position' | 'slotPosition'>;

/** The place of a payload in a frame with slots. */
export function payloadPlace(keptId: number, position: number, sizeBytes: number): KeptPlace {
  return { keptId, position, slotPosition: slotAfter(Math.ceil((position + sizeBytes) / SLOT_BYTES) * SLOT_BYTES, 0) };
}

/** The room that the slots of a payload need, at any position. */
export function slotBytesFor(sizeBytes: number): number {
  const slots = Math.ceil(sizeBytes / SECTOR_BYTES) + 1;
  return (slots + Math.ceil(slots / SECTOR_SLOTS) + 2) * SLOT_BYTES;
}

/** The place that is `distance` bytes further into the same payload. */
export function placeAfter({ keptId, position, slotPosition }: KeptPlace, distance: number): KeptPlace {
  const sectors = sectorOf(position + distance) - sectorOf(position);
  return { keptId, position: position + distance, slotPosition: slotAfter(slotPosition, sectors) };
}

/** The end of the slots that belong to `sizeBytes` at `place`. */
export function slotsEnd(place: KeptPlace, sizeBytes: number): number {
  return placeAfter(place, sizeBytes - 1).slotPosition + SLOT_BYTES;
}

/** Copies the bytes that stamps will displace into their slots. Positions count from the start of the flush. */
export function fillSlots(flush: Uint32Array, { position, slotPosition }: Positions, sizeBytes: number): void {
  let slot = slotPosition;
  for (let at = stampOf(position); at < position + sizeBytes; at += SECTOR_BYTES, slot = slotAfter(slot, 1)) {
    flush[slot / 4] = flush[at / 4]!;
    flush[slot / 4 + 1] = flush[at / 4 + 1]!;
  }
}

/** `bytes` were read at `place`, and `slots` at its first slot. */
export function removeStamps(bytes: Uint8Array, { position, slotPosition }: Positions, slots: Uint8Array): void {
  let slot = slotPosition;
  for (let at = stampOf(position) - position; at < bytes.length; at += SECTOR_BYTES, slot = slotAfter(slot, 1)) {
    const end = Math.min(SLOT_BYTES, bytes.length - at);
    for (let i = Math.max(0, -at); i < end; i++) bytes[at + i] = slots[slot - slotPosition + i]!;
  }
}

function sectorOf(position: number): number {
  return Math.floor(position / SECTOR_BYTES);
}

function stampOf(position: number): number {
  return sectorOf(position) * SECTOR_BYTES + STAMP_AT;
}

function slotAfter(position: number, slots: number): number {
  const number = (position % SECTOR_BYTES) / SLOT_BYTES + slots;
  return (sectorOf(position) + Math.floor(number / SECTOR_SLOTS)) * SECTOR_BYTES + (number % SECTOR_SLOTS) * SLOT_BYTES;
}
