/**
 * Validates one partition's `records` in a Produce request, and finds the true maximum timestamp. Header and CRC are
 * always checked. Uncompressed records are always walked too, at about 50 ns each, to check the count, the offset
 * deltas and all lengths.
 *
 * Compressed batches are walked on request, because a wrong offset delta makes consumers skip other producers' records.
 * A log can still hold batches that were never walked, so code that reads records must validate them (`records.ts`).
 *
 * They must be walked for compaction, delayed delivery and recompression. With CreateTime they must also be walked if
 * the topic limits timestamps, or if `maxTimestamp`, which ListOffsets and retention rely on, is suspect:
 *
 * - sarama sends −1, which is below the base timestamp.
 * - kafkajs sorts timestamps as strings and skips records without one, so its maximum of several records can be wrong
 *   but plausible. It is recognized by leader epoch 0 (Java, franz-go and others send −1) and Produce v7 or lower. Old
 *   librdkafka versions also match, which only costs time.
 */

import { Codec, canDecompress, decompress } from './compression.ts';
import { isGapBatch } from './copied-batches.ts';
import { ErrorCode } from './error-codes.ts';
import { kindsOf } from './job-kinds.ts';
import { ExpansionError, ProtocolError } from './protocol-error.ts';
import { boundedTime, claimedCodec, KNOWN_ATTRIBUTES, NO_PRODUCER_ID, RecordBatch } from './record-batch.ts';
import { RECORD_BYTES_MIN, RecordCursor } from './record-cursor.ts';
import { runAtOf, runAtProblem } from './run-at-header.ts';

const KAFKAJS_PRODUCE_VERSION_MAX = 7;
const ZSTD_PRODUCE_VERSION_MIN = 7;
const NO_TIMESTAMP = -1;
/** All invalid records are listed, but only this many get a message, to bound the response size. */
const EXPLAINED_RECORDS_MAX = 100;
/**
 * The maximum compression ratio, by codec. It comes from deflate's longest match in two bits, snappy's in three bytes,
 * LZ4's length bytes, and zstd's block of one repeated byte.
 */
const EXPANSION_MAX: readonly number[] = [1, 1032, 22, 255, 32_768];

export interface InspectionLimits {
  readonly produceVersion: number;
  /** `max.message.bytes`, applied to the batch as received. */
  readonly batchBytesMax: number;
  /** Applies only to batches that are walked. */
  readonly decompressedBytesMax: number;
  readonly logAppendTime: boolean;
  /** The allowed range; omit for no limit. Records without a timestamp always pass. */
  readonly timestampMinMs?: number | undefined;
  readonly timestampMaxMs?: number | undefined;
  /** Walks every compressed batch that this machine can decompress within `decompressedBytesMax`. */
  readonly validatesCompressed?: boolean | undefined;
  /** True for compacted topics. */
  readonly needsKeys?: boolean | undefined;
  /** Set for topics with delayed delivery: the latest time for which a job may be scheduled. */
  readonly runAtMaxMs?: number | undefined;
  /** Always walks the records, and returns them as `decompressed`. */
  readonly keepsRecords?: boolean | undefined;
  /** See copied-batches.ts. Such a batch may lack some of its offsets, and has the time that its first leader gave it. */
  readonly isCopy?: boolean | undefined;
  /** Without it, `badRecords` has all invalid records. */
  readonly listedRecordsMax?: number | undefined;
}

export type Inspection =
  | {
      readonly kind: 'accepted';
      readonly batch: RecordBatch;
      /** The true maximum, clamped. If the header's differs, it must be restamped. */
      readonly maxTimestamp: number;
      /** The size of the decompressed records, if they were walked. */
      readonly walkedBytes?: number;
      /** The kinds of its records as jobs, if they were walked. */
      readonly kinds?: number | undefined;
      readonly decompressed?: Uint8Array;
    }
  | {
      readonly kind: 'refused';
      readonly errorCode: ErrorCode;
      readonly message: string;
      /** Absent if the batch as a whole is invalid. */
      readonly badRecords?: readonly BadRecord[];
    };

export interface BadRecord {
  /** Position in the batch. */
  readonly index: number;
  readonly message: string | null;
}

/** Never throws for anything a client can send; work is linear in the bytes (or in `decompressedBytesMax`). */
export function inspectBatch(records: Uint8Array | null, limits: InspectionLimits): Inspection {
  if (records === null || records.length === 0) return refused(ErrorCode.INVALID_RECORD, 'There is no record batch');
  if (records.length > limits.batchBytesMax) {
    return refused(
      ErrorCode.MESSAGE_TOO_LARGE,
      `Record batch of ${records.length} bytes is larger than ${limits.batchBytesMax}`,
    );
  }
  try {
    const batch = RecordBatch.at(records);
    if (batch === undefined) return refused(ErrorCode.INVALID_RECORD, 'Record batch is truncated');
    return inspect(batch, records.length, limits);
  } catch (error) {
    if (error instanceof ProtocolError) return refused(ErrorCode.INVALID_RECORD, error.message);
    throw error;
  }
}

