import type { Random } from '../std/environment.ts';
import { toHex } from '../std/hex.ts';

/** A random UUID (version 4). */
export function newUuid(random: Random): string {
  const bytes = random.bytes(16);
  bytes[6] = (bytes[6]! & 0x0f) | 0x40;
  bytes[8] = (bytes[8]! & 0x3f) | 0x80;
  return toHex(bytes).replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
}

/** Positive and below 2^53, so that tools which read JSON numbers as doubles get it right too. */
export function newSnapshotId(random: Random): number {
  const [high, ...low] = random.bytes(7);
  return low.reduce((id, byte) => id * 256 + byte, (high! & 0x0f) | 0x10);
}
