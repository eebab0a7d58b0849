import type { Registry } from 'prom-client';
import { METADATA_GROUP_ID } from '../../std/brands.ts';
import { registerGauge } from './collected-metric.ts';
import type { MetricSources } from './metric-sources.ts';
import { sumOf } from './sum-of.ts';

const SECONDS_PER_MS = 0.001;

export function registerClusterMetrics(registry: Registry, sources: MetricSources): void {
  const { cluster, raft, isDiskFull } = sources;
  const voters = () => raft.get(METADATA_GROUP_ID)?.membership.voters ?? [];
  registerGauge(
    registry,
    { name: 'cluster_registered_brokers', help: 'Registered brokers, online or offline' },
    () => cluster.image.brokers.size,
  );
  registerGauge(
    registry,
    {
      name: 'cluster_live_brokers',
      help: 'Brokers with a live session, as seen here',
      watch: 'below `flotilla_cluster_registered_brokers`',
    },
    () => {
      return cluster.liveBrokers().length;
    },
  );
  registerGauge(
    registry,
    {
      name: 'cluster_metadata_voters',
      help: 'Voters in the metadata quorum; a majority must be online',
    },
    () => voters().length,
  );
  registerGauge(
    registry,
    {
      name: 'cluster_live_metadata_voters',
      help: 'Metadata voters that this broker sees as online',
      watch: 'half of `flotilla_cluster_metadata_voters` or fewer: no quorum',
    },
    () => sumOf(voters(), ({ brokerId }) => Number(brokerId === cluster.brokerId || raft.isBrokerLive(brokerId))),
  );
  registerGauge(
    registry,
    {
      name: 'cluster_is_controller',
      help: '1 on the controller',
      watch: 'a sum other than 1 over all brokers',
    },
    () => (cluster.controllerId === cluster.brokerId ? 1 : 0),
  );
  registerGauge(
    registry,
    {
      name: 'cluster_metadata_applied_index',
      help: 'Index of the last metadata entry applied here',
      watch: 'one broker lagging the others',
    },
    () => cluster.image.appliedIndex,
  );
  registerGauge(
    registry,
    {
      name: 'cluster_disk_full',
      help: '1 for each broker whose disk is full, as seen here. It receives no records; produce requests fail unless a quorum has space',
      watch: '1',
    },
    function* () {
      for (const broker of cluster.image.brokers.keys())
        yield { labels: { broker }, value: Number(isDiskFull(broker)) };
    },
  );
  registerTime(registry, sources);
}

function registerTime(registry: Registry, { time }: MetricSources): void {
  registerGauge(
    registry,
    {
      name: 'cluster_time_disagreement_seconds',
      help: 'How long no majority of metadata voters has been known to agree on the time; 0 while a majority agrees. Time-based deletion is paused meanwhile',
      watch: 'above 0 for minutes',
    },
    () => time.disagreementMs() * SECONDS_PER_MS,
  );
  registerGauge(
    registry,
    {
      name: 'clock_offset_seconds',
      help: "How far this broker's clock is ahead of the time agreed by a majority of metadata voters; absent without agreement",
      watch: 'more than a minute: the broker uses the agreed time instead',
    },
    function* () {
      const offsetMs = time.ownOffsetMs();
      if (offsetMs !== undefined) yield { value: offsetMs * SECONDS_PER_MS };
    },
  );
}
