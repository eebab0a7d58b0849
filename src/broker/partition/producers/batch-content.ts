import { crc32c } from '../../../std/crc32c.ts';
import { crc32cShifted } from '../../../std/crc32c-combine.ts';
import { ATTRIBUTES_AT, BATCH_HEADER_BYTES, CRC_AT, readInt32 } from '../log/stored-batch.ts';

/** Stands for a missing digest where one is stored or sent. Digests are unsigned. */
export const NO_DIGEST = -1;

/**
 * Marks a batch whose sequence number does not identify it. kafkajs gives the sequence numbers of a failed request to
 * whatever it sends next, so its retries are recognized by sequence and content together.
 */
export interface BatchContent {
  readonly digest: number;
  /** The gateway saw the client rewind to this sequence, so this is not a delayed copy of an old request. */
  readonly mayRewind: boolean;
}

/** CRC-32C of the bytes after a batch's header, which a retry does not change. Derived from the batch's own CRC. */
export function digestOf(batch: Uint8Array): number {
  const header = crc32c(batch.subarray(ATTRIBUTES_AT, BATCH_HEADER_BYTES));
  return (crc32cShifted(header, batch.length - BATCH_HEADER_BYTES) ^ readInt32(batch, CRC_AT)) >>> 0;
}
