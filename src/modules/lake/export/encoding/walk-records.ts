/**
 * Visits a task's records by partition and offset, without allocating an object for each.
 *
 * Every offset is accounted for: it is visited, already rejected, in a control batch, compacted away, or in an
 * undecodable batch. Corrupt or missing data throws, so that it is read again instead of being skipped.
 */

import { canDecompress, decompress } from '../../../../kafka-protocol/compression.ts';
import { ProtocolError } from '../../../../kafka-protocol/protocol-error.ts';
import { boundedTime, RECORD_BATCH_HEADER_BYTES, RecordBatch } from '../../../../kafka-protocol/record-batch.ts';
import { RecordCursor } from '../../../../kafka-protocol/record-cursor.ts';
import type { OffsetRange } from '../../../../std/offset-range.ts';
import { BATCH_BYTES_MAX } from '../../../../std/size-limits.ts';
import type { EncodeTask, RecordSlice, Reject, UnreadableBatch } from '../encoder.ts';
import { rejectFingerprint } from '../reject-fingerprint.ts';
import { boundedTableTime } from './time-unit.ts';

/** The position of a batch's length field, and the bytes that the length excludes. */
const LENGTH_FIELD = 8;
const LENGTH_OVERHEAD_BYTES = 12;

/** A compressed batch may expand beyond the limit for uncompressed ones. */
const DECOMPRESSED_BYTES_MAX = 4 * BATCH_BYTES_MAX;
/** A header can take just two bytes, and some readers fail on a row with millions of them. */
export const HEADERS_MAX = 100_000;

export interface RecordVisitor {
  /** The key, value and headers are valid until the next call. */
  visit(partition: number, offset: number, timestampMs: number, record: RecordCursor): void;
  /** Called for an undecodable batch, or a record with too many headers. */
  reject(reject: Reject): void;
  /** Called after the records of a batch, with their uncompressed size. */
  endBatch(sizeBytes: number): void;
}

/** The offsets that became neither a row nor a reject. */
export interface Walked {
  /** The number of offsets in control batches. */
  skipped: number;
  readonly unreadable: UnreadableBatch[];
}

export function walkRecords(task: EncodeTask, visitor: RecordVisitor): Walked {
  const slices = [...task.slices].sort((a, b) => a.partition - b.partition || a.from - b.from);
  const walked: Walked = { skipped: 0, unreadable: [] };
  let previous: RecordSlice | undefined;
  for (const slice of slices) {
    if (previous?.partition === slice.partition && previous.to > slice.from) {
      throw new Error(`Two slices of partition ${slice.partition} have offset ${slice.from}`);
    }
    previous = slice;
    walkSlice(slice, task.rejected, visitor, walked);
  }
  return walked;
}

function walkSlice(slice: RecordSlice, rejected: EncodeTask['rejected'], visitor: RecordVisitor, walked: Walked): void {
  const { partition, from, to } = slice;
  let next = from;
  for (const batch of batchesOf(slice)) {
    if (next >= to) break;
    const end = batch.lastOffset + 1;
    if (end <= next) continue;
    if (batch.baseOffset > next) {
      if (!slice.hasGaps) throw new Error(`Offset ${next} of partition ${partition} is missing from its slice`);
      next = batch.baseOffset;
      if (next >= to) break;
    }
    if (!batch.isCrcValid()) {
      throw new Error(`The record batch at offset ${batch.baseOffset} of partition ${partition} is corrupt`);
    }
    const range = { from: next, to: Math.min(end, to) };
    next = range.to;
    if (batch.isControl) walked.skipped += range.to - range.from;
    else if (!walkBatch(batch, { partition, range, rejected }, visitor)) {
      walked.unreadable.push({ partition, otherOffsets: range.to - range.from - 1 });
    }
  }
  if (next < to) throw new Error(`Offset ${next} of partition ${partition} is missing from its slice`);
}

interface BatchPlace {
  readonly partition: number;
  /** The requested offsets of the batch. */
  readonly range: OffsetRange;
  readonly rejected: EncodeTask['rejected'];
}

