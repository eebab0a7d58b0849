import type { Registry } from 'prom-client';
import type { MetricTable } from '../../broker/metrics/collected-metric.ts';
import { registerGauge } from '../../broker/metrics/collected-metric.ts';
import type { GroupCoordinator } from './group-coordinator.ts';

type Groups = Pick<GroupCoordinator, 'positions'>;

export const GROUP_METRICS: MetricTable<Groups> = { title: 'Consumer groups', register };

function register(registry: Registry, groups: Groups): void {
  registerGauge(
    registry,
    {
      name: 'consumer_group_lag',
      help: 'Records behind the committed offset, of groups coordinated here or without a coordinator, in partitions with a replica here',
      watch: 'growth',
    },
    function* () {
      for (const { groupId: group, topic, partition, committedOffset, highWatermark } of groups.positions()) {
        if (highWatermark === undefined) continue;
        yield { labels: { group, topic, partition }, value: Math.max(0, highWatermark - committedOffset) };
      }
    },
  );
  registerGauge(
    registry,
    {
      name: 'consumer_group_offset',
      help: 'Committed offset, of groups coordinated here or without a coordinator',
      watch: 'where `flotilla_partition_high_watermark` was minutes ago: the group is behind by more',
    },
    function* () {
      for (const { groupId: group, topic, partition, committedOffset } of groups.positions())
        yield { labels: { group, topic, partition }, value: committedOffset };
    },
  );
}
