/**
 * Partitions and consumer groups. A partition is counted by its leader; while it has none, by every broker that holds a
 * replica, so that no alarm goes quiet when a quorum is lost.
 */
import type { Registry } from 'prom-client';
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

/** What this broker holds, whoever leads it. */
function registerReplicas(
  registry: Registry,
  { cluster, raft, barredReplicas, replacedReplicas, producerBudget }: MetricSources,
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
      help: 'Replicas of this broker that their leaders do not count as in sync; falls to 0 while a broker is filled again',
      watch: 'above 0 for long, without falling',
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
      help: 'Bytes of record batches in each replica of this broker, with those that arrive to fill it again',
      watch: 'a refill, against `flotilla_partition_size_bytes`, as above',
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
      help: 'Replicas of this broker that neither vote nor lead because a disk lost something of them that is not repaired yet',
      watch: 'above 0',
    },
    () => barredReplicas(),
  );
  registerCounter(
    registry,
    { name: 'replicas_replaced_total', help: 'Replicas that may have forgotten a vote and were given a successor' },
    () => replacedReplicas(),
  );
  registerGauge(
    registry,
    {
      name: 'producer_states',
      help: 'Idempotent producers that the replicas of this broker remember, once per partition; max.producer.states limits them',
    },
    () => producerBudget?.count ?? 0,
  );
}

function registerAvailability(registry: Registry, { cluster, raft }: MetricSources): void {
  /** `isCounted` gets how many replicas are in sync: none where nobody leads. */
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
      help: 'Partitions without a known leader, which take and give no records: of the whole cluster on the controller, else those with a replica here',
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
      help: 'Partitions with a replica that is not in sync, of those led here or without a leader',
      watch: 'above 0 while no broker restarts',
    },
    (inSync, { group }) => inSync < group.membership.voters.length,
  );
  count(
    {
      name: 'partitions_at_min_isr',
      help: 'Partitions led here that take records, but will not when one more replica falls behind: as many are in sync as min.insync.replicas and a majority ask for',
      watch: 'above 0: stop no broker now. Topics with one replica always count',
    },
    (inSync, { inSyncMin }) => inSync === inSyncMin,
  );
  count(
    {
      name: 'partitions_under_min_isr',
      help: 'Partitions that take no records because fewer replicas are in sync than min.insync.replicas or a majority ask for, of those led here or without a leader',
      watch: 'above 0',
    },
    (inSync, { inSyncMin }) => inSync < inSyncMin,
  );
}

function registerLogs(registry: Registry, { cluster, raft }: MetricSources): void {
  const ofPartition = (name: string, help: string, read: (log: PartitionLog) => number): void =>
    registerGauge(registry, { name, help: `${help}, of partitions led here or without a leader` }, function* () {
      for (const log of cluster.partitions()) {
        if (!log.isLeader && raft.leaderOf(log.groupId) !== undefined) continue;
        yield { labels: { topic: log.topic, partition: log.partition }, value: read(log) } satisfies Sample;
      }
    });
  ofPartition('partition_high_watermark', 'Offset behind the last record', (log) => log.highWatermark);
  ofPartition('partition_log_start_offset', 'Offset of the first record', (log) => log.logStartOffset);
  ofPartition('partition_size_bytes', 'Bytes of record batches', (log) => log.sizeBytes);
  ofPartition('partition_leader_epoch', 'Raft term', (log) => log.leaderEpoch);
}
