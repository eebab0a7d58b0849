import { Registry } from 'prom-client';
import { errorName } from '../../kafka-protocol/error-codes.ts';
import type { MemoryPool } from '../../std/memory-pool.ts';
import { registerCounter, registerGauge, registerHistogram, type Sample } from './collected-metric.ts';
import type { MetricSources, ProcessSources } from './metric-sources.ts';
import { registerClusterMetrics } from './register-cluster-metrics.ts';
import { registerCompactionMetrics } from './register-compaction-metrics.ts';
import { registerFetchMetrics } from './register-fetch-metrics.ts';
import { registerGatewayMetrics } from './register-gateway-metrics.ts';
import { registerKeptMetrics } from './register-kept-metrics.ts';
import { registerLimitMetrics } from './register-limit-metrics.ts';
import { registerListenerMetrics } from './register-listener-metrics.ts';
import { registerPartitionMetrics } from './register-partition-metrics.ts';
import { registerProblemMetrics } from './register-problem-metrics.ts';
import { registerProcessMetrics } from './register-process-metrics.ts';
import { registerRecompressionMetrics } from './register-recompression-metrics.ts';
import { registerSecurityMetrics } from './register-security-metrics.ts';
import { sumOf } from './sum-of.ts';

const SECONDS_PER_MS = 0.001;

/** The core's metrics by subject; docs/metrics.md has a table of each. */
export const METRIC_GROUPS: Readonly<Record<string, (registry: Registry, sources: MetricSources) => void>> = {
  'Broker and process': registerProcessMetrics,
  Problems: registerProblemMetrics,
  Limits: registerLimitMetrics,
  Cluster: registerClusterMetrics,
  Partitions: registerPartitionMetrics,
  Clients: registerRequests,
  'Fetch sessions and follower reads': registerFetchMetrics,
  Listeners: registerListenerMetrics,
  Security: registerSecurityMetrics,
  'Raft groups': registerRaft,
  'Write-ahead log': registerWal,
  'Kept WAL segments': registerKeptMetrics,
  Scrub: registerScrub,
  'kafkajs gateway': registerGatewayMetrics,
  'Compacted topics': registerCompactionMetrics,
  Recompression: registerRecompressionMetrics,
};

export function createMetricsRegistry(sources: MetricSources): Registry {
  const registry = new Registry();
  for (const register of Object.values(METRIC_GROUPS)) register(registry, sources);
  return registry;
}

/** The metrics of a broker that is still waiting to join its cluster. */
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
      help: 'Time from the dispatch of a request to its response, by API',
      watch: 'Produce latency; for Fetch, use `flotilla_fetch_duration_seconds`',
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
      help: 'Fetch latency after the wait for new records has ended',
      watch: 'rising p99: consumers of old records are waiting for the disk',
      scale: SECONDS_PER_MS,
    },
    () => [{ histogram: records.fetchDurationMs }],
  );
  registerCounter(
    registry,
    {
      name: 'responses_total',
      help: 'Error codes returned, by API; one per topic, partition or group in a response',
      watch: 'unexpected errors, such as NOT_ENOUGH_REPLICAS',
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
    { name: 'record_bytes_out_total', help: 'Bytes of record batches sent to consumers' },
    () => records.recordBytesOut,
  );
  registerHistogram(
    registry,
    {
      name: 'commit_duration_seconds',
      help: 'Time from proposing a Raft entry to applying it, including the flush on a quorum',
      watch: 'rising: slow disks or network on a majority of replicas',
      scale: SECONDS_PER_MS,
    },
    () => [{ histogram: { bounds: commitBoundsMs, counts: driver.commitCounts, sum: driver.commitMsTotal } }],
  );
  registerGauge(registry, { name: 'connections', help: 'Open client connections' }, () => requests.connectionsOpen);
  registerCounter(
    registry,
    { name: 'connections_opened_total', help: 'Client connections accepted' },
    () => requests.connectionsOpened,
  );
  registerCounter(
    registry,
    {
      name: 'connections_refused_total',
      help: 'Client connections rejected by a connection limit',
      watch: 'any increase',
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
      help: 'Memory in use for client, inter-broker and disk I/O, by pool',
      watch: 'near the limit of its pool',
    },
    () => samples(({ usedBytes }) => usedBytes),
  );
  registerGauge(registry, { name: 'memory_pool_limit_bytes', help: 'Pool size above which allocations wait' }, () =>
    samples(({ limitBytes }) => limitBytes),
  );
}

