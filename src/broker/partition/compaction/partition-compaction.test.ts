import { expect, it } from 'vitest';
import { batchesCommand, PartitionFixture } from '../../../../test/support/partition-fixture.ts';
import { encodeRecordBatch } from '../../../kafka-protocol/records.ts';
import { term } from '../../../std/brands.ts';
import type { TopicSettings } from '../../config/topic-settings.ts';
import { COMPACTION_FEATURE_LEVEL, SECOND_RULES_FEATURE_LEVEL } from './compaction-state.ts';
import { PartitionCompaction, type PartitionCompactionOptions } from './partition-compaction.ts';

const MEGABYTE = 2 ** 20;
const EAGER = { dirtyShareMin: 0, lagMinMs: 0, lagMaxMs: 0, deleteRetentionMs: 0 };

function leaderOf(
  fixture: PartitionFixture,
  compaction: TopicSettings['compaction'],
  featureLevel: () => number,
  nextTimeMs = (): number => -1,
): PartitionCompaction {
  const propose: PartitionCompactionOptions['group']['propose'] = (pieces, done) => {
    const result = fixture.apply(Buffer.concat(pieces));
    done({ kind: 'applied', result, index: fixture.machine.appliedIndex, term: term(1) });
  };
  return new PartitionCompaction({
    group: { currentTerm: term(1), propose },
    replica: fixture.machine,
    clock: fixture.time,
    settings: () => ({ cleanupPolicy: 'compact', compaction, isExported: false }),
    featureLevel,
    isReady: () => true,
    exportedOffset: () => undefined,
    nextTimeMs,
  });
}

function write(fixture: PartitionFixture, key: string, value: string | null, timeMs = 0): void {
  const record = { timestamp: timeMs, key: Buffer.from(key), value: value === null ? null : Buffer.from(value) };
  fixture.apply(batchesCommand([encodeRecordBatch([record])], timeMs));
}

async function compactDurably(fixture: PartitionFixture): Promise<void> {
  await fixture.compact();
  fixture.machine.checkpointDurable((await fixture.checkpoint()).index);
}

it.each(['finishes', 'is stuck'])('PartitionCompaction changes its rules after a follower %s', async (follower) => {
  const fixture = new PartitionFixture();
  const replica = await fixture.start();
  let level = SECOND_RULES_FEATURE_LEVEL - 1;
  const leader = leaderOf(fixture, EAGER, () => level);
  const rulesWhen = async (followerAt: number): Promise<number> => {
    await leader.maintain(1, async () => followerAt);
    await compactDurably(fixture);
    return replica.compaction.rules;
  };
  for (const value of ['1', '2', '3']) write(fixture, 'key', value);
  expect([await rulesWhen(0), await rulesWhen(2)]).toEqual([1, 1]);
  level++;
  expect(await rulesWhen(0)).toBe(1);
  if (follower === 'is stuck') await fixture.time.runFor(600_001);
  expect(await rulesWhen(follower === 'is stuck' ? 0 : 2)).toBe(2);
});

it('PartitionCompaction does not wait for a large segment to fill, unless its records are too young', async () => {
  const fixture = new PartitionFixture({ settings: { segmentBytes: 1024 * MEGABYTE } });
  const replica = await fixture.start();
  const compaction = { dirtyShareMin: 0.5, lagMinMs: 100, lagMaxMs: Number.POSITIVE_INFINITY, deleteRetentionMs: 0 };
  const leader = leaderOf(fixture, compaction, () => COMPACTION_FEATURE_LEVEL);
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
