/**
 * ListOffsets by timestamp. Searches the time index, then batch headers, then the records of one batch. Ignores records
 * below the log start, even inside a batch. Covers local records only; see tier/tiered-log.ts for the rest.
 */
import { ProtocolError } from '../../kafka-protocol/protocol-error.ts';
import { RecordBatch } from '../../kafka-protocol/record-batch.ts';
import { findByTimestamp as findInBatch, maxTimestampFrom as maxInBatch } from '../../kafka-protocol/records.ts';
import { assert } from '../../std/assert.ts';
import type { LogSegment } from './log/log-segment.ts';
import type { SegmentedLog } from './log/segmented-log.ts';
import { storedMaxTimestampMs, storedSizeBytes } from './log/stored-batch.ts';

const READ_BYTES = 256 * 1024;

export interface TimestampAndOffset {
  readonly timestampMs: number;
  readonly offset: number;
  readonly leaderEpoch: number;
}

/** First record, in the order of offsets, with a timestamp ≥ `timestampMs`. */
export async function findByTimestamp(log: SegmentedLog, timestampMs: number): Promise<TimestampAndOffset | undefined> {
  const { endOffset } = log;
  // By offset, because compaction may replace segments meanwhile.
  for (let done = -1; done < endOffset;) {
    const segment = log.segments.find((each) => each.nextOffset > done && each.maxTimestampMs >= timestampMs);
    if (segment === undefined) break;
    done = segment.nextOffset;
    const found = await findInSegment(log, segment, timestampMs);
    if (found !== undefined) return found;
  }
  return undefined;
}

/** First of the records with the highest timestamp. */
export async function findMaxTimestamp(log: SegmentedLog): Promise<TimestampAndOffset | undefined> {
  let maxTimestampMs = -1;
  for (const [index, segment] of [...log.segments].entries()) {
    if (segment.maxTimestampMs <= maxTimestampMs) continue;
    // The log start may have passed the record that gave the first segment its maximum.
    const isCut = index === 0 && log.startOffset > segment.baseOffset;
    const ofSegment = isCut ? await maxTimestampFrom(log, segment) : segment.maxTimestampMs;
    maxTimestampMs = Math.max(maxTimestampMs, ofSegment);
  }
  return maxTimestampMs < 0 ? undefined : findByTimestamp(log, maxTimestampMs);
}

async function findInSegment(
  log: SegmentedLog,
  segment: LogSegment,
  timestampMs: number,
): Promise<TimestampAndOffset | undefined> {
  const from = await log.offsetBeforeTimestamp(segment, timestampMs);
  return scan(log, from, segment.nextOffset, (bytes, at) => findInStoredBatch(bytes, at, timestampMs, log.startOffset));
}

/** First record of the intact batch at `at` with an offset ≥ `from` and a timestamp ≥ `timestampMs`. */
export function findInStoredBatch(
  bytes: Uint8Array,
  at: number,
  timestampMs: number,
  from: number,
): TimestampAndOffset | undefined {
  if (storedMaxTimestampMs(bytes, at) < timestampMs) return undefined;
  const batch = batchAt(bytes, at);
  const first = { offset: Math.max(batch.baseOffset, from), timestamp: batch.maxTimestamp };
  const found = orIfUnreadable(first, () => findInBatch(batch, timestampMs, from));
  if (found === undefined) return undefined;
  return { timestampMs: found.timestamp, offset: found.offset, leaderEpoch: batch.leaderEpoch };
}

/** The segment's max timestamp at or after the log start, which may be inside a batch. */
async function maxTimestampFrom(log: SegmentedLog, segment: LogSegment): Promise<number> {
  let maxTimestampMs = -1;
  await scan(log, log.startOffset, segment.nextOffset, (bytes, at) => {
    const ofBatch = storedMaxTimestampMs(bytes, at);
    if (ofBatch > maxTimestampMs) maxTimestampMs = Math.max(maxTimestampMs, maxTimestampIn(batchAt(bytes, at), log));
    return undefined;
  });
  return maxTimestampMs;
}

function maxTimestampIn(batch: RecordBatch, log: SegmentedLog): number {
  if (batch.baseOffset >= log.startOffset) return batch.maxTimestamp;
  return orIfUnreadable(batch.maxTimestamp, () => maxInBatch(batch, log.startOffset));
}

function batchAt(bytes: Uint8Array, at: number): RecordBatch {
  const batch = RecordBatch.at(bytes, at);
  assert(batch !== undefined, 'A log read must return whole batches');
  return batch;
}

/** Compressed records are stored unvalidated and may be unreadable. Callers then fall back to the batch header. */
function orIfUnreadable<T>(otherwise: T, read: () => T): T {
  try {
    return read();
  } catch (error) {
    if (error instanceof ProtocolError) return otherwise;
    throw error;
  }
}

/** Visits the batches that overlap [from, end) until `visit` returns a value. */
async function scan<T>(
  log: SegmentedLog,
  from: number,
  end: number,
  visit: (bytes: Uint8Array, at: number) => T | undefined,
): Promise<T | undefined> {
  let offset = Math.max(from, log.localStartOffset);
  while (offset < Math.min(end, log.endOffset)) {
    const read = await log.read(offset, READ_BYTES, true);
    if (read === undefined) {
      // The segment was dropped during the read.
      if (log.localStartOffset <= offset) return undefined;
      offset = log.localStartOffset;
      continue;
    }
    for (const piece of read.pieces) {
      for (let at = 0; at < piece.length; at += storedSizeBytes(piece, at)) {
        const result = visit(piece, at);
        if (result !== undefined) return result;
      }
    }
    offset = Math.max(read.nextOffset, log.localStartOffset);
  }
  return undefined;
}
