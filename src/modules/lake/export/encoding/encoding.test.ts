import { gzipSync } from 'node:zlib';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { TableError } from '../../../../iceberg/table-error.ts';
import type { Field, TableSchema } from '../../../../iceberg/table-schema.ts';
import { RecordBatch, stampedHeader } from '../../../../kafka-protocol/record-batch.ts';
import {
  type BatchOptions,
  encodeRecordBatch,
  type NewRecord,
  readRecords,
} from '../../../../kafka-protocol/records.ts';
import { ParquetReader, type Row } from '../../../../parquet/parquet-reader.ts';
import type { EncodedFile, EncodeResult, EncodeTask, RecordSlice } from '../encoder.ts';
import { rejectFingerprint } from '../reject-fingerprint.ts';
import { initialColumns } from './initial-columns.ts';
import { InlineEncoder } from './inline-encoder.ts';
import { decompressPage, pageCompression } from './page-codec.ts';
import { FILES_MAX } from './task-output.ts';
import { HEADERS_MAX } from './walk-records.ts';

const DAY_MS = 86_400_000;
const encoder = new InlineEncoder();
const rawSchema: TableSchema = { type: 'struct', 'schema-id': 0, fields: initialColumns('raw') };
const text = (value: string) => Buffer.from(value);
const contentOf = ({ content }: EncodedFile): Uint8Array => Buffer.concat(content);
const rowsOf = (file: EncodedFile): Row[] => new ParquetReader(contentOf(file), decompressPage).rows();

function records(count: number, timestamp = (index: number) => index): NewRecord[] {
  return Array.from({ length: count }, (_, index) => ({ timestamp: timestamp(index), value: text(`value ${index}`) }));
}

function slice(from: number, to: number, ...batches: readonly Uint8Array[]): RecordSlice {
  return { partition: 0, from, to, batches };
}

async function encode(slices: readonly RecordSlice[], options: Partial<EncodeTask> = {}) {
  const task: EncodeTask = {
    mode: 'raw',
    schema: rawSchema,
    partitionSpec: 'none',
    slices,
    rejected: new Set(),
    ...options,
  };
  return filesOf(await encoder.encode(task));
}

function filesOf(result: EncodeResult) {
  if (result.kind !== 'files') throw new Error(`Got ${JSON.stringify(result)}`);
  return result;
}

