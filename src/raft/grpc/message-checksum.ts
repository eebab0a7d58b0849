/**
 * The checksum that ends each message between brokers: protobuf field 5, fixed32, CRC-32C of all preceding bytes. A bit
 * flip that TCP misses thus costs a connection, and never corrupts an identity, a vote or a match index.
 */
import { crc32c } from '../../std/crc32c.ts';

/** Field 5, fixed32. */
const CHECKSUM_TAG = 0x2d;
/** Tag and value. */
export const CHECKSUM_BYTES = 5;

/** Writes the field with `checksum` to `bytes` at `start`; returns it as a view. */
export function writeChecksum(bytes: Buffer, start: number, checksum: number): Buffer {
  bytes[start] = CHECKSUM_TAG;
  bytes.writeUInt32LE(checksum, start + 1);
  return bytes.subarray(start, start + CHECKSUM_BYTES);
}

export function seal(message: Uint8Array): Buffer {
  const sealed = Buffer.allocUnsafe(message.length + CHECKSUM_BYTES);
  sealed.set(message);
  writeChecksum(sealed, message.length, crc32c(message));
  return sealed;
}

/** Undefined if the message does not end with a checksum. */
export function readChecksum(sealed: Buffer): number | undefined {
  const end = sealed.length - CHECKSUM_BYTES;
  return end >= 0 && sealed[end] === CHECKSUM_TAG ? sealed.readUInt32LE(end + 1) : undefined;
}

/** Verifies the checksum and returns a view of the bytes before it. Throws on a mismatch. */
export function unseal(sealed: Buffer): Buffer {
  const checksum = readChecksum(sealed);
  if (checksum === undefined) throw new Error("A peer's message has no checksum");
  const message = sealed.subarray(0, sealed.length - CHECKSUM_BYTES);
  if (checksum !== crc32c(message)) throw new Error("A peer's message was corrupted in transit");
  return message;
}
