/**
 * A partition is counted by its leader. While it has none, every replica counts it, so that alerts keep firing when a
 * quorum is lost.
 */
import type { Registry } from 'prom-client';
import { expectedInSync } from '../cluster/placement/expected-in-sync.ts';
import type { PartitionLog } from '../partition/partition-log.ts';
import type { Description } from './collected-metric.ts';
import { registerCounter, registerGauge, type Sample } from './collected-metric.ts';
import type { MetricSources } from './metric-sources.ts';
import { sumOf } from './sum-of.ts';

export function registerPartitionMetrics(registry: Registry, sources: MetricSources): void {
  registerReplicas(registry, sources);
  registerAvailability(registry, sources);
  registerLogs(registry, sources);
}

/** Metrics for all local replicas, leaders or not. */
function registerReplicas(
  registry: Registry,
  { cluster, raft, quarantinedReplicas, replacedReplicas, producerBudget }: MetricSources,
): void {
  registerGauge(registry, { name: 'partitions', help: 'Replicas of partitions on this broker' }, () =>
    sumOf(cluster.partitions(), () => 1),
  );
  registerGauge(registry, { name: 'partitions_led', help: 'Partitions that this broker leads' }, () =>
    sumOf(cluster.partitions(), ({ isLeader }) => Number(isLeader)),
  );
  registerGauge(
    registry,
    {
      name: 'replicas_behind',
      help: 'Replicas on this broker that are out of the ISR; falls to 0 as re-replication completes',
      watch: 'above 0 and not falling',
    },
    () =>
      sumOf(cluster.partitions(), ({ isLeader, groupId }) =>
        Number(!isLeader && raft.leaderOf(groupId)?.inSync.includes(cluster.brokerId) === false),
      ),
  );
  registerGauge(
    registry,
    {
      name: 'replica_size_bytes',
      help: 'Bytes of record batches in each replica on this broker, including incoming snapshot transfers',
      watch: 're-replication progress, against `flotilla_partition_size_bytes` (query above)',
    },
    function* () {
      for (const { topic, partition, sizeBytes, incomingBytes } of cluster.partitions())
        yield { labels: { topic, partition }, value: sizeBytes + incomingBytes };
    },
  );
  registerGauge(
    registry,
    {
      name: 'replicas_barred',
      help: 'Replicas on this broker that are quarantined after losing data on disk; they cannot vote or lead until repaired',
      watch: 'above 0',
    },
    () => quarantinedReplicas(),
  );
  registerCounter(
    registry,
    { name: 'replicas_replaced_total', help: 'Replicas replaced because they may have lost a Raft vote record' },
    () => replacedReplicas(),
  );
  registerGauge(
    registry,
    {
      name: 'producer_states',
      help: 'Producer states on this broker, one per idempotent producer and partition; limited by max.producer.states',
    },
    () => producerBudget?.count ?? 0,
  );
}

function registerAvailability(registry: Registry, { cluster, raft }: MetricSources): void {
  /** `isCounted` receives the ISR size, which is 0 for a leaderless partition. */
  const count = (
    description: Description,
    isCounted: (inSync: number, log: PartitionLog) => boolean | undefined,
  ): void =>
    registerGauge(registry, description, () =>
      sumOf(cluster.partitions(), (log) => {
        if (log.isLeader) return Number(isCounted(log.group.inSyncBrokers.length, log));
        return Number(raft.leaderOf(log.groupId) === undefined && isCounted(0, log));
      }),
    );
  registerGauge(
    registry,
    {
      name: 'partitions_leaderless',
      help: 'Offline partitions (no known leader). The controller counts the whole cluster; other brokers count those they host',
      watch: 'above 0 for longer than an election takes',
    },
    () => {
      const isLeaderless = ({ groupId }: Pick<PartitionLog, 'groupId'>): number =>
        Number(raft.leaderOf(groupId) === undefined);
      if (cluster.controllerId !== cluster.brokerId) return sumOf(cluster.partitions(), isLeaderless);
      return sumOf(cluster.image.topics.values(), ({ partitions }) => sumOf(partitions, isLeaderless));
    },
  );
  count(
    {
      name: 'partitions_under_replicated',
      help: 'Partitions with a replica out of the ISR, among those led here or leaderless',
      watch: 'above 0 while no broker restarts',
    },
    (inSync, log) => inSync < expectedInSync(cluster.image, log).length,
  );
  count(
    {
      name: 'partitions_at_min_isr',
      help: 'Partitions led here whose ISR is at the minimum for writes: min.insync.replicas or a majority, whichever is larger',
      watch: 'above 0: do not stop a broker. Topics with one replica always count',
    },
    (inSync, { inSyncMin }) => inSync === inSyncMin,
  );
  count(
    {
      name: 'partitions_under_min_isr',
      help: 'Partitions that reject writes because the ISR is below min.insync.replicas or a majority, among those led here or leaderless',
      watch: 'above 0',
    },
    (inSync, { inSyncMin }) => inSync < inSyncMin,
  );
}

function registerLogs(registry: Registry, { cluster, raft }: MetricSources): void {
  const ofPartition = (name: string, help: string, read: (log: PartitionLog) => number): void =>
    registerGauge(registry, { name, help: `${help}, for partitions led here or leaderless` }, function* () {
      for (const log of cluster.partitions()) {
        if (!log.isLeader && raft.leaderOf(log.groupId) !== undefined) continue;
        yield { labels: { topic: log.topic, partition: log.partition }, value: read(log) } satisfies Sample;
      }
    });
  ofPartition('partition_high_watermark', 'Offset after the last committed record', (log) => log.highWatermark);
  ofPartition('partition_log_start_offset', 'Offset of the first record', (log) => log.logStartOffset);
  ofPartition('partition_size_bytes', 'Bytes of record batches', (log) => log.sizeBytes);
  ofPartition('partition_leader_epoch', 'Raft term', (log) => log.leaderEpoch);
}
