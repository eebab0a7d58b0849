import type { OffsetSpan } from '../../broker/partition/shares/offset-ranges.ts';
import { ByteReader } from '../../kafka-protocol/byte-reader.ts';
import { type RecordBatch, withRecords } from '../../kafka-protocol/record-batch.ts';

/** Copying a smaller batch costs more than sending all of it. */
const TRIMMED_BYTES_MIN = 4096;
const UNCOMPRESSED = 0;

/** For each batch that has been trimmed, where its records start and the last one ends. */
const positions = new WeakMap<RecordBatch, Uint32Array>();

/**
 * Leaves out the records that a member has not acquired, in the form that compaction gives a batch. Otherwise a member
 * that takes ten records at a time would receive a batch of a thousand a hundred times.
 */
export function trimBatch(batch: RecordBatch, acquired: readonly OffsetSpan[], count: number): Uint8Array {
  const { baseOffset, recordCount, sizeBytes, codec, lastOffsetDelta } = batch;
  const isPlain = codec === UNCOMPRESSED && recordCount === lastOffsetDelta + 1;
  if (!isPlain || sizeBytes < TRIMMED_BYTES_MIN || 2 * count > recordCount) return batch.bytes;
  // The new checksum must not vouch for corrupt bytes.
  if (!positions.has(batch) && !batch.isCrcValid()) return batch.bytes;
  const at = positions.get(batch) ?? positionsIn(batch);
  positions.set(batch, at);
  const pieces = acquired.map(({ from, to }) => batch.records.subarray(at[from - baseOffset], at[to - baseOffset]));
  return withRecords(batch, UNCOMPRESSED, pieces.length === 1 ? pieces[0]! : Buffer.concat(pieces), count);
}

function positionsIn({ records, recordCount }: RecordBatch): Uint32Array {
  const reader = new ByteReader(records);
  const at = new Uint32Array(recordCount + 1);
  for (let index = 1; index <= recordCount; index++) {
    reader.skip(reader.uvarint() / 2);
    at[index] = records.length - reader.remaining;
  }
  return at;
}
