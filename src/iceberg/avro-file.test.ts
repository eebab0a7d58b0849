import { crc32 } from 'node:zlib';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { SeededRandom } from '../std/seeded-random.ts';
import { AvroFileWriter, openAvroFile } from './avro-file.ts';
import { idMap, list, optional, record, required } from './avro-schema.ts';
import { ByteSink } from './byte-sink.ts';
import { toLong } from './exact-json.ts';

const SCHEMA = record('thing', [
  required(1, 'id', 'long'),
  optional(2, 'name', 'string'),
  required(3, 'inner', record('inner', [optional(4, 'flag', 'boolean'), optional(5, 'ratio', 'double')])),
  optional(6, 'sizes', idMap(7, 8, 'long')),
  optional(9, 'offsets', list(10, 'long')),
]);

function write(schema: typeof SCHEMA, values: readonly unknown[]): Uint8Array {
  const writer = new AvroFileWriter(schema, { note: 'ü' }, new SeededRandom(1));
  for (const value of values) writer.add(value);
  return writer.finish();
}

describe('AvroFileWriter and openAvroFile()', () => {
  it('round-trip values, including 64-bit numbers', async () => {
    const long = fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n }).map(toLong);
    const thing = fc.record(
      {
        id: long,
        name: fc.string({ unit: 'grapheme' }),
        inner: fc.record({ flag: fc.boolean(), ratio: fc.double() }, { requiredKeys: [] }),
        sizes: fc.array(fc.tuple(fc.nat(), long)).map((entries) => new Map(entries)),
        offsets: fc.array(long),
      },
      { requiredKeys: ['id', 'inner'] },
    );
    await fc.assert(
      fc.property(fc.array(thing), (things) => {
        const file = openAvroFile(write(SCHEMA, things));
        expect([...file.blocks(SCHEMA)].flat()).toEqual(things.map((each) => ({ ...each, inner: { ...each.inner } })));
        expect(file.metadata.get('note')).toBe('ü');
      }),
      { seed: 3, numRuns: 100 },
    );
  });

  it('match fields by id when they are renamed, reordered, added or missing', () => {
    const bytes = write(SCHEMA, [{ id: 5, name: 'a', inner: { ratio: 0.5 }, sizes: new Map([[1, 2]]) }]);
    const wanted = record('other', [
      optional(99, 'unheard', 'string'),
      required(3, 'nested', record('n', [optional(5, 'share', 'double')])),
      required(1, 'key', 'long'),
    ]);
    expect([...openAvroFile(bytes).blocks(wanted)]).toEqual([[{ key: 5, nested: { share: 0.5 } }]]);
  });

  it('report invalid input', () => {
    const bytes = write(SCHEMA, [{ id: 5, inner: {} }]);
    expect(() => openAvroFile(Buffer.from('PAR1'))).toThrow('Not an Avro file');
    expect(() => [...openAvroFile(bytes.subarray(0, -20)).blocks(SCHEMA)]).toThrow();
    bytes[bytes.length - 1]! ^= 1;
    expect(() => [...openAvroFile(bytes).blocks(SCHEMA)]).toThrow('A block of an Avro file is corrupt');
  });
});

it("reads other engines' snappy and zstd blocks", () => {
  const schema = record('thing', [required(1, 'id', 'long')]);
  const read = (codec: string, hex: string): unknown[] => {
    const header = new AvroFileWriter(schema, { 'avro.codec': codec }, new SeededRandom(1)).finish();
    const block = new ByteSink();
    block.long(1);
    block.bytes(Buffer.from(hex, 'hex'));
    return [...openAvroFile(Buffer.concat([header, block.take(), header.subarray(-16)])).blocks(schema)].flat();
  };
  // Both have the literal 0e, which is Avro's 7. The zstd frame omits its size, as Java's do.
  expect(read('snappy', `01000e${crc32(Uint8Array.of(0x0e)).toString(16)}`)).toEqual([{ id: 7 }]);
  expect(read('zstandard', '28b52ffd00580900000e')).toEqual([{ id: 7 }]);
  expect(() => read('snappy', '01000e00000000')).toThrow('corrupt');
  expect(() => read('bzip2', '')).toThrow('write.avro.compression-codec');
});
