import type { Registry } from 'prom-client';
import {
  type MetricTable,
  registerCounter,
  registerGauge,
  type Sample,
} from '../../broker/metrics/collected-metric.ts';
import type { ShareCounts } from '../../kafka-protocol/messages/share-group-offsets.ts';
import { runningMs, waitingMs } from './health/job-ages.ts';
import type { SharePartition } from './share-partition.ts';
import type { ShareServices } from './share-services.ts';

type Sources = Pick<ShareServices, 'shares' | 'sessions'>;

export const QUEUE_METRICS: MetricTable<Sources> = { title: 'Share groups', register };

function register(registry: Registry, sources: Sources): void {
  function* samples(label: string, names: readonly (keyof ShareCounts)[]): Generator<Sample> {
    for (const share of sources.shares.all()) {
      const { counts } = share.progress();
      for (const name of names) yield { labels: { ...labelsOf(share), [label]: name }, value: counts[name] };
    }
  }
  const perShare = (read: (share: SharePartition) => number): Sample[] =>
    sources.shares.all().map((share) => ({ labels: labelsOf(share), value: read(share) }));
  registerGauge(
    registry,
    {
      name: 'share_group_records',
      help: 'Unfinished records of the partitions led here, by state: waiting, running, delayed by a backoff, or archiving until their dead letters are written',
      watch: 'growth',
    },
    () => samples('state', ['waiting', 'running', 'delayed', 'archiving']),
  );
  registerGauge(
    registry,
    {
      name: 'share_group_scheduled_records',
      help: 'Delayed jobs that are not due. They are no backlog, so share_group_records leaves them out',
    },
    () => perShare((share) => share.scheduler?.scheduledCount ?? 0),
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
  registerCounter(
    registry,
    {
      name: 'share_group_schedule_mismatches_total',
      help: 'How often the log did not have the delayed jobs that a group had counted, although no deletion or transaction explains it. The event delayed-jobs-mismatch has the offsets',
      watch: 'above 0',
    },
    () => sources.shares.blockMismatches,
  );
  registerGauge(
    registry,
    {
      name: 'share_group_dying',
      help: '1 if at least five recent records, and a tenth of all, were rejected or ran out of attempts',
      watch: '1',
    },
    () => perShare(({ health }) => Number(health.dying !== undefined)),
  );
  registerGauge(
    registry,
    {
      name: 'share_group_failing',
      help: '1 if several records have failed, and none has been accepted for a minute',
      watch: '1',
    },
    () => perShare(({ health }) => Number(health.failing !== undefined)),
  );
  registerGauge(registry, { name: 'share_group_paused', help: '1 if the group is paused' }, () =>
    perShare(({ permits }) => Number(permits.isPaused)),
  );
  registerGauge(
    registry,
    {
      name: 'share_group_limited',
      help: "1 if the group's rate limit or its limit on concurrency has made jobs wait within the last minute",
    },
    () => perShare(({ permits: { heldBy } }) => Number(heldBy === 'rate' || heldBy === 'concurrency')),
  );
  registerGauge(
    registry,
    {
      name: 'share_group_oldest_waiting_seconds',
      help: 'How long the oldest available record has waited for a member. A backoff or a delay does not count, and a new leader starts from 0',
      watch: 'growth',
    },
    () => perShare((share) => waitingMs(share) / 1000),
  );
  registerGauge(
    registry,
    {
      name: 'share_group_oldest_running_seconds',
      help: 'How long a member has held the oldest lock',
      watch: 'above the duration of your longest job',
    },
    () => perShare((share) => runningMs(share) / 1000),
  );
  registerGauge(
    registry,
    { name: 'share_sessions', help: 'Members of share groups that fetch from this broker' },
    () => sources.sessions.count,
  );
}

function labelsOf({ host: { groupId, log } }: SharePartition): Record<string, string | number> {
  return { group: groupId, topic: log.topic, partition: log.partition };
}
