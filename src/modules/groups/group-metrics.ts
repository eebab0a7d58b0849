import type { Registry } from 'prom-client';
import type { MetricTable } from '../../broker/metrics/collected-metric.ts';
import { registerGauge } from '../../broker/metrics/collected-metric.ts';
import type { GroupCoordinator } from './group-coordinator.ts';
import type { StandingGroup } from './progress/progress-watch.ts';

interface Groups extends Pick<GroupCoordinator, 'positions'> {
  stuck(): readonly StandingGroup[];
}

export const GROUP_METRICS: MetricTable<Groups> = { title: 'Consumer groups', register };

function register(registry: Registry, groups: Groups): void {
  registerGauge(
    registry,
    {
      name: 'consumer_group_lag',
      help: 'High watermark minus committed offset, for partitions hosted here and groups coordinated here or without a coordinator',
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
      help: 'Committed offset, for groups coordinated here or without a coordinator',
      watch: 'below the `flotilla_partition_high_watermark` of N minutes ago: the group lags by more than N minutes',
    },
    function* () {
      for (const { groupId: group, topic, partition, committedOffset } of groups.positions())
        yield { labels: { group, topic, partition }, value: committedOffset };
    },
  );
  registerGauge(
    registry,
    {
      name: 'consumer_group_stuck_partitions',
      help: 'Partitions in which a record has waited for over a minute without a commit, for groups that are coordinated here, have members and are stuck',
      watch: 'any',
    },
    () => groups.stuck().map(({ groupId: group, partitions }) => ({ labels: { group }, value: partitions.length })),
  );
}
