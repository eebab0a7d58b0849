import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { SkippedTime } from './skipped-time.ts';

test('a shortened limit selects exactly what is too old once the later skips are added to its age', async () => {
  const nowMs = 50;
  const skips = fc.array(fc.record({ atMs: fc.nat(nowMs), byMs: fc.nat(40) }), { maxLength: 4 });
  await fc.assert(
    fc.property(skips, fc.nat(150), (all, limitMs) => {
      const skipped = new SkippedTime();
      for (const { atMs, byMs } of all.toSorted((a, b) => a.atMs - b.atMs)) skipped.add(atMs, byMs);
      for (let storedMs = 0; storedMs <= nowMs; storedMs++) {
        const ageMs = all.reduce((sum, { atMs, byMs }) => sum + (storedMs < atMs ? byMs : 0), nowMs - storedMs);
        expect(nowMs - storedMs > skipped.shorten(limitMs, nowMs)).toBe(ageMs > limitMs);
      }
      expect(skipped.shorten(-1, nowMs)).toBe(-1);
    }),
  );
});
