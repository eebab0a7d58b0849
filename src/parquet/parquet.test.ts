import { gunzipSync, gzipSync } from 'node:zlib';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { fromBigEndian, toBigEndian } from '../std/big-endian.ts';
import type { ValueType } from '../std/column-types.ts';
import type { ParquetFile } from './assemble-file.ts';
import type { Column } from './columns.ts';
import { type PageCompression, type PageDecompress, ParquetError } from './format.ts';
import { ParquetReader } from './parquet-reader.ts';
import { ParquetWriter, type ParquetWriterOptions } from './parquet-writer.ts';

const gzip: PageCompression = { codec: 'gzip', compress: (bytes) => gzipSync(bytes, { level: 1 }) };
const gunzip: PageDecompress = (_, bytes) => gunzipSync(bytes);

const headers: Column = {
  id: 7,
  name: 'headers',
  required: false,
  type: 'list',
  children: [
    {
      id: 8,
      name: 'element',
      required: false,
      type: 'struct',
      children: [
        { id: 9, name: 'key', required: false, type: 'string' },
        { id: 10, name: 'value', required: false, type: 'binary' },
      ],
    },
  ],
};
const column = (id: number, type: ValueType, required = false): Column => ({ id, name: type, required, type });

function write(
  columns: readonly Column[],
  fill: (writer: ParquetWriter) => void,
  options?: Partial<ParquetWriterOptions>,
) {
  const writer = new ParquetWriter(columns, { compression: gzip, ...options });
  fill(writer);
  return writer.finish();
}

const bytesOf = ({ content }: ParquetFile): Uint8Array => Buffer.concat(content);
const read = (file: ParquetFile) => new ParquetReader(bytesOf(file), gunzip);
const text = (value: string) => Buffer.from(value);
const int64 = (value: bigint) => {
  const bytes = Buffer.alloc(8);
  bytes.writeBigInt64LE(value);
  return new Uint8Array(bytes);
};

