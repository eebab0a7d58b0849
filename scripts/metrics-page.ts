/** Writes docs/metrics.md from what the broker registers. Its test fails while the page is out of date: `npm run generate`. */
import { writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { Registry } from 'prom-client';
import { METRIC_GROUPS } from '../src/broker/metrics/broker-metrics.ts';
import type { MetricSources } from '../src/broker/metrics/metric-sources.ts';

export const METRICS_PAGE = fileURLToPath(new URL('../docs/metrics.md', import.meta.url));

interface Alarm {
  readonly expression: string;
  readonly lasting: string;
  readonly meaning: string;
}

/** Those without a rule in monitoring/. */
export const ALARMS: readonly Alarm[] = [
  {
    expression: 'flotilla_ready == 0',
    lasting: '10m',
    meaning: 'A broker does not serve all that it should; /readyz says why',
  },
  {
    expression: 'max(flotilla_remote_copy_stalled_seconds) > 300',
    lasting: '5m',
    meaning:
      '[Tiered topics](tiered-storage.md) fill the disks of the brokers: the log says what is wrong with the bucket',
  },
  {
    expression: 'process_open_fds / process_max_fds > 0.8',
    lasting: '5m',
    meaning: 'Clients will soon be refused. Raise `ulimit -n`',
  },
  {
    expression: 'increase(flotilla_connections_refused_total[5m]) > 0',
    lasting: '0m',
    meaning: 'Clients were turned away: raise `max.connections`, or find out who opens so many',
  },
  {
    expression: 'max by (instance, listener) (flotilla_certificate_refused) == 1',
    lasting: '5m',
    meaning: 'A new certificate can not be used, so the old one still is: the log of the broker says why',
  },
];

/** What a value says that its meaning does not. Metrics without a line here explain the others. */
export const WATCH: Readonly<Record<string, string>> = {
  flotilla_ready: '0 for long after a start, or without one',
  flotilla_build_info: 'two versions, when no upgrade is under way',
  flotilla_event_loop_delay_seconds: 'a 99th percentile above 0.1: the broker has more to do than its core can',
  flotilla_process_unaccounted_memory_bytes: 'growth over days',
  flotilla_log_lines_dropped_total: 'growth: the disk or the reader of the log does not keep up',
  flotilla_disk_free_bytes: 'below `disk.free.min.bytes` the broker counts as full',
  flotilla_disk_refuses_produce: '1',
  process_start_time_seconds: 'changes: the broker started again',
  process_open_fds: 'near `process_max_fds`',
  flotilla_cluster_live_brokers: 'below `flotilla_cluster_registered_brokers`',
  flotilla_cluster_live_metadata_voters: 'half of `flotilla_cluster_metadata_voters` or fewer: no quorum',
  flotilla_cluster_is_controller: 'a sum other than 1 over all brokers',
  flotilla_cluster_metadata_applied_index: 'a broker that stays behind the others',
  flotilla_cluster_disk_full: '1',
  flotilla_cluster_time_disagreement_seconds: 'above 0 for minutes',
  flotilla_clock_offset_seconds: 'more than a minute: the time of the others is used',
  flotilla_replicas_behind: 'above 0 for long, without falling',
  flotilla_replica_size_bytes: 'a refill, against `flotilla_partition_size_bytes`, as above',
  flotilla_replicas_barred: 'above 0',
  flotilla_partitions_leaderless: 'above 0 for longer than an election takes',
  flotilla_partitions_under_replicated: 'above 0 while no broker restarts',
  flotilla_partitions_at_min_isr: 'above 0: stop no broker now. Topics with one replica always count',
  flotilla_partitions_under_min_isr: 'above 0',
  flotilla_problems: 'any with severity critical or warning: `flotilla doctor` says what to do',
  flotilla_consumer_group_lag: 'growth',
  flotilla_consumer_group_offset:
    'where `flotilla_partition_high_watermark` was minutes ago: the group is behind by more',
  flotilla_partitions_damaged: 'above 0',
  flotilla_scrub_mismatches_total: 'any growth',
  flotilla_transactions_open: '`committing` or `aborting` for long: a partition has no quorum',
  flotilla_transaction_oldest_age_seconds:
    'more than your producers need: [it hangs](transactions.md#a-transaction-hangs)',
  flotilla_transactions_total: '`timed_out` grows: producers die, or their `transaction.timeout.ms` is too short',
  flotilla_partition_last_stable_offset_lag: 'growth',
  flotilla_log_cleaner_behind_seconds: 'hours: compacted topics grow. Raise `log.cleaner.io.max.bytes.per.second`',
  flotilla_request_duration_seconds: 'Produce; Fetch waits for new records, so see the next one',
  flotilla_fetch_duration_seconds: 'a 99th percentile that grows: readers of old records wait for the disk',
  flotilla_responses_total: 'errors that are no part of normal work, such as NOT_ENOUGH_REPLICAS',
  flotilla_commit_duration_seconds: 'growth: a slow disk or network of a majority',
  flotilla_connections_refused_total: 'any growth',
  flotilla_open_listeners: 'above 0, unless the network is trusted',
  flotilla_certificate_expiry_seconds: 'below two weeks',
  flotilla_revocation_list_expiry_seconds: 'near 0: every client certificate is refused then',
  flotilla_certificate_refused: '1',
  flotilla_tls_handshakes_total: 'failed ones: clients that do not trust the broker, or the reverse',
  flotilla_connections_waiting: 'above 0 for minutes: more clients come than may (`tls.handshakes.per.second.max`)',
  flotilla_memory_pool_used_bytes: 'near the limit of its pool',
  flotilla_raft_elections_total: 'growth while no broker restarts',
  flotilla_raft_links_lost_total: 'growth while no broker restarts',
  flotilla_raft_disk_stalls_total: 'any growth: the disk stands still for seconds',
  flotilla_raft_checksum_failures_total: 'any growth: memory, disk or network change bytes',
  flotilla_wal_flush_duration_seconds: 'a 99th percentile above 0.1: each acknowledgement waits for it',
  flotilla_remote_copy_lag_bytes: 'growth over hours: records come faster than they are copied',
  flotilla_remote_copy_held_bytes: 'growth: it ends with a full disk',
  flotilla_remote_copy_stalled_seconds: 'above 300; the log says why',
  flotilla_remote_fetch_damaged_total: 'any increase: the log says which object to put back',
  flotilla_remote_storage_full: '1: give the bucket more room, or keep less in it',
  offload_enabled: 'tables without any other series: no broker exports them',
  offload_lag_minutes: 'above 30, or what your readers can bear',
  offload_lag_records: 'growth over hours: records come faster than they are exported',
  offload_errors_total: 'growth that goes on; [the types](alerts/IcebergOffloadConsecutiveFailures.md)',
  offload_cycles_total: '`status="failed"` grows and `status="success"` does not',
  offload_duration_seconds: 'a 99th percentile near 30: the catalog or the bucket is slow',
  offload_rejects_total: 'growth: producers changed the form of their records',
  offload_duplicates_total: 'any growth',
  offload_missing_total: 'any growth',
  offload_lost_records_total: 'any growth',
  watermark_timestamp_seconds: 'an hour ago, or in the future: a clock that jumped',
  offload_retained_bytes: 'near `offload_retained_limit_bytes`, for all tables of a broker together',
  flotilla_wal_used_bytes: 'near `flotilla_wal_limit_bytes`: producers are slowed down',
};

interface Description {
  readonly name: string;
  readonly type: string;
  readonly help: string;
}

/** Sources are read by a scrape only. */
export function metricsOf(group: string): readonly Description[] {
  const registry = new Registry();
  METRIC_GROUPS[group]!(registry, { records: {}, lake: {}, backup: {}, tier: {} } as MetricSources);
  return registry.getMetricsAsArray() as unknown as Description[];
}

export function metricsPage(): string {
  const alarms = ALARMS.map(({ expression, lasting, meaning }) => row([`\`${expression}\``, lasting, meaning]));
  const groups = Object.keys(METRIC_GROUPS).map((group) => {
    const rows = metricsOf(group).map(({ name, type, help }) => row([`\`${name}\``, type, help, WATCH[name] ?? '']));
    return `## ${group}\n\n| metric | type | meaning | what to watch |\n|---|---|---|---|\n${rows.join('\n')}\n`;
  });
  return `# Metrics

Every broker serves them in Prometheus's format at \`http.listener\` under \`/metrics\`, from the beginning of its start on; until it takes part in the cluster there are only those of the first
table. \`/readyz\` says in a sentence why a broker is not ready, \`/status\` gives version, leaders and live brokers as JSON. This page is generated from the code.

## Worth an alarm

Prometheus loads alerts for the cluster, and for the export into tables, as rules: [alerts](alerts/README.md) has them with what to do about each. Not among them:

| expression | for | what it means |
|---|---|---|
${alarms.join('\n')}

Numbers of partitions come from their leaders, so a sum over all brokers is right. While a partition has no leader, each broker that holds a replica counts it instead: nothing vanishes when a
quorum is lost, but a sum may count such a partition more than once.

Names of metrics of the export have no prefix, and their label \`table\` is NAMESPACE.TOPIC. A table is counted by the broker that exports it, so sum over brokers:
\`sum by (table) (rate(offload_rows_total[5m]))\`.

How far a broker that lost its disk is filled again, from 0 to 1:

\`\`\`
sum(flotilla_replica_size_bytes{instance="broker-3:9292"})
  / sum(flotilla_partition_size_bytes and on (topic, partition) flotilla_replica_size_bytes{instance="broker-3:9292"})
\`\`\`

${groups.join('\n')}`;
}

function row(cells: readonly string[]): string {
  return `| ${cells.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`;
}

if (process.argv[1] === fileURLToPath(import.meta.url)) writeFileSync(METRICS_PAGE, metricsPage());
