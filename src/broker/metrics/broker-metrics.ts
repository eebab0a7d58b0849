/** Every metric of a broker, in a registry of its own, by name, meaning and source. */
import { Registry } from 'prom-client';
import { errorName } from '../../kafka-protocol/error-codes.ts';
import type { MemoryPool } from '../../std/memory-pool.ts';
import { registerCounter, registerGauge, registerHistogram, type Sample } from './collected-metric.ts';
import type { MetricSources, ProcessSources } from './metric-sources.ts';
import { registerClusterMetrics } from './register-cluster-metrics.ts';
import { registerCompactionMetrics } from './register-compaction-metrics.ts';
import { registerGatewayMetrics } from './register-gateway-metrics.ts';
import { registerListenerMetrics } from './register-listener-metrics.ts';
import { registerPartitionMetrics } from './register-partition-metrics.ts';
import { registerProblemMetrics } from './register-problem-metrics.ts';
import { registerProcessMetrics } from './register-process-metrics.ts';
import { registerSecurityMetrics } from './register-security-metrics.ts';
import { sumOf } from './sum-of.ts';

const SECONDS_PER_MS = 0.001;

/** The core's metrics by subject; docs/metrics.md has a table of each. */
export const METRIC_GROUPS: Readonly<Record<string, (registry: Registry, sources: MetricSources) => void>> = {
  'Broker and process': registerProcessMetrics,
  Problems: registerProblemMetrics,
  Cluster: registerClusterMetrics,
  Partitions: registerPartitionMetrics,
  Clients: registerRequests,
  Listeners: registerListenerMetrics,
  Security: registerSecurityMetrics,
  'Raft groups': registerRaft,
  'Write-ahead log': registerWal,
  'Search for damage': registerScrub,
  'kafkajs gateway': registerGatewayMetrics,
  'Compacted topics': registerCompactionMetrics,
};

export function createMetricsRegistry(sources: MetricSources): Registry {
  const registry = new Registry();
  for (const register of Object.values(METRIC_GROUPS)) register(registry, sources);
  return registry;
}

/** Those of a broker that waits for others before it can be one. */
export function createProcessRegistry(sources: ProcessSources): Registry {
  const registry = new Registry();
  registerProcessMetrics(registry, sources);
  return registry;
}

function registerRequests(registry: Registry, sources: MetricSources): void {
  const { requests, records, driver, commitBoundsMs } = sources;
  registerHistogram(
    registry,
    {
      name: 'request_duration_seconds',
      help: 'Time from the last byte of a request to its answer, by API',
      watch: 'Produce; Fetch waits for new records, so see the next one',
      scale: SECONDS_PER_MS,
    },
    function* () {
      for (const { apiName, latency } of requests.apis()) yield { labels: { api: apiName }, histogram: latency };
    },
  );
  registerHistogram(
    registry,
    {
      name: 'fetch_duration_seconds',
      help: 'Time that Fetch requests took after their wait for new records was over',
      watch: 'a 99th percentile that grows: readers of old records wait for the disk',
      scale: SECONDS_PER_MS,
    },
    () => [{ histogram: records.fetchDurationMs }],
  );
  registerCounter(
    registry,
    {
      name: 'responses_total',
      help: 'Error codes answered, by API; a response has one for each topic, partition or group',
      watch: 'errors that are no part of normal work, such as NOT_ENOUGH_REPLICAS',
    },
    function* () {
      for (const { apiName, errorCounts } of requests.apis()) {
        for (const [code, value] of errorCounts) yield { labels: { api: apiName, error: errorName(code) }, value };
      }
    },
  );
  registerCounter(registry, { name: 'request_bytes_total', help: 'Bytes of requests' }, () => requests.requestBytes);
  registerCounter(registry, { name: 'response_bytes_total', help: 'Bytes of responses' }, () => requests.responseBytes);
  registerCounter(
    registry,
    { name: 'records_in_total', help: 'Records acknowledged to producers' },
    () => records.recordsIn,
  );
  registerCounter(
    registry,
    { name: 'record_bytes_in_total', help: 'Bytes of record batches acknowledged to producers' },
    () => records.recordBytesIn,
  );
  registerCounter(
    registry,
    { name: 'record_bytes_out_total', help: 'Bytes of record batches given to consumers' },
    () => records.recordBytesOut,
  );
  registerHistogram(
    registry,
    {
      name: 'commit_duration_seconds',
      help: 'Time from the proposal of an entry to its application, flushed on a quorum',
      watch: 'growth: a slow disk or network of a majority',
      scale: SECONDS_PER_MS,
    },
    () => [{ histogram: { bounds: commitBoundsMs, counts: driver.commitCounts, sum: driver.commitMsTotal } }],
  );
  registerGauge(registry, { name: 'connections', help: 'Open connections of clients' }, () => requests.connectionsOpen);
  registerCounter(
    registry,
    { name: 'connections_opened_total', help: 'Connections of clients accepted' },
    () => requests.connectionsOpened,
  );
  registerCounter(
    registry,
    {
      name: 'connections_refused_total',
      help: 'Connections of clients refused, because there were as many as may be',
      watch: 'any growth',
    },
    () => requests.connectionsRefused,
  );
  registerMemoryPools(registry, sources);
}

