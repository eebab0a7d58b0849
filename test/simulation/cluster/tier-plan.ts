/** The tiered storage settings that a seed draws. */
import type { BrokerConfig } from '../../../src/broker/config/broker-config.ts';
import type { Draw } from './draw.ts';

export interface TierPlan {
  readonly topicConfigs: Readonly<Record<string, string>>;
  readonly overrides: Partial<BrokerConfig>;
}

/** The share among clusters that have a bucket. */
const SHARE = 0.6;

export function drawTier(draw: Draw): TierPlan | undefined {
  if (!draw('tier').chance(SHARE)) return undefined;
  return {
    topicConfigs: {
      'remote.storage.enable': 'true',
      'segment.bytes': `${draw('segment.bytes').pick([2_000, 10_000])}`,
      // 0: every closed segment leaves the disks once it is in the bucket.
      'local.retention.bytes': `${draw('local.retention.bytes').pick([0, 0, 20_000])}`,
    },
    overrides: {
      'remote.log.manager.task.interval.ms': draw('remote.log.manager.task.interval.ms').pick([50, 300, 1_000]),
      'remote.fetch.max.wait.ms': draw('remote.fetch.max.wait.ms').pick([5, 100, 500]),
    },
  };
}