describe('ParquetWriter', () => {
  const row = fc.record({
    boolean: fc.option(fc.boolean()),
    int: fc.integer(),
    long: fc.option(fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n })),
    double: fc.option(fc.double({ noNaN: true })),
    string: fc.option(fc.string({ unit: 'grapheme' })),
    binary: fc.option(fc.uint8Array({ maxLength: 100 })),
    headers: fc.option(
      fc.array(fc.option(fc.record({ key: fc.option(fc.string()), value: fc.option(fc.uint8Array()) })), {
        maxLength: 4,
      }),
    ),
  });
  const columns = [
    column(1, 'boolean'),
    column(2, 'int', true),
    column(3, 'long'),
    column(4, 'double'),
    column(5, 'string'),
    column(6, 'binary'),
    headers,
  ];

  it('round-trips rows over several row groups', async () => {
    const rows = fc.array(row, { minLength: 1, maxLength: 150 });
    await fc.assert(
      fc.property(rows, fc.constantFrom(1, 5000, 2 ** 20), (given, rowGroupBytes) => {
        const file = write(
          columns,
          (writer) => {
            for (const values of given) {
              if (values.boolean !== null) writer.leaf(0).boolean(values.boolean);
              writer.leaf(1).int(values.int);
              if (values.long !== null) writer.leaf(2).bigLong(values.long);
              if (values.double !== null) writer.leaf(3).double(values.double);
              if (values.string !== null) writer.leaf(4).bytes(text(values.string));
              if (values.binary !== null) writer.leaf(5).bytes(values.binary);
              const [key, value] = [writer.leaf(6), writer.leaf(7)];
              if (values.headers === null || values.headers.length === 0) {
                for (const leaf of [key, value]) leaf.absent(values.headers === null ? 0 : 1);
              }
              values.headers?.forEach((header, index) => {
                const repetition = index === 0 ? 0 : 1;
                const missing = header === null ? 2 : 3;
                if (typeof header?.key === 'string') {
                  const bytes = text(header.key);
                  key.bytes(bytes, 0, bytes.length, repetition);
                } else key.absent(missing, repetition);
                if (header?.value) value.bytes(header.value, 0, header.value.length, repetition);
                else value.absent(missing, repetition);
              });
              writer.endRow();
              if (values.int % 7 === 0) writer.flush();
            }
          },
          { rowGroupBytes },
        );
        const back = read(file);
        expect(file.rowCount).toBe(given.length);
        expect(back.rowCount).toBe(given.length);
        expect(file.sizeBytes).toBe(bytesOf(file).length);
        const plain = (value: unknown) => (value instanceof Uint8Array ? [...value] : value);
        back.rows().forEach((actual, index) => {
          const { long, string, binary, headers: list, ...same } = given[index]!;
          const { boolean = null, int, double = null } = actual;
          expect({ boolean, int, double }).toEqual(same);
          expect(actual.long == null ? null : BigInt(actual.long as number)).toBe(long);
          expect(plain(actual.string ?? null)).toEqual(string === null ? null : [...text(string)]);
          expect(plain(actual.binary ?? null)).toEqual(plain(binary));
          expect(
            (actual.headers as (object | null)[] | null)?.map((header) => header && Object.values(header).map(plain)) ??
              null,
          ).toEqual(
            list?.map(
              (header) => header && [header.key === null ? null : [...text(header.key)], plain(header.value)],
            ) ?? null,
          );
        });
      }),
      { numRuns: 60 },
    );
  });

  it('writes decimals of every precision, with the bounds that manifests need', async () => {
    const decimals = fc.integer({ min: 1, max: 38 }).chain((precision) => {
      const max = 10n ** BigInt(precision) - 1n;
      return fc.tuple(
        fc.constant(`decimal(${precision},1)` as const),
        fc.array(fc.bigInt({ min: -max, max }), { minLength: 1 }),
      );
    });
    await fc.assert(
      fc.property(decimals, ([type, values]) => {
        const fill = (writer: ParquetWriter) => {
          for (const value of values) {
            writer.leaf(0).integer(value);
            if (value % 3n === 0n) writer.flush();
            writer.endRow();
          }
        };
        const file = write([column(1, type)], fill, { rowGroupBytes: 1 });
        expect(read(file).columns).toEqual([column(1, type)]);
        expect(
          read(file)
            .rows()
            .map((row) => BigInt(row[type] as number)),
        ).toEqual(values);
        const sorted = values.toSorted((a, b) => Number(a - b));
        const { lowerBound, upperBound } = file.columns.get(1)!;
        expect([lowerBound!, upperBound!].map(fromBigEndian)).toEqual([sorted[0], sorted.at(-1)]);
      }),
    );
    expect([127n, 128n, -128n, -129n].map((value) => [...toBigEndian(value)])).toEqual([
      [127],
      [0, 128],
      [128],
      [255, 127],
    ]);
  });

  it('omits unwritten columns, and fills gaps with nulls', () => {
    const file = write(
      [column(1, 'long', true), column(2, 'string'), column(3, 'double')],
      (writer) => {
        for (let index = 0; index < 10; index++) {
          writer.leaf(0).long(index);
          if (index === 7) writer.leaf(2).double(0.5);
          writer.endRow();
        }
      },
      { rowGroupBytes: 1 },
    );
    const back = read(file);
    expect(back.columns.map(({ name }) => name)).toEqual(['long', 'double']);
    expect(back.rows().map((values) => values.double)).toEqual([
      null,
      null,
      null,
      null,
      null,
      null,
      null,
      0.5,
      null,
      null,
    ]);
    expect(file.columns.get(3)).toMatchObject({ valueCount: 10, nullCount: 9 });
    expect(file.columns.has(2)).toBe(false);
  });

  it('rejects a null in a required column', () => {
    const writer = new ParquetWriter([column(1, 'long', true), column(2, 'int')], { compression: gzip });
    writer.leaf(0).long(1);
    writer.endRow();
    writer.leaf(1).int(1);
    writer.endRow();
    expect(() => writer.finish()).toThrow('Column long must have a value');
  });

  it('computes bounds over all row groups', () => {
    const file = write(
      [column(1, 'long'), column(2, 'double'), column(3, 'string'), column(4, 'timestamptz'), column(5, 'boolean')],
      (writer) => {
        for (const [long, double, string] of [
          [5n, 0, 'b'],
          [-(2n ** 60n), 1.5, 'c'.repeat(40)],
          [2n ** 62n + 1n, -0, '\u{1f600}'],
          [7n, 1, '\uffee'],
        ] as const) {
          writer.leaf(0).bigLong(long);
          writer.leaf(1).double(double);
          writer.leaf(2).bytes(text(string));
          writer.leaf(3).long(-1000);
          writer.leaf(4).boolean(true);
          writer.endRow();
        }
      },
      { rowGroupBytes: 1 },
    );
    const bounds = (id: number) => [file.columns.get(id)!.lowerBound, file.columns.get(id)!.upperBound];
    expect(bounds(1)).toEqual([int64(-(2n ** 60n)), int64(2n ** 62n + 1n)]);
    expect(bounds(2).map((bytes) => Buffer.from(bytes!).readDoubleLE())).toEqual([-0, 1.5]);
    // Byte order, which differs from UTF-16 order here.
    expect(bounds(3).map((bytes) => Buffer.from(bytes!).toString())).toEqual(['b', '\u{1f600}']);
    expect(bounds(4)).toEqual([int64(-1000n), int64(-1000n)]);
    expect(bounds(5)).toEqual([Uint8Array.of(1), Uint8Array.of(1)]);
  });

  it.each([
    ['c'.repeat(16), 'c'.repeat(16)],
    ['c'.repeat(17), `${'c'.repeat(15)}d`],
    [`${'c'.repeat(15)}\ud7ff!`, `${'c'.repeat(15)}\ue000`],
    [`${'c'.repeat(15)}\u{10ffff}!`, `${'c'.repeat(14)}d`],
    ['\u{10ffff}'.repeat(17), undefined],
  ])('shortens the upper bound of %j to %j', (largest, expected) => {
    const file = write([column(1, 'string')], (writer) => {
      writer.leaf(0).bytes(text(largest));
      writer.endRow();
    });
    const { lowerBound, upperBound } = file.columns.get(1)!;
    expect(upperBound === undefined ? undefined : Buffer.from(upperBound).toString()).toBe(expected);
    expect(Buffer.from(lowerBound!).toString()).toBe([...largest].slice(0, 16).join(''));
  });
});

