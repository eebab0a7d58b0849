import { expect, it } from 'vitest';
import { batchesCommand, PartitionFixture } from '../../../../test/support/partition-fixture.ts';
import { encodeRecordBatch } from '../../../kafka-protocol/records.ts';
import { term } from '../../../std/brands.ts';
import { COMPACTION_FEATURE_LEVEL } from './compaction-state.ts';
import { PartitionCompaction } from './partition-compaction.ts';

const MEGABYTE = 2 ** 20;

it('PartitionCompaction does not wait for a large segment to fill, unless its records are too young', async () => {
  const fixture = new PartitionFixture({ settings: { segmentBytes: 1024 * MEGABYTE } });
  const replica = await fixture.start();
  const compaction = { dirtyShareMin: 0.5, lagMinMs: 100, lagMaxMs: Number.POSITIVE_INFINITY, deleteRetentionMs: 0 };
  const leader = new PartitionCompaction({
    group: { currentTerm: term(1), propose: (pieces) => void fixture.apply(Buffer.concat(pieces)) },
    replica,
    settings: () => ({ cleanupPolicy: 'compact', compaction, isExported: false }),
    featureLevel: () => COMPACTION_FEATURE_LEVEL,
    isReady: () => true,
    exportedOffset: () => undefined,
    nextTimeMs: () => -1,
  });
  const upsert = encodeRecordBatch([{ timestamp: 0, key: Buffer.from('key'), value: Buffer.alloc(MEGABYTE) }]);
  const decide = async (upserts: number, nowMs: number): Promise<number> => {
    for (let left = upserts; left > 0; left--) fixture.apply(batchesCommand([upsert]));
    await leader.maintain(nowMs, async () => undefined);
    return replica.compaction.to;
  };
  expect(await decide(15, 100)).toBe(0);
  expect(await decide(1, 99)).toBe(0);
  expect(await decide(0, 100)).toBe(15);
  await fixture.compact();
  expect(replica.log.sizeBytes).toBe(2 * upsert.length);
});
