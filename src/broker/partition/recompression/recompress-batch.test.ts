import { expect, test } from 'vitest';
import { compress } from '../../../kafka-protocol/compress.ts';
import { Codec } from '../../../kafka-protocol/compression.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import type { InspectionLimits } from '../../../kafka-protocol/inspect-batch.ts';
import { KIND } from '../../../kafka-protocol/job-kinds.ts';
import { encodeRecordBatch, type NewRecord } from '../../../kafka-protocol/records.ts';
import { recompressBatch } from './recompress-batch.ts';

const LIMITS = { produceVersion: 9, batchBytesMax: 100_000, decompressedBytesMax: 1_000_000, logAppendTime: false };
const HEADER = { producerId: 7, producerEpoch: 2, baseSequence: 40, isTransactional: true, leaderEpoch: 0 };
const RECORDS: NewRecord[] = [
  { timestamp: 900, key: Buffer.from('a'), value: Buffer.alloc(500), headers: [{ key: 'h', value: null }] },
  { timestamp: 100, key: Buffer.from('b'), value: null },
];

function batchOf(codec: Codec, records = RECORDS, change = (bytes: Uint8Array) => bytes): Uint8Array {
  return encodeRecordBatch(records, {
    ...HEADER,
    compression: { codec, compress: (bytes) => change(compress(codec, bytes, 3)) },
  });
}

const convert = (batch: Uint8Array, codec: Codec, limits: Partial<InspectionLimits> = {}) =>
  recompressBatch(batch, { limits: { ...LIMITS, ...limits }, codec, level: 3 }).result;

test('gives the batch that its producer would have sent with the other codec', () => {
  for (const from of Object.values(Codec)) {
    for (const to of Object.values(Codec)) {
      const bytes = Uint8Array.from(batchOf(to));
      expect(convert(batchOf(from), to)).toEqual({
        kind: 'recompressed',
        bytes,
        kinds: KIND.normal | KIND.keyed,
        maxTimestamp: 900,
      });
    }
  }
});

test.each([Codec.gzip, Codec.snappy, Codec.lz4, Codec.zstd])('refuses corrupt and exploding codec %i', (codec) => {
  const truncated = batchOf(codec, RECORDS, (bytes) => bytes.subarray(0, -6));
  const exploding = batchOf(codec, [{ timestamp: 1, value: Buffer.alloc(LIMITS.decompressedBytesMax) }]);
  for (const batch of [truncated, exploding]) {
    expect(convert(batch, Codec.none)).toMatchObject({ kind: 'refused', errorCode: ErrorCode.INVALID_RECORD });
  }
});

test('applies max.message.bytes to the result', () => {
  const { length } = batchOf(Codec.none);
  expect(convert(batchOf(Codec.lz4), Codec.none, { batchBytesMax: length }).kind).toBe('recompressed');
  expect(convert(batchOf(Codec.lz4), Codec.none, { batchBytesMax: length - 1 }).kind).toBe('oversized');
});

test('lets an old producer write to a zstd topic, but not send zstd itself', () => {
  expect(convert(batchOf(Codec.gzip), Codec.zstd, { produceVersion: 3 }).kind).toBe('recompressed');
  expect(convert(batchOf(Codec.zstd), Codec.gzip, { produceVersion: 3 })).toMatchObject({
    errorCode: ErrorCode.UNSUPPORTED_COMPRESSION_TYPE,
  });
});

test('validates timestamps and keys, and lists a limited number of records', () => {
  expect(convert(batchOf(Codec.lz4), Codec.gzip, { timestampMinMs: 500 })).toMatchObject({
    errorCode: ErrorCode.INVALID_TIMESTAMP,
    badRecords: [{ index: 1 }],
  });
  const keyless = batchOf(Codec.lz4, new Array(10_001).fill({ timestamp: 1 }));
  const result = convert(keyless, Codec.gzip, { needsKeys: true });
  expect(result.kind === 'refused' && [result.message, result.badRecords?.length]).toEqual([
    expect.stringMatching(/^10001 of 10001 records have no key/),
    10_000,
  ]);
});