function registerMemoryPools(registry: Registry, { memoryPools }: MetricSources): void {
  const samples = (read: (pool: MemoryPool) => number): Sample[] =>
    Array.from(memoryPools(), (pool) => ({ labels: { pool: pool.name }, value: read(pool) }));
  registerGauge(
    registry,
    {
      name: 'memory_pool_used_bytes',
      help: 'Memory held for clients, other brokers and disks',
      watch: 'near the limit of its pool',
    },
    () => samples(({ usedBytes }) => usedBytes),
  );
  registerGauge(registry, { name: 'memory_pool_limit_bytes', help: 'How much may be held before it waits' }, () =>
    samples(({ limitBytes }) => limitBytes),
  );
}

function registerWal(registry: Registry, { wal, walFlush, walBatch }: MetricSources): void {
  registerHistogram(
    registry,
    {
      name: 'wal_flush_duration_seconds',
      help: 'Time of one write and fsync of the WAL',
      watch: 'a 99th percentile above 0.1: each acknowledgement waits for it',
      scale: SECONDS_PER_MS,
    },
    () => [{ histogram: walFlush }],
  );
  registerHistogram(
    registry,
    { name: 'wal_flush_size_bytes', help: 'Bytes that one fsync of the WAL made durable', scale: 1 },
    () => [{ histogram: walBatch }],
  );
  registerCounter(
    registry,
    { name: 'wal_flushed_frames_total', help: 'Frames made durable, of all Raft groups' },
    () => wal.flushedFrames,
  );
  registerCounter(
    registry,
    { name: 'wal_segments_reused_total', help: 'WAL segments begun on an old file' },
    () => wal.segmentsReused,
  );
  registerGauge(registry, { name: 'wal_segments', help: 'Files of the WAL' }, () => wal.segments);
  registerGauge(
    registry,
    {
      name: 'wal_used_bytes',
      help: 'Bytes of the WAL that are still needed',
      watch: 'near `flotilla_wal_limit_bytes`: producers are slowed down',
    },
    () => wal.bytesInUse,
  );
  registerGauge(registry, { name: 'wal_limit_bytes', help: 'Bytes that the WAL may take' }, () => wal.bytesLimit);
}

