/** Tiered storage metrics, named after their equivalents in Kafka. */
import type { Registry } from 'prom-client';
import type { MetricTable } from '../../broker/metrics/collected-metric.ts';
import {
  registerCounter,
  registerGauge,
  registerHistogram,
  type Sample,
} from '../../broker/metrics/collected-metric.ts';
import type { TierablePartition } from '../../broker/partition/tier/tierable-partition.ts';
import type { Tier } from './tier.ts';

const SECONDS_PER_MS = 0.001;

export const TIER_METRICS: MetricTable<Tier> = { title: 'Tiered topics', register };

function register(registry: Registry, tier: Tier): void {
  registerRequests(registry, tier);
  registerReads(registry, tier);
  const gauges: Readonly<
    Record<string, [help: string, read: (partition: TierablePartition) => number, watch?: string]>
  > = {
    remote_copy_lag_bytes: [
      'Bytes in closed segments not yet uploaded, for partitions led here',
      (partition) => partition.untiered()?.sizeBytes ?? 0,
      'rising for hours: uploads cannot keep up with producers',
    ],
    remote_copy_lag_segments: [
      'Closed segments not yet fully uploaded, for partitions led here',
      (partition) => partition.untiered()?.segments ?? 0,
    ],
    remote_copy_held_bytes: [
      'Bytes kept on this broker past local retention because they are not yet uploaded',
      ({ heldBytes }) => heldBytes,
      'rising: the disk will fill up',
    ],
    remote_delete_lag_segments: [
      'Objects in the bucket awaiting deletion, for partitions led here',
      ({ dropped }) => dropped.reduce((sum, { whole }) => sum + 1 + (whole?.count ?? 0), 0),
    ],
    remote_log_size_bytes: [
      'Bytes of record batches in the bucket, for partitions led here',
      ({ extents }) => extents.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0),
    ],
  };
  for (const [name, [help, read, watch]] of Object.entries(gauges)) {
    registerGauge(registry, { name, help, watch }, () => byTopic(tier, read));
  }
  registerGauge(
    registry,
    {
      name: 'remote_copy_stalled_seconds',
      help: 'How long uploads to the bucket have been stalled; otherwise 0',
      watch: 'above 300; the log says why',
    },
    () => tier.copyStalledMs * SECONDS_PER_MS,
  );
  registerGauge(
    registry,
    {
      name: 'remote_storage_full',
      help: '1 while the bucket rejects uploads because it is full',
      watch: '1: add capacity to the bucket, or reduce retention',
    },
    () => Number(tier.isBucketFull),
  );
  registerCounter(
    registry,
    {
      name: 'remote_fetch_damaged_total',
      help: 'Consumer reads that failed on a missing or corrupt object in the bucket',
      watch: 'any increase: the broker log names the object to restore',
    },
    () => tier.damagedReads,
  );
}

function registerRequests(registry: Registry, { store }: Tier): void {
  const tasks = {
    copy: ['create', 'upload records'],
    fetch: ['read', 'read records or an index'],
    delete: ['remove', 'remove objects'],
  } as const;
  for (const [task, [operation, purpose]] of Object.entries(tasks)) {
    const count = (isCounted: (outcome: string) => boolean): number => {
      let sum = 0;
      for (const [name, value] of store.requests) {
        const [asked, outcome = ''] = name.split(' ');
        if (asked === operation && isCounted(outcome)) sum += value;
      }
      return sum;
    };
    registerCounter(
      registry,
      { name: `remote_${task}_requests_total`, help: `Tiered storage requests to ${purpose}` },
      () => count(() => true),
    );
    registerCounter(
      registry,
      { name: `remote_${task}_errors_total`, help: `Failed tiered storage requests to ${purpose}` },
      () => count((outcome) => outcome !== 'ok'),
    );
  }
  registerCounter(
    registry,
    { name: 'remote_copy_bytes_total', help: 'Bytes uploaded to the bucket' },
    () => store.sentBytes,
  );
  registerCounter(
    registry,
    { name: 'remote_fetch_bytes_total', help: 'Bytes downloaded from the bucket' },
    () => store.receivedBytes,
  );
}

function registerReads(registry: Registry, { cold }: Tier): void {
  registerHistogram(
    registry,
    {
      name: 'remote_fetch_duration_seconds',
      help: 'Latency of consumer reads from tiered storage, including cache hits',
      scale: SECONDS_PER_MS,
    },
    () => [{ histogram: cold.readMs }],
  );
  registerCounter(
    registry,
    {
      name: 'remote_fetch_cache_requests_total',
      help: 'Reads from tiered storage, by cache hit or miss',
    },
    () => [
      { labels: { hit: 'true' }, value: cold.hits },
      { labels: { hit: 'false' }, value: cold.misses },
    ],
  );
}

function byTopic(tier: Tier, read: (partition: TierablePartition) => number): Sample[] {
  const sums = new Map<string, number>();
  for (const partition of tier.partitions()) {
    const { topic, extents } = partition;
    if (extents.length > 0 || partition.untiered() !== undefined || partition.dropped.length > 0) {
      sums.set(topic, (sums.get(topic) ?? 0) + read(partition));
    }
  }
  return [...sums].map(([topic, value]) => ({ labels: { topic }, value }));
}
