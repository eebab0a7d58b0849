import { expect, it } from 'vitest';
import type { TieredReplica } from './stored-parts.ts';
import { storedParts } from './stored-parts.ts';
import type { TieredExtent } from './tiered-extent.ts';

const extent = (base: number, next: number) =>
  ({ base, next, sizeBytes: next - base, maxTimestampMs: 1 }) as TieredExtent;

it('counts each byte of a restored partition once while it is copied from the backup into the bucket', () => {
  const replica = { log: { segments: [], localStartOffset: 128 }, tier: { extents: [extent(0, 62)], endOffset: 62 } };
  const parts = storedParts(replica as unknown as TieredReplica, [extent(0, 64), extent(64, 128)]);
  expect(parts.map(({ baseOffset, sizeBytes }) => [baseOffset, sizeBytes])).toEqual([
    [0, 62],
    [62, 2],
    [64, 64],
  ]);
});