function registerRaft(registry: Registry, { raft, driver, plaintextLinks }: MetricSources): void {
  registerGauge(
    registry,
    { name: 'raft_plaintext_links', help: 'Connections to other brokers without TLS; 0 before raft.tls.mode=required' },
    plaintextLinks,
  );
  registerGauge(registry, { name: 'raft_groups', help: 'Replicas of this broker by role' }, () => {
    const counts = new Map<string, number>([
      ['leader', 0],
      ['follower', 0],
    ]);
    for (const { role } of raft.all()) counts.set(role, (counts.get(role) ?? 0) + 1);
    return [...counts].map(([role, value]): Sample => ({ labels: { role }, value }));
  });
  registerGauge(registry, { name: 'raft_term_max', help: 'Highest term of all groups of this broker' }, () => {
    let highest = 0;
    for (const { currentTerm } of raft.all()) highest = Math.max(highest, currentTerm);
    return highest;
  });
  registerGauge(
    registry,
    { name: 'raft_uncommitted_entries', help: 'Entries in the logs of this broker that are not known committed' },
    () => sumOf(raft.all(), ({ lastIndex, commitIndex }) => Math.max(0, lastIndex - commitIndex)),
  );
  registerGauge(
    registry,
    { name: 'raft_unapplied_entries', help: 'Entries known committed that are not applied yet' },
    () => sumOf(raft.all(), ({ commitIndex, appliedIndex }) => Math.max(0, commitIndex - appliedIndex)),
  );
  const counters = {
    raft_elections_total: [
      'Elections started by replicas of this broker',
      'electionsStarted',
      'growth while no broker restarts',
    ],
    raft_leaderships_won_total: ['Times that a replica of this broker became leader', 'leadershipsWon'],
    raft_leaderships_lost_total: ['Times that a replica of this broker stopped being leader', 'leadershipsLost'],
    raft_proposals_total: ['Entries proposed here', 'proposals'],
    raft_proposals_refused_total: ['Proposals that never entered the log', 'proposalsRefused'],
    raft_proposals_unknown_total: ['Proposals whose outcome stayed unknown', 'proposalsUnknown'],
    raft_entries_applied_total: ['Entries applied', 'entriesApplied'],
    raft_bytes_applied_total: ['Bytes of entries applied', 'bytesApplied'],
    raft_append_bytes_sent_total: ['Bytes of entries sent to followers', 'appendBytesSent'],
    raft_read_rounds_total: ['Confirmations of leadership for linearizable reads', 'readRounds'],
    raft_checkpoints_total: ['Checkpoints made', 'checkpoints'],
    raft_catch_ups_sent_total: ['Followers caught up from segment files', 'catchUpsSent'],
    raft_catch_up_bytes_sent_total: ['Bytes sent to followers in catch-ups', 'catchUpBytesSent'],
    raft_catch_ups_installed_total: ['Catch-ups received', 'catchUpsInstalled'],
    raft_links_lost_total: ['Connections to other brokers that broke', 'linksLost', 'growth while no broker restarts'],
    raft_disk_stalls_total: [
      'Times that leaderships were given up because the disk stalled',
      'diskStalls',
      'any growth: the disk stands still for seconds',
    ],
    raft_checksum_failures_total: [
      'Entries from other brokers or disk that failed their checksum',
      'checksumFailures',
      'any growth: memory, disk or network change bytes',
    ],
  } as const;
  for (const [name, [help, field, watch]] of Object.entries(counters)) {
    registerCounter(registry, { name, help, watch }, () => driver[field]);
  }
}

function registerScrub(registry: Registry, { scrub }: MetricSources): void {
  registerGauge(
    registry,
    {
      name: 'partitions_damaged',
      help: 'Replicas of this broker with damage in their files that is not repaired yet; what is damaged is not served',
      watch: 'above 0',
    },
    () => scrub()?.damagedReplicas ?? 0,
  );
  registerGauge(
    registry,
    { name: 'scrub_age_seconds', help: 'Time since the last complete search for damage, or since the start' },
    () => (scrub()?.ageMs ?? 0) * SECONDS_PER_MS,
  );
  const counters = {
    scrub_bytes_total: ['Bytes of partition files that were read and checked', 'bytes'],
    scrub_ranges_verified_total: [
      'Ranges of partitions led here that all replicas that could tell hold alike',
      'rangesVerified',
    ],
    scrub_mismatches_total: [
      'Ranges that replicas hold differently although the checksums of each hold',
      'mismatches',
      'any growth',
    ],
    scrub_damage_found_total: ['Damaged places found in partition files', 'damageFound'],
    scrub_bytes_repaired_total: ['Bytes of partition files replaced by those of a peer', 'bytesRepaired'],
    replicas_repaired_total: ['Times that a replica with damaged files became whole again', 'replicasRepaired'],
  } as const;
  for (const [name, [help, field, watch]] of Object.entries(counters)) {
    registerCounter(registry, { name, help, watch }, () => scrub()?.metrics[field] ?? 0);
  }
}