describe('raw tables', () => {
  const gzip: BatchOptions = { compression: { codec: 1, compress: (bytes) => gzipSync(bytes) } };
  const zstd: BatchOptions = { compression: { codec: 4, compress: pageCompression.compress } };

  it('have exactly the requested records, however batches, slices and pieces are split', async () => {
    const batch = fc.record({ count: fc.integer({ min: 1, max: 20 }), codec: fc.constantFrom({}, gzip, zstd) });
    const log = fc.array(batch, { minLength: 1, maxLength: 8 });
    await fc.assert(
      fc.property(log, fc.nat(), fc.nat(), fc.array(fc.nat(), { maxLength: 4 }), async (batches, a, b, cuts) => {
        let end = 100;
        const bytes = Buffer.concat(
          batches.map(({ count, codec }) => {
            const baseOffset = end;
            end += count;
            return encodeRecordBatch(records(count), { baseOffset, ...codec });
          }),
        );
        const [from, last] = [a, b].map((any) => 100 + (any % (end - 100))).sort((x, y) => x - y);
        const to = last! + 1;
        const positions = [0, ...cuts.map((cut) => cut % bytes.length).sort((x, y) => x - y), bytes.length];
        const pieces = positions.slice(1).map((position, index) => bytes.subarray(positions[index], position));
        const { files } = await encode([{ partition: 7, from: from!, to, batches: pieces }]);
        const offsets = files.flatMap(rowsOf).map((row) => row.offset);
        expect(offsets).toEqual(Array.from({ length: to - from! }, (_, index) => from! + index));
      }),
      { numRuns: 60 },
    );
  });

  it('keep key, value, headers and time of a record, and are ordered by partition and offset', async () => {
    const first: NewRecord = { timestamp: 1_790_000_000_123, key: text('k'), value: null };
    const headers = [
      { key: 'a', value: text('1') },
      { key: 'b', value: null },
    ];
    const batch = encodeRecordBatch([first, { timestamp: -1, key: null, value: text('v'), headers }]);
    const { files, skipped } = await encode([{ ...slice(0, 2, batch), partition: 3 }, slice(1, 2, batch)]);
    const [file] = files;
    expect(skipped).toBe(0);
    expect(rowsOf(file!).map(({ partition, offset }) => [partition, offset])).toEqual([
      [0, 1],
      [3, 0],
      [3, 1],
    ]);
    expect(rowsOf(file!).slice(1)).toEqual([
      { partition: 3, offset: 0, timestamp: 1_790_000_000_123_000, key: text('k'), value: null, headers: [] },
      {
        partition: 3,
        offset: 1,
        timestamp: -1000,
        key: null,
        value: text('v'),
        headers: [
          { key: text('a'), value: text('1') },
          { key: text('b'), value: null },
        ],
      },
    ]);
    expect(file).toMatchObject({
      recordCount: 3,
      partition: [],
      sizeBytes: contentOf(file!).length,
      splitOffsets: [4],
    });
    const bounds = [1, 2, 3, 5].map((id) => {
      const { lowerBound, upperBound } = file!.columns.get(id)!;
      return [lowerBound, upperBound].map((bound) => bound && Buffer.from(bound).toString('hex'));
    });
    expect(bounds).toEqual([
      ['00000000', '03000000'],
      ['0000000000000000', '0100000000000000'],
      ['18fcffffffffffff', '78c027dafe5b0600'],
      [undefined, undefined],
    ]);
  });

  it('spread records over files by their time, rounded down before 1970', async () => {
    const times = [-1, 0, -DAY_MS, DAY_MS - 1, -DAY_MS - 1, Number.MAX_SAFE_INTEGER, Date.UTC(2024, 1, 29)];
    const batch = encodeRecordBatch(records(times.length, (index) => times[index]!));
    const partitions = async (partitionSpec: EncodeTask['partitionSpec']) => {
      const { files } = await encode([slice(0, times.length, batch)], { partitionSpec });
      return files
        .flatMap((file) => rowsOf(file).map((row) => [row.offset, ...file.partition]))
        .sort((a, b) => Number(a[0]) - Number(b[0]));
    };
    expect(await partitions('day')).toEqual([-1, 0, -1, 0, -2, 89_478_485, 19_782].map((day, offset) => [offset, day]));
    expect((await partitions('hour'))[5]).toEqual([5, 2 ** 31 - 1]);
    expect((await partitions('month')).map((pair) => pair[1])).toEqual([-1, 0, -1, 0, -1, 2_939_805, 649]);
    expect((await partitions('year')).map((pair) => pair[1])).toEqual([-1, 0, -1, 0, -1, 244_983, 54]);
  });

  it('skip control batches and earlier rejects, and use LogAppendTime', async () => {
    const control = encodeRecordBatch(records(1), { baseOffset: 3, isControl: true, isTransactional: true });
    const data = RecordBatch.at(encodeRecordBatch(records(4), { baseOffset: 4 }))!;
    const stamp = { baseOffset: 4, leaderEpoch: 1, maxTimestamp: 5000, logAppendTime: true };
    const appended = Buffer.concat([stampedHeader(data, stamp), data.records]);
    const rejectAt = (offset: number, timestampMs: number, value: string) =>
      rejectFingerprint({
        partition: 0,
        offset,
        timestampMs,
        key: null,
        value: text(value),
        headers: Uint8Array.of(0),
      });
    const rejected = new Set([
      ...[rejectAt(1, 1, 'value 1'), rejectAt(6, 5000, 'value 2'), rejectAt(7, 5000, 'value 3')],
      ...[rejectAt(0, 0, 'another value'), rejectAt(2, 77, 'value 2')],
    ]);
    const result = await encode([slice(0, 8, encodeRecordBatch(records(3)), control, appended)], { rejected });
    expect(result.skipped).toBe(1);
    expect(rowsOf(result.files[0]!).map((row) => [row.offset, row.timestamp])).toEqual([
      [0, 0],
      [2, 2000],
      [4, 5_000_000],
      [5, 5_000_000],
    ]);
  });

  it('turn an undecodable batch into one reject, and continue', async () => {
    const broken = encodeRecordBatch(records(3), {
      ...gzip,
      compression: { codec: 1, compress: () => text('no gzip') },
    });
    const slices = [slice(1, 4, broken, encodeRecordBatch(records(2), { baseOffset: 3 }))];
    const { files, rejects } = await encode(slices);
    expect(rowsOf(files[0]!).map((row) => row.offset)).toEqual([3]);
    expect(rejects).toMatchObject([{ partition: 0, offset: 1, key: null, value: new Uint8Array(broken) }]);
    expect(rejects[0]!.reason).toMatch(/^The record batch of offsets 1 to 2 cannot be read: /);
    expect((await encode(slices, { rejected: new Set(rejects.map(rejectFingerprint)) })).rejects).toEqual([]);
  });

  it('limit the number of headers, and keep all of them in the reject of a record with more', async () => {
    const headers = Array.from({ length: HEADERS_MAX + 1 }, (_, index) => ({ key: `${index % 7}`, value: null }));
    const [most, tooMany] = [headers.slice(1), headers];
    const batch = encodeRecordBatch([most, tooMany, []].map((headers, timestamp) => ({ timestamp, headers })));
    const { files, rejects } = await encode([slice(0, 3, batch)]);
    const [first, last, ...others] = rowsOf(files[0]!);
    expect([(first!.headers as unknown[]).length, last!.offset, others.length]).toEqual([HEADERS_MAX, 2, 0]);
    expect(rejects).toMatchObject([{ offset: 1, key: null, value: null }]);
    expect(rejects[0]!.reason).toBe('The record has 100001 headers, and 100000 is the most that a table gets');
    const again = encodeRecordBatch([{ timestamp: 1, headers: rejects[0]!.headers! }]);
    const keys = readRecords(RecordBatch.at(again)!)[0]!.headers.map(({ key }) => key);
    expect(keys.join()).toBe(headers.map(({ key }) => key).join());
  });

  it('are written across gaps that compaction left, wherever a slice is cut', async () => {
    const batches = [2, 8].map((baseOffset) => encodeRecordBatch(records(2), { baseOffset }));
    for (let cut = 1; cut < 10; cut++) {
      const halves = [slice(0, cut, ...batches), slice(cut, 10, ...batches)];
      const { files } = await encode(halves.map((half) => ({ ...half, hasGaps: true })));
      expect(files.flatMap(rowsOf).map(({ offset }) => Number(offset))).toEqual([2, 3, 8, 9]);
    }
  });

  it('are not written from corrupt or missing data', async () => {
    const [first, second] = [encodeRecordBatch(records(3)), encodeRecordBatch(records(3), { baseOffset: 3 })];
    const damaged = Uint8Array.from(second);
    damaged[damaged.length - 3]! ^= 1;
    await expect(encode([slice(0, 6, first, damaged)])).rejects.toThrow('batch at offset 3 of partition 0 is corrupt');
    await expect(encode([slice(0, 6, first)])).rejects.toThrow('Offset 3 of partition 0 is missing');
    await expect(encode([slice(0, 6, second)])).rejects.toThrow('Offset 0 of partition 0 is missing');
    await expect(encode([slice(0, 6, first, second.subarray(0, -1))])).rejects.toThrow(
      'Offset 3 of partition 0 is missing',
    );
    await expect(encode([slice(0, 3, first), slice(2, 3, first)])).rejects.toThrow(
      'Two slices of partition 0 have offset 2',
    );
  });

  it('request smaller tasks if timestamps span too many files', async () => {
    const batch = encodeRecordBatch(records(FILES_MAX + 1, (index) => index * DAY_MS));
    const task = (to: number): EncodeTask => {
      return {
        mode: 'raw',
        schema: rawSchema,
        partitionSpec: 'day',
        slices: [slice(0, to, batch)],
        rejected: new Set(),
      };
    };
    expect(await encoder.encode(task(FILES_MAX + 1))).toEqual({ kind: 'split' });
    expect(filesOf(await encoder.encode(task(FILES_MAX))).files).toHaveLength(FILES_MAX);
  });

  it('use the field ids of their schema, and fail on incompatible columns', async () => {
    const batch = encodeRecordBatch(records(1));
    const change = (change: (field: Field) => Field, ...more: Field[]): Partial<EncodeTask> => {
      return { schema: { ...rawSchema, fields: [...rawSchema.fields.map(change), ...more].reverse() } };
    };
    const region: Field = { id: 41, name: 'region', required: false, type: 'decimal(9,2)' };
    const { files } = await encode(
      [slice(0, 1, batch)],
      change((field) => ({ ...field, id: field.id + 100 }), region),
    );
    expect([...files[0]!.columns.keys()].sort()).toEqual([101, 102, 103, 104, 105, 8, 9].sort());
    expect(rowsOf(files[0]!)[0]).toMatchObject({ offset: 0, value: text('value 0') });
    for (const [name, update, message] of [
      ['offset', { type: 'string' }, 'Column offset has type string but must be long'],
      ['key', { required: true }, 'Column key is required, but not every record has one'],
      ['key', { name: 'owner', required: true }, 'Column owner is required, but records have no value for it'],
    ] as const) {
      const attempt = encode(
        [slice(0, 1, batch)],
        change((field) => (field.name === name ? { ...field, ...update } : field)),
      );
      await expect(attempt).rejects.toThrow(new TableError('unsupported', message));
    }
  });
});

