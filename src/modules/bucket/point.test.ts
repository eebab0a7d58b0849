import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  decodePoint,
  type Extent,
  encodePoint,
  firstOffset,
  type ObjectRange,
  type Point,
  type PointRow,
  restoredExtents,
} from './point.ts';

const uint32 = fc.integer({ min: 0, max: 0xffff_ffff });
const count = fc.maxSafeNat();
const topicId = fc.uint8Array({ minLength: 16, maxLength: 16 }).map((id) => Buffer.from(id).toString('base64url'));
const partition = fc.nat(0x7fff_ffff);

const offsets = { to: fc.integer({ min: 1 }), removeTo: count };
const maybe = <T>(value: fc.Arbitrary<T>) => fc.option(value, { nil: undefined, freq: 2 });
const compaction = fc.oneof(
  fc.constantFrom(undefined, { to: 0, removeTo: 0, logBytes: 0, isRunning: false }),
  fc.record({
    ...offsets,
    logBytes: count,
    isRunning: fc.boolean(),
    staleSinceMs: maybe(count),
    refresh: maybe(fc.record({ ...offsets, from: count })),
  }),
);

const point: fc.Arbitrary<Point> = fc
  .uniqueArray(fc.string({ minLength: 1 }), { minLength: 1, maxLength: 5 })
  .chain((keys) => {
    const place: fc.Arbitrary<ObjectRange> = fc.record({
      key: fc.constantFrom(...keys),
      position: uint32,
      sizeBytes: uint32,
      checksum: uint32,
    });
    const row: fc.Arbitrary<PointRow> = fc
      .record({
        offsets: fc.uniqueArray(count, { minLength: 1, maxLength: 6 }),
        places: fc.array(fc.record({ place, level: fc.nat(9) }), { minLength: 6, maxLength: 6 }),
        fields: fc.record({ topicId, partition, index: count, term: count, state: place, compaction }),
        logStartOffset: count,
        later: fc.nat(3),
      })
      .map(({ offsets, places, fields, logStartOffset, later }) => {
        const borders = offsets.sort((a, b) => a - b);
        const extents = borders.slice(1).map((next, i): Extent => {
          const { place, level } = places[i]!;
          return { ...place, level, base: borders[i]!, next };
        });
        const end = Math.max(borders.length - 1 - later, Math.min(1, borders.length - 1));
        return { ...fields, logStartOffset, logEndOffset: borders[end]!, extents };
      });
    return fc.record({
      number: count,
      clusterId: topicId,
      featureLevel: fc.nat(100),
      startedMs: count,
      metadata: fc.uint8Array({ maxLength: 2000 }),
      gaps: fc.array(fc.record({ topicId, partition, completeUntilMs: count, reason: fc.string() }), { maxLength: 3 }),
      objects: fc.constant(new Map(keys.map((key, i) => [key, i * 2 ** 33]))),
      rows: fc.array(row, { maxLength: 4 }),
    });
  });

describe('a recovery point', () => {
  it('survives encoding and decoding', async () => {
    await fc.assert(
      fc.property(point, (written) => {
        const read = decodePoint(encodePoint(written));
        expect({ ...read, metadata: Buffer.from(read.metadata) }).toEqual({
          ...written,
          metadata: Buffer.from(written.metadata),
        });
      }),
    );
  });

  it('is rejected if truncated or if any byte is changed', async () => {
    await fc.assert(
      fc.property(point, fc.nat(), fc.integer({ min: 1, max: 255 }), (written, at, change) => {
        const bytes = encodePoint(written);
        expect(() => decodePoint(bytes.subarray(0, at % bytes.length))).toThrow(/point/);
        bytes[at % bytes.length]! ^= change;
        expect(() => decodePoint(bytes)).toThrow(/point/);
      }),
    );
  });

  it('never has a hole in a log', () => {
    const place = { key: 'a', position: 0, sizeBytes: 1, checksum: 0, level: 0 };
    const row = {
      topicId: 'AAAAAAAAAAAAAAAAAAAAAA',
      partition: 0,
      index: 1,
      term: 1,
      logStartOffset: 7,
      logEndOffset: 20,
      state: place,
    };
    const encode = (extents: readonly Extent[]) =>
      encodePoint({
        number: 1,
        clusterId: 'c',
        featureLevel: 1,
        startedMs: 0,
        metadata: new Uint8Array(0),
        gaps: [],
        objects: new Map([['a', 1]]),
        rows: [{ ...row, extents }],
      });
    expect(() => encode([{ ...place, base: 5, next: 20 }])).not.toThrow();
    expect(() => encode([{ ...place, base: 5, next: 19 }])).toThrow('ends at its log end 20');
    expect(() =>
      encode([
        { ...place, base: 5, next: 10 },
        { ...place, base: 11, next: 20 },
      ]),
    ).toThrow('hole');
    expect(() => encode([10, 12].map((base) => ({ ...place, base, next: 20 })))).toThrow('overlap');
    const withMore = [5, 20].map((base) => ({ ...place, base, next: base + 15 }));
    expect(restoredExtents(decodePoint(encode(withMore)).rows[0]!)).toEqual(withMore.slice(0, 1));
    expect(firstOffset({ ...row, extents: [{ ...place, base: 5, next: 20 }] })).toBe(7);
    expect(firstOffset({ ...row, extents: [{ ...place, base: 9, next: 20 }] })).toBe(9);
    expect(firstOffset({ ...row, extents: [] })).toBe(20);
  });
});