/** Returns false if the batch cannot be decoded. */
function walkBatch(batch: RecordBatch, { partition, range, rejected }: BatchPlace, visitor: RecordVisitor): boolean {
  // Not a reject: the batch is valid, and a broker with the codec can read it.
  if (!canDecompress(batch.codec)) throw new Error(`Compression codec ${batch.codec} is not available on this machine`);
  let records: Uint8Array;
  try {
    records = decompress(batch.codec, batch.records, DECOMPRESSED_BYTES_MAX);
    checkRecords(batch, records);
  } catch (error) {
    if (!(error instanceof ProtocolError)) throw error;
    const reject = {
      partition,
      offset: range.from,
      timestampMs: boundedTableTime(batch.maxTimestamp),
      reason: `The record batch of offsets ${range.from} to ${range.to - 1} cannot be read: ${error.message}`,
      key: null,
      headers: null,
      value: batch.bytes,
    };
    if (!rejected.has(rejectFingerprint(reject))) visitor.reject(reject);
    return false;
  }
  const { baseOffset, baseTimestamp, maxTimestamp, isLogAppendTime } = batch;
  const cursor = new RecordCursor(records, batch.recordCount);
  while (cursor.next()) {
    const offset = baseOffset + cursor.offsetDelta;
    if (offset < range.from) continue;
    if (offset >= range.to) break;
    const timestamp = isLogAppendTime ? maxTimestamp : boundedTime(baseTimestamp + cursor.timestampDelta);
    const timestampMs = boundedTableTime(timestamp);
    if (rejected.size > 0) {
      const fingerprint = rejectFingerprint(rejectOf(cursor, { partition, offset, timestampMs, reason: '' }));
      if (rejected.has(fingerprint)) continue;
    }
    if (cursor.headerCount > HEADERS_MAX) {
      const reason = `The record has ${cursor.headerCount} headers, and ${HEADERS_MAX} is the most that a table gets`;
      visitor.reject(rejectOf(cursor, { partition, offset, timestampMs, reason }));
    } else visitor.visit(partition, offset, timestampMs, cursor);
  }
  visitor.endBatch(records.length);
  return true;
}

/** The result has views of the record, not copies. */
export function rejectOf(
  { key, headerBytes, value }: RecordCursor,
  why: Omit<Reject, 'key' | 'headers' | 'value'>,
): Reject {
  return { ...why, key, headers: headerBytes, value };
}

/** Compressed batches are stored unchecked. Validate all records first, so that a batch is never half exported. */
function checkRecords(batch: RecordBatch, records: Uint8Array): void {
  const cursor = new RecordCursor(records, batch.recordCount);
  // Compaction leaves gaps in the deltas, and Kafka's also at their end. Otherwise these checks allow only 0, 1, 2, …
  let previous = -1;
  while (cursor.next()) {
    if (cursor.offsetDelta <= previous || cursor.offsetDelta > batch.lastOffsetDelta) {
      throw new ProtocolError(`Record ${cursor.index} has offset delta ${cursor.offsetDelta}`);
    }
    previous = cursor.offsetDelta;
  }
}

/** Yields whole batches, and joins those that span pieces. */
function* batchesOf({ partition, batches }: RecordSlice): Generator<RecordBatch, void, undefined> {
  /** The pieces of an incomplete batch. Parsing resumes at `neededBytes`. */
  let waiting: Uint8Array[] = [];
  let waitingBytes = 0;
  let neededBytes = 0;
  for (const piece of batches) {
    waiting.push(piece);
    waitingBytes += piece.length;
    if (waitingBytes < neededBytes) continue;
    const bytes = waiting.length === 1 ? piece : Buffer.concat(waiting);
    let position = 0;
    for (let batch = batchAt(bytes, 0, partition); batch !== undefined; batch = batchAt(bytes, position, partition)) {
      position += batch.sizeBytes;
      yield batch;
    }
    const rest = bytes.subarray(position);
    waiting = rest.length === 0 ? [] : [rest];
    waitingBytes = rest.length;
    neededBytes = RECORD_BATCH_HEADER_BYTES;
    if (rest.length < neededBytes) continue;
    neededBytes = LENGTH_OVERHEAD_BYTES + new DataView(rest.buffer, rest.byteOffset).getInt32(LENGTH_FIELD);
  }
}

function batchAt(bytes: Uint8Array, position: number, partition: number): RecordBatch | undefined {
  try {
    return RecordBatch.at(bytes, position);
  } catch (error) {
    throw new Error(`The log of partition ${partition} is corrupt`, { cause: error });
  }
}
