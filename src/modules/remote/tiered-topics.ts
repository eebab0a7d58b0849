import type { TieredTopic } from '../../admin-api/doctor.ts';
import type { MetricSources } from '../../broker/metrics/metric-sources.ts';
import { sumOf } from '../../broker/metrics/sum-of.ts';

export function tieredTopics({ tier, cluster }: Pick<MetricSources, 'tier' | 'cluster'>): TieredTopic[] {
  const topics = new Map<string, TieredTopic>();
  for (const led of tier?.partitions() ?? []) {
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
