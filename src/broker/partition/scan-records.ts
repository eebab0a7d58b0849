/** Walks the single records of a partition, for work that depends on their keys or headers. */
import { canDecompress } from '../../kafka-protocol/compression.ts';
import { ErrorCode, errorName } from '../../kafka-protocol/error-codes.ts';
import { ProtocolError } from '../../kafka-protocol/protocol-error.ts';
import { iterateBatches, type RecordBatch } from '../../kafka-protocol/record-batch.ts';
import type { RecordCursor } from '../../kafka-protocol/record-cursor.ts';
import { openCursor } from '../../kafka-protocol/records.ts';
import type { OffsetRange } from '../../std/offset-range.ts';
import type { Isolation, PartitionLog, ReadResult } from './partition-log.ts';

/** Returns false to end the scan before this offset. There is no `record` if its producer sent an undecodable batch. */
export type RecordVisitor = (offset: number, record: RecordCursor | undefined, batch: RecordBatch) => boolean;

export interface Scanned {
  /** Where the next scan continues. */
  readonly to: number;
  /** The size of the records, or of their batches if that is more. */
  readonly sizeBytes: number;
}

/** Visits what one read returns of the span. If the read fails, nothing is visited, and the result is the reason. */
export async function scanRecords(
  log: Pick<PartitionLog, 'read'>,
  span: OffsetRange,
  { maxBytes, isolation }: { readonly maxBytes: number; readonly isolation: Isolation },
  visit: RecordVisitor,
): Promise<Scanned | string> {
  const batches = batchesOf(await log.read(span.from, maxBytes, true, isolation), span.from);
  if (typeof batches === 'string') return batches;
  let to = span.from;
  let sizeBytes = 0;
  for (const batch of batches) {
    if (batch.lastOffset < to) continue;
    if (batch.baseOffset >= span.to) return { to: span.to, sizeBytes };
    const problem = problemOf(batch);
    if (problem !== undefined) return to === span.from ? problem : { to, sizeBytes };
    const within = { from: Math.max(to, batch.baseOffset), to: Math.min(span.to, batch.lastOffset + 1) };
    const walked = walk(batch, within, visit);
    to = walked.to;
    sizeBytes += Math.max(walked.sizeBytes, batch.sizeBytes);
    // Decompression blocks the event loop, so it counts against the limit.
    if (to <= batch.lastOffset || sizeBytes >= maxBytes) break;
  }
  return { to, sizeBytes };
}

/** Batches that reach the offset, or the reason why the read has none. */
export function batchesOf({ errorCode, problem, records }: ReadResult, offset: number): RecordBatch[] | string {
  if (errorCode !== ErrorCode.NONE) return problem ?? errorName(errorCode);
  const batches = records.flatMap((piece) => [...iterateBatches(piece)]);
  return (batches.at(-1)?.lastOffset ?? -1) >= offset ? batches : 'the read returned no records';
}

function problemOf(batch: RecordBatch): string | undefined {
  if (!batch.isCrcValid()) return 'its batch is corrupt';
  return canDecompress(batch.codec) ? undefined : 'this broker lacks the codec of its batch';
}

function walk(batch: RecordBatch, { from, to }: OffsetRange, visit: RecordVisitor): Scanned {
  const { baseOffset, lastOffset } = batch;
  let next = baseOffset;
  let sizeBytes = 0;
  if (batch.isControl || batch.recordCount === 0) return { to, sizeBytes };
  try {
    for (const record = openCursor(batch); next < to && record.next();) {
      const offset = baseOffset + record.offsetDelta;
      if (offset < next || offset > lastOffset) throw new ProtocolError('The offsets of the records are out of order');
      sizeBytes = record.end;
      if (offset >= from && offset < to && !visit(offset, record, batch)) return { to: offset, sizeBytes };
      next = offset + 1;
    }
  } catch (error) {
    if (!(error instanceof ProtocolError)) throw error;
    for (let offset = Math.max(from, next); offset < to; offset++)
      if (!visit(offset, undefined, batch)) return { to: offset, sizeBytes };
  }
  return { to, sizeBytes };
}