function inspect(batch: RecordBatch, givenBytes: number, limits: InspectionLimits): Inspection {
  if (!batch.isCrcValid()) return refused(ErrorCode.CORRUPT_MESSAGE, 'Record batch does not match its checksum');
  if (batch.sizeBytes !== givenBytes) return refused(ErrorCode.INVALID_RECORD, 'There is more than one record batch');
  const fault = headerFault(batch, limits);
  if (fault !== undefined) return fault;

  const decompressed = recordsToWalk(batch, limits);
  if (decompressed === undefined) return { kind: 'accepted', batch, maxTimestamp: boundedTime(batch.maxTimestamp) };
  const { maxTimestamp, kinds, badRecords, badCount, isInvalid } = walk(batch, decompressed, limits);
  if (badCount === 0) {
    const walkedBytes = decompressed.length;
    return limits.keepsRecords === true
      ? { kind: 'accepted', batch, maxTimestamp, kinds, walkedBytes, decompressed }
      : { kind: 'accepted', batch, maxTimestamp, kinds, walkedBytes };
  }
  const count = `${badCount} of ${batch.recordCount} records`;
  const problem = limits.needsKeys
    ? 'have no key, which a compacted topic needs'
    : `are invalid. ${badRecords[0]?.message}`;
  return isInvalid
    ? refusedRecords(ErrorCode.INVALID_RECORD, `${count} ${problem}`, badRecords)
    : refusedRecords(
        ErrorCode.INVALID_TIMESTAMP,
        `${count} have a timestamp that the topic does not allow`,
        badRecords,
      );
}

function headerFault(batch: RecordBatch, limits: InspectionLimits): Inspection | undefined {
  const { recordCount, lastOffsetDelta, producerId, codec } = batch;
  const { isCopy = false } = limits;
  if (recordCount <= 0 || (isCopy ? lastOffsetDelta < recordCount - 1 : lastOffsetDelta !== recordCount - 1)) {
    return refused(ErrorCode.INVALID_RECORD, `${recordCount} records with last offset delta ${lastOffsetDelta}`);
  }
  if ((batch.attributes & ~KNOWN_ATTRIBUTES) !== 0) {
    return refused(ErrorCode.INVALID_RECORD, `Batch attributes ${batch.attributes} are not valid from a producer`);
  }
  if (isCopy && (producerId !== NO_PRODUCER_ID || batch.isTransactional))
    return refused(ErrorCode.INVALID_RECORD, 'A copied batch cannot have a producer or a transaction');
  if (batch.isControl && !(isCopy && isGapBatch(batch)))
    return refused(ErrorCode.INVALID_RECORD, 'Clients cannot write control records');
  if (batch.isLogAppendTime && !isCopy) {
    return refused(ErrorCode.INVALID_TIMESTAMP, 'Producers cannot set the timestamp type LogAppendTime');
  }
  if (!Number.isSafeInteger(producerId) || producerId < NO_PRODUCER_ID) {
    return refused(ErrorCode.INVALID_RECORD, `Invalid producer id ${producerId}`);
  }
  // Without a producer id, epoch and sequence are ignored: kafkajs sends 0 for both.
  if (producerId !== NO_PRODUCER_ID && (batch.baseSequence < 0 || batch.producerEpoch < 0)) {
    return refused(
      ErrorCode.INVALID_RECORD,
      `Invalid epoch ${batch.producerEpoch} or sequence ${batch.baseSequence} for producer id ${producerId}`,
    );
  }
  if (codec > Codec.zstd || (codec === Codec.zstd && limits.produceVersion < ZSTD_PRODUCE_VERSION_MIN)) {
    return refused(
      ErrorCode.UNSUPPORTED_COMPRESSION_TYPE,
      `Compression codec ${codec} is not supported in Produce version ${limits.produceVersion}`,
    );
  }
  // The header's count determines how many offsets the batch takes, so it must be plausible.
  if (recordCount * RECORD_BYTES_MIN > batch.records.length * EXPANSION_MAX[codec]!) {
    return refused(ErrorCode.INVALID_RECORD, `${recordCount} records cannot fit in ${batch.records.length} bytes`);
  }
  return undefined;
}

/** Whether {@link inspectBatch} may decompress, so that the size of `records` does not bound its work. */
export function mayDecompress(records: Uint8Array, limits: InspectionLimits): boolean {
  if ((claimedCodec(records) ?? Codec.none) === Codec.none || records.length > limits.batchBytesMax) return false;
  try {
    const batch = RecordBatch.at(records);
    return batch !== undefined && shouldWalk(batch, limits);
  } catch (error) {
    if (error instanceof ProtocolError) return false;
    throw error;
  }
}

