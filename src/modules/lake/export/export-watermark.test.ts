import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { decodeWatermark, encodeWatermark } from './export-watermark.ts';

const offset = fc.maxSafeNat();

test('a watermark survives encoding and decoding', async () => {
  const ranges = fc.array(fc.record({ partition: fc.nat(999), from: offset, to: offset }), { maxLength: 5 });
  const watermark = fc.record({
    clusterId: fc.constant('UuUNrpDl-UKVstAEmLusNQ'),
    topicId: fc.constant('9RF0mnfxSFmY6m7s9WIYhw'),
    exporterId: fc.constant('a1'),
    first: fc.dictionary(fc.nat(999).map(String), offset),
    next: fc.dictionary(fc.nat(999).map(String), fc.record({ offset, epoch: fc.integer({ min: -1 }) })),
    completeUntilMs: offset,
    lost: ranges,
    withoutRows: fc.dictionary(fc.nat(999).map(String), offset, { minKeys: 1 }),
    earlier: ranges,
    earlierRejects: ranges,
  });
  await fc.assert(
    fc.property(watermark, (drawn) => {
      const next = new Map(Object.entries(drawn.next).map(([partition, value]) => [Number(partition), value]));
      const first = new Map(Object.entries(drawn.first).map(([partition, value]) => [Number(partition), value]));
      const withoutRows = new Map(
        Object.entries(drawn.withoutRows).map(([partition, value]) => [Number(partition), value]),
      );
      const given = { ...drawn, first, next, withoutRows };
      const decoded = decodeWatermark(encodeWatermark(given));
      expect(decoded).toEqual(given);
    }),
  );
});

test('incomplete or malformed properties are not a watermark', () => {
  const identity = { clusterId: 'a', topicId: 'b', exporterId: 'c', earlier: [], earlierRejects: [] };
  const whole = encodeWatermark({ ...identity, first: new Map(), next: new Map(), completeUntilMs: 0, lost: [] });
  expect(decodeWatermark(whole)).toBeDefined();
  for (const key of whole.keys()) {
    if (key === 'lost-offsets' || key === 'earlier-rows') continue;
    expect(decodeWatermark(new Map([...whole].filter(([name]) => name !== key)))).toBeUndefined();
  }
  expect(decodeWatermark(new Map([...whole, ['next-offsets', '0:1@2,x']]))).toBeUndefined();
});
