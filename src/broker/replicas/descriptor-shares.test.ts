import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { shareDescriptors } from './descriptor-shares.ts';

const CONFIG = { 'max.connections': 10_000, 'wal.max.bytes': 2 ** 28, 'wal.segment.bytes': 2 ** 26 };

test('shareDescriptors() grants the full limits when there are enough descriptors', () => {
  const wanted = { clientConnections: 10_000, partitionFiles: 2_048, httpConnections: 256 };
  expect(shareDescriptors(20_000, CONFIG)).toEqual(wanted);
  expect(shareDescriptors(Number.POSITIVE_INFINITY, CONFIG)).toEqual(wanted);
});

test('shareDescriptors() never exceeds the process limit, and gives each use a share', async () => {
  await fc.assert(
    fc.property(fc.integer({ min: 0, max: 30_000 }), (descriptorsMax) => {
      const shares = shareDescriptors(descriptorsMax, CONFIG);
      if (shares === undefined) {
        expect(descriptorsMax).toBeLessThan(256);
        return;
      }
      const { clientConnections, partitionFiles, httpConnections } = shares;
      expect(clientConnections + partitionFiles + httpConnections).toBeLessThanOrEqual(descriptorsMax - 128);
      expect(Math.min(clientConnections, partitionFiles, httpConnections)).toBeGreaterThan(0);
    }),
  );
});
