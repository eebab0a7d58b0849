import type { Registry } from 'prom-client';
import {
  type MetricTable,
  registerCounter,
  registerGauge,
  type Sample,
} from '../../broker/metrics/collected-metric.ts';
import type { ShareCounts } from '../../kafka-protocol/messages/share-group-offsets.ts';
import type { ShareServices } from './share-services.ts';

type Sources = Pick<ShareServices, 'shares' | 'sessions'>;

export const QUEUE_METRICS: MetricTable<Sources> = { title: 'Share groups', register };

function register(registry: Registry, sources: Sources): void {
  function* samples(label: string, names: readonly (keyof ShareCounts)[]): Generator<Sample> {
    for (const share of sources.shares.all()) {
      const { groupId: group, log } = share.host;
      const { counts } = share.progress();
      for (const name of names)
        yield { labels: { group, topic: log.topic, partition: log.partition, [label]: name }, value: counts[name] };
    }
  }
  registerGauge(
    registry,
    {
      name: 'share_group_records',
      help: 'Unfinished records of the partitions led here, by state: waiting, running, delayed by a backoff, or archiving until their dead letters are written',
      watch: 'growth',
    },
    () => samples('state', ['waiting', 'running', 'delayed', 'archiving']),
  );
  registerCounter(
    registry,
    {
      name: 'share_group_outcomes_total',
      help: 'Records accepted, retried, dead, or deleted before they were processed. The count moves with the leader, so take the maximum across brokers',
      watch: 'dead, deleted',
    },
    () => samples('outcome', ['accepted', 'retried', 'dead', 'deleted']),
  );
  registerGauge(
    registry,
    { name: 'share_sessions', help: 'Members of share groups that fetch from this broker' },
    () => sources.sessions.count,
  );
}
