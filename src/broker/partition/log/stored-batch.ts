/**
 * Allocation-free access to the header fields of a record batch.
 *
 * The accessors trust their input. Client batches are validated by kafka-protocol/record-batch before they are
 * proposed, and batches from files by {@link storedBatchFlaw}.
 */
import { crc32c } from '../../../std/crc32c.ts';
import { crc32cShifted } from '../../../std/crc32c-combine.ts';

/** Bytes of a record batch v2 before its records. */
export const BATCH_HEADER_BYTES = 61;
/** Bytes of base offset and length, which the length field does not count. */
export const BATCH_OVERHEAD_BYTES = 12;

const LENGTH_AT = 8;
const LEADER_EPOCH_AT = 12;
const MAGIC_AT = 16;
export const CRC_AT = 17;
export const ATTRIBUTES_AT = 21;
const LAST_OFFSET_DELTA_AT = 23;
const BASE_TIMESTAMP_AT = 27;
const MAX_TIMESTAMP_AT = 35;
const PRODUCER_ID_AT = 43;
const PRODUCER_EPOCH_AT = 51;
const BASE_SEQUENCE_AT = 53;
const RECORD_COUNT_AT = 57;
const LOG_APPEND_TIME_BIT = 0x08;
const TRANSACTIONAL_BIT = 0x10;
const CONTROL_BIT = 0x20;

export function readInt32(bytes: Uint8Array, at: number): number {
  return (bytes[at]! << 24) | (bytes[at + 1]! << 16) | (bytes[at + 2]! << 8) | bytes[at + 3]!;
}

export function readInt64(bytes: Uint8Array, at: number): number {
  return readInt32(bytes, at) * 0x1_0000_0000 + (readInt32(bytes, at + 4) >>> 0);
}

export function writeInt32(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value >> 24;
  bytes[at + 1] = value >> 16;
  bytes[at + 2] = value >> 8;
  bytes[at + 3] = value;
}

export function writeInt64(bytes: Uint8Array, at: number, value: number): void {
  writeInt32(bytes, at, Math.floor(value / 0x1_0000_0000));
  writeInt32(bytes, at + 4, value >>> 0);
}

export const storedBaseOffset = (bytes: Uint8Array, at: number): number => readInt64(bytes, at);
/** Includes the base offset and length fields. */
export const storedSizeBytes = (bytes: Uint8Array, at: number): number =>
  readInt32(bytes, at + LENGTH_AT) + BATCH_OVERHEAD_BYTES;
export const storedLeaderEpoch = (bytes: Uint8Array, at: number): number => readInt32(bytes, at + LEADER_EPOCH_AT);
export const storedLastOffsetDelta = (bytes: Uint8Array, at: number): number =>
  readInt32(bytes, at + LAST_OFFSET_DELTA_AT);
/** The offset after the batch's last record. */
export const storedNextOffset = (bytes: Uint8Array, at: number): number =>
  readInt64(bytes, at) + readInt32(bytes, at + LAST_OFFSET_DELTA_AT) + 1;
export const storedBaseTimestampMs = (bytes: Uint8Array, at: number): number =>
  readInt64(bytes, at + BASE_TIMESTAMP_AT);
export const storedMaxTimestampMs = (bytes: Uint8Array, at: number): number => readInt64(bytes, at + MAX_TIMESTAMP_AT);
export const storedProducerId = (bytes: Uint8Array, at: number): number => readInt64(bytes, at + PRODUCER_ID_AT);
export const storedProducerEpoch = (bytes: Uint8Array, at: number): number =>
  ((bytes[at + PRODUCER_EPOCH_AT]! << 24) >> 16) | bytes[at + PRODUCER_EPOCH_AT + 1]!;
export const storedBaseSequence = (bytes: Uint8Array, at: number): number => readInt32(bytes, at + BASE_SEQUENCE_AT);
export const storedRecordCount = (bytes: Uint8Array, at: number): number => readInt32(bytes, at + RECORD_COUNT_AT);
export const storedHasLogAppendTime = (bytes: Uint8Array, at: number): boolean =>
  (bytes[at + ATTRIBUTES_AT + 1]! & LOG_APPEND_TIME_BIT) !== 0;

export const storedIsTransactional = (bytes: Uint8Array, at: number): boolean =>
  (bytes[at + ATTRIBUTES_AT + 1]! & TRANSACTIONAL_BIT) !== 0;
export const storedIsControl = (bytes: Uint8Array, at: number): boolean =>
  (bytes[at + ATTRIBUTES_AT + 1]! & CONTROL_BIT) !== 0;

/** Sets the fields assigned at apply. Kafka's checksum does not cover them. */
export function stampStoredBatch(bytes: Uint8Array, at: number, baseOffset: number, leaderEpoch: number): void {
  writeInt64(bytes, at, baseOffset);
  writeInt32(bytes, at + LEADER_EPOCH_AT, leaderEpoch);
}

/** Extends the CRC-32C `previous` over a batch, reusing the batch's own checksum, which must be valid. */
export function checksumWithBatch(batch: Uint8Array, previous: number): number {
  const before = crc32c(batch.subarray(0, ATTRIBUTES_AT), previous);
  return (crc32cShifted(before, batch.length - ATTRIBUTES_AT) ^ readInt32(batch, CRC_AT)) >>> 0;
}

/** Checks that an intact batch starts at `at` and ends by `end`. Returns the problem, or undefined. */
export function storedBatchFlaw(bytes: Uint8Array, at: number, end: number): string | undefined {
  if (end - at < BATCH_HEADER_BYTES) return `${end - at} bytes are too few for a batch header`;
  const sizeBytes = storedSizeBytes(bytes, at);
  if (sizeBytes < BATCH_HEADER_BYTES || at + sizeBytes > end) return `batch length ${sizeBytes} is invalid`;
  if (bytes[at + MAGIC_AT] !== 2) return `magic is ${bytes[at + MAGIC_AT]}`;
  const stored = readInt32(bytes, at + CRC_AT) >>> 0;
  const computed = crc32c(bytes.subarray(at + ATTRIBUTES_AT, at + sizeBytes));
  if (stored !== computed) return `checksum is ${computed} instead of ${stored}`;
  return undefined;
}

/** A batch must start at `offset`, or after it up to `gapsTo`. */
export interface ExpectedBatch {
  readonly offset: number;
  readonly gapsTo: number;
}

export function follows(baseOffset: number, { offset, gapsTo }: ExpectedBatch): boolean {
  return baseOffset === offset || (baseOffset > offset && baseOffset <= gapsTo);
}
