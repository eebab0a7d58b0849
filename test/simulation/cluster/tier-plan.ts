/** The tiered storage settings that a seed draws. */
import type { BrokerConfig } from '../../../src/broker/config/broker-config.ts';
import type { SeededRandom } from '../../../src/std/seeded-random.ts';

export interface TierPlan {
  readonly topicConfigs: Readonly<Record<string, string>>;
  readonly overrides: Partial<BrokerConfig>;
}

/** The share among clusters that have a bucket. */
const SHARE = 0.6;

export function drawTier(random: SeededRandom): TierPlan | undefined {
  if (!random.chance(SHARE)) return undefined;
  return {
    topicConfigs: {
      'remote.storage.enable': 'true',
      'segment.bytes': `${random.pick([2_000, 10_000])}`,
      // 0: every closed segment leaves the disks once it is in the bucket.
      'local.retention.bytes': `${random.pick([0, 0, 20_000])}`,
    },
    overrides: {
      'remote.log.manager.task.interval.ms': random.pick([50, 300, 1_000]),
      'remote.fetch.max.wait.ms': random.pick([5, 100, 500]),
    },
  };
}
