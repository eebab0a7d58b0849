/** The worker thread's work on one batch: it validates it, and may give it another codec. It decompresses once. */
import { compress } from '../../../kafka-protocol/compress.ts';
import { Codec, decompress } from '../../../kafka-protocol/compression.ts';
import { type Inspection, inspectBatch } from '../../../kafka-protocol/inspect-batch.ts';
import { RECORD_BATCH_HEADER_BYTES, withRecords } from '../../../kafka-protocol/record-batch.ts';
import { assert } from '../../../std/assert.ts';
import type { RecompressionTask, ValidationTask } from './recompression-task.ts';

/** The list is copied to the broker's thread, and a small batch can expand to millions of records. */
const LISTED_RECORDS_MAX = 10_000;

type Found = Pick<Extract<Inspection, { kind: 'accepted' }>, 'maxTimestamp' | 'kinds'>;

export type Recompressed =
  | ({ readonly kind: 'valid' } & Found)
  | ({ readonly kind: 'recompressed'; readonly bytes: Uint8Array } & Found)
  /** The batch is valid as it arrived, but exceeds `max.message.bytes` with the new codec. */
  | { readonly kind: 'oversized'; readonly sizeBytes: number; readonly maxTimestamp: number }
  | Extract<Inspection, { kind: 'refused' }>;

interface Work {
  readonly result: Recompressed;
  /** Measures the effort. */
  readonly workBytes: number;
}

/** Never throws for anything that a client can send. */
export function validateBatch(records: Uint8Array, { limits }: ValidationTask): Work {
  const inspection = inspectBatch(records, { ...limits, listedRecordsMax: LISTED_RECORDS_MAX });
  if (inspection.kind === 'refused') return { result: inspection, workBytes: limits.decompressedBytesMax };
  const { maxTimestamp, kinds, walkedBytes = limits.decompressedBytesMax } = inspection;
  return { result: { kind: 'valid', maxTimestamp, kinds }, workBytes: walkedBytes };
}

/** Never throws for anything that a client can send. */
export function recompressBatch(records: Uint8Array, { limits, codec, level }: RecompressionTask): Work {
  const inspection = inspectBatch(records, { ...limits, keepsRecords: true, listedRecordsMax: LISTED_RECORDS_MAX });
  // It may have expanded to the limit before it was refused.
  if (inspection.kind === 'refused') return { result: inspection, workBytes: limits.decompressedBytesMax };
  const { batch, maxTimestamp, kinds } = inspection;
  const plain = inspection.decompressed!;
  const workBytes = plain.length;
  const packed = compress(codec, plain, level);
  const sizeBytes = RECORD_BATCH_HEADER_BYTES + packed.length;
  if (sizeBytes > limits.batchBytesMax) return { result: { kind: 'oversized', sizeBytes, maxTimestamp }, workBytes };
  const bytes = withRecords(batch, codec, packed);
  // The producer's checksum ends here, so nothing else would notice if a record had changed.
  const isIntact =
    codec === Codec.none ||
    Buffer.compare(decompress(codec, bytes.subarray(RECORD_BATCH_HEADER_BYTES), limits.decompressedBytesMax), plain) ===
      0;
  assert(isIntact, `Compression codec ${codec} changed the records`);
  return { result: { kind: 'recompressed', bytes, maxTimestamp, kinds }, workBytes };
}
