/**
 * Format of an extent in commands and checkpoints. The base offset is stored separately.
 *
 *     next int64 | term int32 | nonce 8 bytes | size uint32 | index size uint32 | CRC-32C uint32 | max timestamp int64
 */
import { readInt32, readInt64, writeInt32, writeInt64 } from '../log/stored-batch.ts';
import type { TieredExtent } from './tiered-extent.ts';

export const EXTENT_ROW_BYTES = 40;
export const NONCE_BYTES = 8;

export function writeExtent(bytes: Buffer, at: number, extent: TieredExtent): void {
  writeInt64(bytes, at, extent.next);
  writeInt32(bytes, at + 8, extent.term);
  writeNonce(bytes, at + 12, extent.nonce);
  writeInt32(bytes, at + 20, extent.sizeBytes);
  writeInt32(bytes, at + 24, extent.indexBytes);
  writeInt32(bytes, at + 28, extent.checksum);
  writeInt64(bytes, at + 32, extent.maxTimestampMs);
}

export function readExtent(bytes: Buffer, at: number, base: number): TieredExtent {
  return {
    base,
    next: readInt64(bytes, at),
    term: readInt32(bytes, at + 8),
    nonce: readNonce(bytes, at + 12),
    sizeBytes: readInt32(bytes, at + 20) >>> 0,
    indexBytes: readInt32(bytes, at + 24) >>> 0,
    checksum: readInt32(bytes, at + 28) >>> 0,
    maxTimestampMs: readInt64(bytes, at + 32),
  };
}

export function writeNonce(bytes: Buffer, at: number, nonce: string): void {
  bytes.write(nonce, at, NONCE_BYTES, 'hex');
}

export function readNonce(bytes: Buffer, at: number): string {
  return bytes.toString('hex', at, at + NONCE_BYTES);
}