function recordsToWalk(batch: RecordBatch, limits: InspectionLimits): Uint8Array | undefined {
  if (!shouldWalk(batch, limits)) return undefined;
  try {
    return decompress(batch.codec, batch.records, limits.decompressedBytesMax);
  } catch (error) {
    // Kafka has no such limit, so validation alone must not reject a batch for it.
    if (error instanceof ExpansionError && !mustWalk(batch, limits)) return undefined;
    throw error;
  }
}

function shouldWalk(batch: RecordBatch, limits: InspectionLimits): boolean {
  return mustWalk(batch, limits) || (limits.validatesCompressed === true && canDecompress(batch.codec));
}

function mustWalk(batch: RecordBatch, limits: InspectionLimits): boolean {
  if (batch.codec === Codec.none || limits.needsKeys === true || limits.keepsRecords === true) return true;
  if (limits.runAtMaxMs !== undefined) return true;
  if (limits.logAppendTime) return false;
  if (limits.timestampMinMs !== undefined || limits.timestampMaxMs !== undefined) return true;
  if (batch.maxTimestamp < batch.baseTimestamp) return true;
  return batch.recordCount > 1 && batch.leaderEpoch === 0 && limits.produceVersion <= KAFKAJS_PRODUCE_VERSION_MAX;
}

interface Walked {
  readonly maxTimestamp: number;
  readonly kinds: number;
  readonly badRecords: readonly BadRecord[];
  readonly badCount: number;
  /** The problem is not a timestamp. */
  readonly isInvalid: boolean;
}

/** Throws {@link ProtocolError} if the records do not match the header. */
function walk(batch: RecordBatch, bytes: Uint8Array, limits: InspectionLimits): Walked {
  const cursor = new RecordCursor(bytes, batch.recordCount);
  const { baseTimestamp } = batch;
  const { timestampMinMs = Number.NEGATIVE_INFINITY, timestampMaxMs = Number.POSITIVE_INFINITY } = limits;
  const badRecords: BadRecord[] = [];
  const invalid: BadRecord[] = [];
  const { listedRecordsMax = batch.recordCount } = limits;
  let mistimedCount = 0;
  let invalidCount = 0;
  let max = Number.NEGATIVE_INFINITY;
  let kinds = 0;
  for (let previous = -1; cursor.next(); previous = cursor.offsetDelta) {
    // Unless the batch is a copy, that leaves only the record's index.
    if (cursor.offsetDelta <= previous || cursor.offsetDelta > batch.lastOffsetDelta) {
      throw new ProtocolError(`Record ${cursor.index} has offset delta ${cursor.offsetDelta}`);
    }
    kinds |= kindsOf(cursor);
    const problem = problemOf(cursor, limits);
    if (problem !== undefined && invalidCount++ < listedRecordsMax) {
      const message = invalid.length < EXPLAINED_RECORDS_MAX ? problem : null;
      invalid.push({ index: cursor.index, message });
    }
    const timestamp = boundedTime(baseTimestamp + cursor.timestampDelta);
    if (timestamp > max) max = timestamp;
    const isAllowed = timestamp >= timestampMinMs && timestamp <= timestampMaxMs;
    if (isAllowed || timestamp === NO_TIMESTAMP || limits.logAppendTime) continue;
    if (mistimedCount++ >= listedRecordsMax) continue;
    const range = `${timestampMinMs} to ${timestampMaxMs}`;
    const isExplained = badRecords.length < EXPLAINED_RECORDS_MAX;
    const message = isExplained ? `Timestamp ${timestamp} is not within ${range}` : null;
    badRecords.push({ index: cursor.index, message });
  }
  return invalidCount > 0
    ? { maxTimestamp: max, kinds, badRecords: invalid, badCount: invalidCount, isInvalid: true }
    : { maxTimestamp: max, kinds, badRecords, badCount: mistimedCount, isInvalid: false };
}

function problemOf(record: RecordCursor, { needsKeys, runAtMaxMs }: InspectionLimits): string | undefined {
  if (needsKeys === true && !record.hasKey) return 'A compacted topic needs a key in every record';
  return runAtMaxMs === undefined ? undefined : runAtProblem(runAtOf(record), runAtMaxMs);
}

function refusedRecords(errorCode: ErrorCode, message: string, badRecords: readonly BadRecord[]): Inspection {
  return { kind: 'refused', errorCode, message, badRecords };
}

function refused(errorCode: ErrorCode, message: string): Inspection {
  return { kind: 'refused', errorCode, message };
}