function registerWal(registry: Registry, { wal, walFlush, walBatch }: MetricSources): void {
  registerHistogram(
    registry,
    {
      name: 'wal_flush_duration_seconds',
      help: 'Time of one write and fsync of the WAL',
      watch: 'p99 above 0.1: every acknowledgement waits for a flush',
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
    { name: 'wal_flushed_frames_total', help: 'WAL frames flushed, across all Raft groups' },
    () => wal.flushedFrames,
  );
  registerCounter(
    registry,
    { name: 'wal_segments_reused_total', help: 'WAL segments that reused an existing file' },
    () => wal.segmentsReused,
  );
  registerGauge(registry, { name: 'wal_segments', help: 'WAL segment files' }, () => wal.segments);
  registerGauge(
    registry,
    {
      name: 'wal_used_bytes',
      help: 'Bytes of the WAL that are still needed',
      watch: 'near `flotilla_wal_limit_bytes`: producers are slowed down',
    },
    () => wal.bytesInUse,
  );
  registerGauge(registry, { name: 'wal_limit_bytes', help: 'Maximum WAL size' }, () => wal.bytesLimit);
}

function registerRaft(registry: Registry, { raft, driver, plaintextLinks }: MetricSources): void {
  registerGauge(
    registry,
    {
      name: 'raft_plaintext_links',
      help: 'Inter-broker connections without TLS; must be 0 before you set raft.tls.mode=required',
    },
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
    { name: 'raft_uncommitted_entries', help: 'Entries on this broker that are not yet known to be committed' },
    () => sumOf(raft.all(), ({ lastIndex, commitIndex }) => Math.max(0, lastIndex - commitIndex)),
  );
  registerGauge(registry, { name: 'raft_unapplied_entries', help: 'Committed entries that are not yet applied' }, () =>
    sumOf(raft.all(), ({ commitIndex, appliedIndex }) => Math.max(0, commitIndex - appliedIndex)),
  );
  const counters = {
    raft_elections_total: [
      'Elections started by replicas of this broker',
      'electionsStarted',
      'an increase while no broker is restarting',
    ],
    raft_leaderships_won_total: ['Times that a replica of this broker became leader', 'leadershipsWon'],
    raft_leaderships_lost_total: ['Times that a replica of this broker stopped being leader', 'leadershipsLost'],
    raft_proposals_total: ['Entries proposed here', 'proposals'],
    raft_proposals_refused_total: ['Proposals rejected before they reached the log', 'proposalsRefused'],
    raft_proposals_unknown_total: ['Proposals whose outcome stayed unknown', 'proposalsUnknown'],
    raft_entries_applied_total: ['Entries applied', 'entriesApplied'],
    raft_bytes_applied_total: ['Bytes of entries applied', 'bytesApplied'],
    raft_append_bytes_sent_total: ['Bytes of entries sent to followers', 'appendBytesSent'],
    raft_read_rounds_total: ['Confirmations of leadership for linearizable reads', 'readRounds'],
    raft_checkpoints_total: ['Checkpoints made', 'checkpoints'],
    raft_catch_ups_sent_total: ['Snapshot transfers (catch-ups) sent to followers from segment files', 'catchUpsSent'],
    raft_catch_up_bytes_sent_total: ['Bytes sent in snapshot transfers', 'catchUpBytesSent'],
    raft_catch_ups_installed_total: ['Snapshot transfers received', 'catchUpsInstalled'],
    raft_links_lost_total: ['Inter-broker connections lost', 'linksLost', 'an increase while no broker is restarting'],
    raft_degradations_total: [
      'Times that the broker began to give up leaderships and clients, because it was much slower than its peers',
      'degradations',
      'any increase: the broker has a slow disk or network, or lacks CPU',
    ],
    raft_disk_stalls_total: [
      'Times that a flush waited for longer than raft.disk.stall.limit.ms',
      'diskStalls',
      'any increase: the disk is stalling for seconds',
    ],
    raft_checksum_failures_total: [
      'Entries from other brokers or disk that failed their checksum',
      'checksumFailures',
      'any increase: memory, disk or network is corrupting data',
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
      help: 'Replicas on this broker with unrepaired corruption; corrupt data is not served',
      watch: 'above 0',
    },
    () => scrub()?.damagedReplicas ?? 0,
  );
  registerGauge(
    registry,
    {
      name: 'scrub_age_seconds',
      help: 'Running time since the last complete scrub. A restart resets it only if no scrub was in progress',
      watch: 'above 14 days',
    },
    () => (scrub()?.ageMs ?? 0) * SECONDS_PER_MS,
  );
  const counters = {
    scrub_bytes_total: ['Bytes of partition files that were read and checked', 'bytes'],
    scrub_ranges_verified_total: [
      'Ranges that matched on all replicas able to compare them, for partitions led here',
      'rangesVerified',
    ],
    scrub_mismatches_total: [
      'Ranges that differ between replicas although their checksums are valid',
      'mismatches',
      'any increase',
    ],
    scrub_damage_found_total: ['Corrupt regions found in partition files', 'damageFound'],
    scrub_bytes_repaired_total: ['Bytes of partition files repaired from another replica', 'bytesRepaired'],
    replicas_repaired_total: ['Completed repairs of corrupt replicas', 'replicasRepaired'],
  } as const;
  for (const [name, [help, field, watch]] of Object.entries(counters)) {
    registerCounter(registry, { name, help, watch }, () => scrub()?.metrics[field] ?? 0);
  }
}
