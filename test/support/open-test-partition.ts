import { Partition, type PartitionOptions } from '../../src/broker/partition/partition.ts';
import type { MeteredBudget } from '../../src/broker/partition/producers/producer-limits.ts';
import { answerRecompression } from '../../src/broker/partition/recompression/recompression-calls.ts';
import { Recompressor } from '../../src/broker/partition/recompression/recompressor.ts';
import { TieredLog } from '../../src/broker/partition/tier/tiered-log.ts';
import { FLOOR_LEVEL } from '../../src/std/feature-level.ts';
import { SILENT_LOG } from '../../src/std/log.ts';
import type { PartitionFixture } from './partition-fixture.ts';

export const UNMETERED_BUDGET: MeteredBudget = { limit: 400_000, meter: { rejected() {}, evicted() {} } };

/** A partition on the fixture's replica. By default no module is attached, and nothing holds back a deletion. */
export function openTestPartition(
  { stateMachine, resources }: Pick<PartitionFixture, 'stateMachine' | 'resources'>,
  options: Pick<PartitionOptions, 'group' | 'settings'> & Partial<PartitionOptions>,
): Partition {
  const { topicId = 'AAAAAAAAAAAAAAAAAAAAAQ', partition = 3 } = options;
  const thread = { call: answerRecompression, async close(): Promise<void> {} };
  return new Partition({
    stateMachine,
    resources,
    topic: 'orders',
    topicId,
    partition,
    producerIdExpirationMs: 86_400_000,
    producerBudget: UNMETERED_BUDGET,
    featureLevel: () => FLOOR_LEVEL,
    hold: undefined,
    jobKeeper: undefined,
    expiresFutureTimestamps: false,
    records: new TieredLog(stateMachine, { topicId, partition }),
    confirmSettings: (done) => done(true),
    isRetentionPaused: () => false,
    confirmTiered: undefined,
    isSpaceShort: () => false,
    restored: undefined,
    askTransaction: undefined,
    vetoCommit: undefined,
    idBudget: undefined,
    validatesCompressed: true,
    recompressor: new Recompressor(thread, { ...resources, log: SILENT_LOG }),
    onLeadershipChanged: undefined,
    ...options,
  });
}
