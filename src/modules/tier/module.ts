import { DOCTOR, type TieredTopic } from '../../admin-api/doctor.ts';
import { serve } from '../../admin-api/serve.ts';
import type { Cluster } from '../../broker/cluster/cluster.ts';
import { sumOf } from '../../broker/metrics/sum-of.ts';
import type { BrokerCore, BrokerModule } from '../../broker/module.ts';
import type { Tier } from './tier.ts';
import { tierFindings } from './tier-findings.ts';
import { TIER_METRICS } from './tier-metrics.ts';

/** Tiered topics. The backup starts the tier, because only the cluster that owns the bucket may change it. */
export function tierModule({ cluster }: BrokerCore, tier: Tier | undefined): BrokerModule {
  if (tier === undefined) return { start: () => ({ commands: [serve(DOCTOR.tiers, () => [])] }) };
  return {
    partitionHooks: {
      cold: tier.cold,
      confirmTiered: tier.confirm,
      onRemoteDamage: (partition, damage) => tier.foundDamage(partition, damage),
    },
    memoryPools: () => tier.memoryPools(),
    start: () => ({
      commands: [serve(DOCTOR.tiers, () => tieredTopics(tier, cluster))],
      metrics: (registry) => TIER_METRICS.register(registry, tier),
      findings: () => tierFindings(tier, cluster.brokerId),
      stop: () => tier.stop(),
    }),
  };
}

function tieredTopics(tier: Tier, cluster: Cluster): TieredTopic[] {
  const topics = new Map<string, TieredTopic>();
  for (const led of tier.partitions()) {
    if (!led.isTiered) continue;
    const { topic, partition, extents } = led;
    const { localBytes = 0, storedBytes = 0, waitingBytes = 0 } = topics.get(topic) ?? {};
    topics.set(topic, {
      topic,
      localBytes: localBytes + (cluster.partition(topic, partition)?.sizeBytes ?? 0),
      storedBytes: storedBytes + sumOf(extents, ({ sizeBytes }) => sizeBytes),
      waitingBytes: waitingBytes + (led.untiered()?.sizeBytes ?? 0),
    });
  }
  return [...topics.values()];
}
