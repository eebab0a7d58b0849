import type { TieredTopic } from '../../admin-api/doctor.ts';
import type { Cluster } from '../../broker/cluster/cluster.ts';
import { sumOf } from '../../broker/metrics/sum-of.ts';
import type { Tier } from './tier/tier.ts';

export function tieredTopics(tier: Tier, cluster: Cluster): TieredTopic[] {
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