describe('merge()', () => {
  it('writes one file, sorted by partition and offset, with the current schema', async () => {
    const parts = [0, 1, 2].map((part) => encodeRecordBatch(records(10), { baseOffset: part * 10 }));
    const encoded: EncodedFile[] = [];
    for (const part of [2, 0, 1]) {
      const slices = [1, 0].map((partition) => ({ ...slice(part * 10, part * 10 + 10, parts[part]!), partition }));
      encoded.push((await encode(slices, { partitionSpec: 'day' })).files[0]!);
    }
    const fields = [
      ...rawSchema.fields.filter(({ name }) => name !== 'key'),
      { id: 50, name: 'new', required: false, type: 'long' },
    ];
    const merged = await encoder.merge({ ...rawSchema, fields: fields as Field[] }, encoded.map(contentOf));
    const rows = rowsOf(merged);
    expect(rows.map(({ partition, offset }) => Number(partition) * 30 + Number(offset))).toEqual([...Array(60).keys()]);
    expect(
      rows.every((row) => Buffer.from(row.value as Uint8Array).toString() === `value ${Number(row.offset) % 10}`),
    ).toBe(true);
    expect(Object.keys(rows[0]!)).toEqual(['partition', 'offset', 'timestamp', 'value', 'headers']);
    expect(merged).toMatchObject({ partition: [0], recordCount: 60 });
    expect(merged.columns.get(2)).toEqual({
      ...merged.columns.get(2),
      valueCount: 60,
      lowerBound: Uint8Array.of(0, 0, 0, 0, 0, 0, 0, 0),
      upperBound: Uint8Array.of(29, 0, 0, 0, 0, 0, 0, 0),
    });
  });

  it('widens columns, and rejects files of different partitions', async () => {
    const fields: Field[] = [...initialColumns('json'), { id: 20, name: 'n', required: false, type: 'int' }];
    const schema: TableSchema = { type: 'struct', 'schema-id': 1, fields };
    const batch = encodeRecordBatch([
      { timestamp: 0, value: text('{"n":-5}') },
      { timestamp: DAY_MS, value: text('{"n":6}') },
    ]);
    const { files } = await encode([slice(0, 2, batch)], { mode: 'json', schema, partitionSpec: 'day' });
    const wider = {
      ...schema,
      fields: fields.map((field) => (field.name === 'n' ? { ...field, type: 'long' as const } : field)),
    };
    const merged = await encoder.merge(wider, [contentOf(files[0]!), contentOf(files[0]!)]);
    expect(rowsOf(merged).map((row) => row.n)).toEqual([-5, -5]);
    expect(merged.columns.get(20)!.lowerBound).toEqual(Uint8Array.of(251, 255, 255, 255, 255, 255, 255, 255));
    await expect(encoder.merge(schema, files.map(contentOf))).rejects.toThrow(
      'Files of partitions [0] and [1] cannot be merged',
    );
  });
});
