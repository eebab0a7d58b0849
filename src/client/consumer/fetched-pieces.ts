/** Decodes one partition of a Fetch response, without markers, aborted records and records outside the range. */

import { decompress } from '../../kafka-protocol/compression.ts';
import { ProtocolError } from '../../kafka-protocol/protocol-error.ts';
import { iterateBatches, type RecordBatch } from '../../kafka-protocol/record-batch.ts';
import { DECOMPRESSED_BYTES_MAX_DEFAULT, type LogRecord, readRecords } from '../../kafka-protocol/records.ts';
import { bufferOf } from '../bytes-as-text.ts';
import { nameOf, type TopicPartition } from '../topic-partition.ts';

export interface ReadRange extends TopicPartition {
  readonly from: number;
  /** Exclusive, and capped at the end of the partition. Undefined follows the partition indefinitely. */
  readonly to?: number | undefined;
}

export interface ReadRecord extends LogRecord {
  readonly isTransactional?: true;
}

/** Batches that `mayMatch` skipped. */
interface Passed {
  readonly bytes: number;
  readonly firstMs: number;
  readonly lastMs: number;
  /** Every offset in these ranges has a record. */
  readonly ranges: { readonly from: number; readonly to: number }[];
}

export interface Piece extends TopicPartition {
  /** May be empty, because markers, aborted records and compacted records also take offsets. */
  readonly records: readonly ReadRecord[];
  /** The next offset to read. */
  readonly next: number;
  readonly passed?: Passed | undefined;
  /** Describes offsets that could not be read. */
  readonly problem?: string;
}

/** Receives a batch's decompressed records as bytes. Returning false skips decoding them. */
export type BatchFilter = (records: Buffer, count: number) => boolean;

export interface Fetched {
  readonly records: Uint8Array | null;
  readonly abortedTransactions: readonly { readonly producerId: number; readonly firstOffset: number }[] | null;
}

/** A megabyte may decompress to gigabytes, so a piece ends with the batch that takes it past this. */
const PIECE_BYTES = 4 * 2 ** 20;
/** The approximate memory use of a record, excluding its bytes. */
const RECORD_OVERHEAD_BYTES = 256;

export function* fetchedPieces(fetched: Fetched, range: ReadRange, mayMatch?: BatchFilter): Generator<Piece> {
  const { topic, partition, from, to = Number.POSITIVE_INFINITY } = range;
  const isVisible = visibilityIn(fetched);
  let records: ReadRecord[] = [];
  let passed: Piece['passed'];
  let bytes = 0;
  let next = from;
  let given = from;
  const cut = (): Piece => {
    const piece = { topic, partition, records, passed, next };
    records = [];
    passed = undefined;
    bytes = 0;
    given = next;
    return piece;
  };
  for (const batch of iterateBatches(fetched.records ?? new Uint8Array())) {
    const first = next;
    next = Math.max(next, Math.min(batch.lastOffset + 1, to));
    if (batch.baseOffset >= to) break;
    try {
      if (!batch.isCrcValid()) throw new ProtocolError('Their checksum is wrong');
      if (!isVisible(batch)) continue;
      // Only decoding tells which offsets of a compacted batch have records.
      const isDense = batch.recordCount === batch.lastOffsetDelta + 1;
      const plain = mayMatch && isDense ? plainRecords(batch) : undefined;
      if (plain !== undefined && !mayMatch?.(plain, batch.recordCount)) {
        const lastMs = batch.maxTimestamp;
        const ranges = passed?.ranges ?? [];
        ranges.push({ from: Math.max(first, batch.baseOffset), to: next });
        passed = { bytes: (passed?.bytes ?? 0) + plain.length, firstMs: passed?.firstMs ?? lastMs, lastMs, ranges };
        continue;
      }
      for (const record of readRecords(batch)) {
        if (record.offset >= first && record.offset < to)
          records.push(batch.isTransactional ? { ...record, isTransactional: true } : record);
        bytes += sizeOf(record);
      }
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error;
      const offsets = `Offsets ${batch.baseOffset} to ${batch.lastOffset} of ${nameOf(range)}`;
      yield { ...cut(), problem: `${offsets} cannot be read. ${error.message}` };
    }
    if (bytes >= PIECE_BYTES) yield cut();
  }
  if (next > given) yield cut();
}

/** Call for each batch in order. An aborted transaction spans from its first offset to its producer's next marker. */
export function visibilityIn({ abortedTransactions }: Fetched): (batch: RecordBatch) => boolean {
  const ahead = (abortedTransactions ?? []).toSorted((a, b) => b.firstOffset - a.firstOffset);
  const aborting = new Set<number>();
  return (batch) => {
    while (ahead.length > 0 && ahead.at(-1)!.firstOffset <= batch.lastOffset) aborting.add(ahead.pop()!.producerId);
    if (batch.isControl) aborting.delete(batch.producerId);
    return !batch.isControl && batch.recordCount > 0 && !(batch.isTransactional && aborting.has(batch.producerId));
  };
}

function plainRecords({ codec, records }: RecordBatch): Buffer {
  return bufferOf(decompress(codec, records, DECOMPRESSED_BYTES_MAX_DEFAULT));
}

function sizeOf({ key, value, headers }: LogRecord): number {
  let bytes = RECORD_OVERHEAD_BYTES + (key?.length ?? 0) + (value?.length ?? 0);
  for (const header of headers) bytes += RECORD_OVERHEAD_BYTES + header.key.length + (header.value?.length ?? 0);
  return bytes;
}