describe('ParquetReader', () => {
  const file = bytesOf(
    write([column(1, 'long', true), column(2, 'string')], (writer) => {
      for (let index = 0; index < 100; index++) {
        writer.leaf(0).long(index * 1e12);
        writer.leaf(1).bytes(text(`text ${index}`));
        writer.endRow();
      }
    }),
  );

  it('throws a ParquetError or reads the same rows, whichever byte is corrupt', () => {
    const whole = new ParquetReader(file, gunzip).rows();
    const footerStart = file.length - 8 - Buffer.from(file).readUInt32LE(file.length - 8);
    for (let at = 0; at < file.length; at++) {
      const damaged = Uint8Array.from(file);
      damaged[at]! ^= 0x15;
      let rows: unknown;
      try {
        rows = new ParquetReader(damaged, gunzip).rows();
      } catch (error) {
        expect(error, `byte ${at}`).toBeInstanceOf(ParquetError);
        continue;
      }
      // The footer has no checksum, so a corrupt name goes unnoticed.
      if (at < footerStart) expect(rows, `byte ${at}`).toEqual(whole);
    }
  });

  it('rejects files from other writers', () => {
    const other = Buffer.from(file);
    other.write('sardinex', other.indexOf('flotilla'));
    expect(() => new ParquetReader(other, gunzip)).toThrow(/made by sardinex version .*, not by Flotilla/);
    expect(() => new ParquetReader(file.subarray(0, -1), gunzip)).toThrow('is truncated or not a Parquet file');
  });
});
