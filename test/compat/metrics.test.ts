/** Exercises every broker metric. The last test fails for any metric that no test asserts. */
import { closeSync, openSync, readdirSync, readSync, statSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import kafkajs from 'kafkajs';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { labelsOfMetrics, METRIC_LABELS, namesMissingIn, RELEASED } from '../interfaces/interfaces.ts';
import { InspectedCluster } from '../support/inspected-cluster.ts';
import { until } from '../support/until.ts';

const TOPIC = 'measured';
const PATIENTLY = { timeout: 30_000 };

let cluster: InspectedCluster;
let kafka: InstanceType<typeof kafkajs.Kafka>;
const FETCHED = ['count', 'sum', 'bucket'].map((part) => `fetch_duration_seconds_${part}`);
const seen = new Set<string>();
/** The first broker's metrics while it was waiting for the others. */
let textAlone: string;

beforeAll(async () => {
  cluster = await InspectedCluster.create(3, { 'fetch.max.bytes': 1_000_000 });
  const first = cluster.startBroker(1);
  await until(async () => {
    textAlone = await cluster.http(1, '/metrics').then(
      ({ text }) => text,
      () => '',
    );
    return textAlone !== '';
  });
  await Promise.all([first, cluster.startBroker(2), cluster.startBroker(3)]);
  await Promise.all(cluster.ids.map((id) => cluster.untilReady(id)));
  kafka = new kafkajs.Kafka({
    brokers: cluster.bootstrap,
    logLevel: kafkajs.logLevel.NOTHING,
    retry: { retries: 20, initialRetryTime: 50, maxRetryTime: 300 },
  });
});
afterAll(() => cluster.close());

async function total(name: string): Promise<number> {
  seen.add(name);
  return cluster.total(name);
}

/** Runs `action`, and waits until each metric has increased. */
async function grows(names: readonly string[], action: () => Promise<unknown>): Promise<void> {
  const before = new Map<string, number>();
  for (const name of names) before.set(name, await total(name));
  await action();
  for (const name of names) await until(async () => (await total(name)) > before.get(name)!);
}

async function produce(count: number): Promise<void> {
  const producer = kafka.producer({ createPartitioner: kafkajs.Partitioners.DefaultPartitioner });
  await producer.connect();
  await producer.send({ topic: TOPIC, messages: Array.from({ length: count }, (_, index) => ({ value: `${index}` })) });
  await producer.disconnect();
}

test('a broker without an export has no export metrics', async () => {
  const { text } = await cluster.http(1, '/metrics');
  expect(text).toContain('flotilla_transactions_open');
  expect(text).not.toMatch(/offload|watermark_/);
});

describe('metrics', () => {
  test('are served before the cluster has formed', () => {
    expect(textAlone).toMatch(/^flotilla_ready 0$/m);
    expect(textAlone).toMatch(/^flotilla_build_info\{version="development"\} 1$/m);
    expect(textAlone).toMatch(/^process_open_fds \d+$/m);
  });

  test('count topics, partitions and leaders', async () => {
    const admin = kafka.admin();
    await admin.connect();
    await grows(
      [
        'partitions',
        'partitions_led',
        'raft_groups',
        'cluster_metadata_applied_index',
        'raft_leaderships_won_total',
        'raft_elections_total',
      ],
      () => admin.createTopics({ topics: [{ topic: TOPIC, numPartitions: 3 }], waitForLeaders: false }),
    );
    await admin.disconnect();
    expect(await total('partitions')).toBe(9);
    expect(await total('partitions_led')).toBe(3);
    expect(await total('cluster_is_controller')).toBe(1);
    expect(await total('cluster_live_brokers')).toBe(9);
    expect(await total('cluster_registered_brokers')).toBe(9);
    expect(await total('cluster_metadata_voters')).toBe(9);
    expect(await total('cluster_live_metadata_voters')).toBe(9);
    expect(await total('partitions_leaderless')).toBe(0);
    expect(await total('raft_term_max')).toBeGreaterThanOrEqual(3);
    const roles = await cluster.metric(1, 'raft_groups');
    expect(roles.get('role="leader"')! + roles.get('role="follower"')!).toBe(4);
  });

  test('count requests, errors, bytes, records and flushes', async () => {
    await grows(
      [
        'request_duration_seconds_count',
        'request_duration_seconds_sum',
        'request_duration_seconds_bucket',
        'responses_total',
        'request_bytes_total',
        'response_bytes_total',
        'record_bytes_in_total',
        'commit_duration_seconds_count',
        'commit_duration_seconds_sum',
        'commit_duration_seconds_bucket',
        'connections_opened_total',
        'wal_flush_duration_seconds_count',
        'wal_flush_duration_seconds_sum',
        'wal_flush_duration_seconds_bucket',
        'wal_flush_size_bytes_count',
        'wal_flush_size_bytes_sum',
        'wal_flush_size_bytes_bucket',
        'wal_flushed_frames_total',
        'raft_proposals_total',
        'raft_entries_applied_total',
        'raft_bytes_applied_total',
        'raft_append_bytes_sent_total',
        'partition_size_bytes',
        'event_loop_delay_seconds_count',
        'event_loop_delay_seconds_sum',
        'event_loop_delay_seconds_bucket',
        'process_cpu_seconds_total',
      ],
      () => produce(30),
    );
    expect(await total('records_in_total')).toBe(30);
    expect(await total('partition_high_watermark')).toBe(30);
    expect(await total('partition_log_start_offset')).toBe(0);
    expect(await total('partition_leader_epoch')).toBeGreaterThanOrEqual(3);
    const errors = await cluster.metric(1, 'responses_total');
    expect([...errors.keys()].some((labels) => labels.includes('error="NONE"'))).toBe(true);
  });

  test('count errors under their names', async () => {
    const admin = kafka.admin();
    await admin.connect();
    await admin.createTopics({ topics: [{ topic: TOPIC }] });
    await admin.disconnect();
    await until(async () => {
      const labels = [
        ...(await cluster.metric(1, 'responses_total')).keys(),
        ...(await cluster.metric(2, 'responses_total')).keys(),
        ...(await cluster.metric(3, 'responses_total')).keys(),
      ];
      return labels.includes('api="CreateTopics",error="TOPIC_ALREADY_EXISTS"');
    });
  });

  test('show consumers, their fetches and group lag', async () => {
    const consumer = kafka.consumer({ groupId: 'measured-group', maxWaitTimeInMs: 100 });
    await consumer.connect();
    await consumer.subscribe({ topic: TOPIC, fromBeginning: true });
    let messages = 0;
    await grows([...FETCHED, 'record_bytes_out_total', 'raft_read_rounds_total', 'connections'], async () => {
      await consumer.run({ autoCommitThreshold: 1, eachMessage: () => Promise.resolve(void messages++) });
      await until(() => messages === 30);
    });
    await until(async () => (await groupLabels()).length === 3 && (await total('consumer_group_lag')) === 0);
    await consumer.disconnect();
    await produce(12);
    await until(async () => (await total('consumer_group_lag')) === 12);
    expect(await total('consumer_group_offset')).toBe(30);
    expect(await groupLabels()).toContain(`group="measured-group",topic="${TOPIC}",partition="0"`);
  });

  test('show under-replicated partitions and leader changes', async () => {
    expect(await total('partitions_under_replicated')).toBe(0);
    const linksLost = await total('raft_links_lost_total');
    await cluster.stopBroker(3);
    await until(async () => (await total('partitions_under_replicated')) > 0);
    await until(async () => (await total('raft_links_lost_total')) > linksLost);
    // The others give its leaderships back.
    await grows(['raft_leaderships_lost_total'], () => cluster.startBroker(3));
    await cluster.untilReady(3);
    await until(async () => (await total('partitions_under_replicated')) === 0);
  });

  test('count snapshot transfers to a broker whose missing entries have left the WAL', async () => {
    const names = ['wal_segments_reused_total', 'raft_checkpoints_total', 'raft_catch_ups_sent_total'];
    await grows([...names, 'raft_catch_up_bytes_sent_total', 'raft_catch_ups_installed_total'], async () => {
      const before = await total('wal_segments_reused_total');
      await cluster.stopBroker(3);
      const producer = kafka.producer({ createPartitioner: kafkajs.Partitioners.DefaultPartitioner });
      await producer.connect();
      const value = Buffer.alloc(500_000, 1);
      // Produce until every WAL segment has been reused at least once.
      while ((await total('wal_segments_reused_total')) - before < 40) {
        await producer.send({ topic: TOPIC, messages: [0, 1, 2].map((partition) => ({ partition, value })) });
      }
      await producer.disconnect();
      await cluster.startBroker(3);
      await cluster.untilReady(3);
    });
    await until(async () => (await total('partitions_under_replicated')) === 0);
  });

  test('show that a broker that has caught up holds as much as the leaders', async () => {
    await until(async () => (await total('replicas_behind')) === 0);
    const sizeOfThird = async () => {
      const sizes = await cluster.metric(3, 'replica_size_bytes');
      return [...sizes.values()].reduce((sum, size) => sum + size, 0);
    };
    // Leaders still move back to the broker that returned, and may be counted twice meanwhile.
    await until(async () => (await total('replica_size_bytes')) === 3 * (await total('partition_size_bytes')));
    expect(await sizeOfThird()).toBe((await total('replica_size_bytes')) / 3);
  });

  test('are still reported by the last broker when the quorum is lost', async () => {
    // While leaders move back, a partition can be counted twice or not at all. The admin client retries instead.
    const admin = kafka.admin();
    await admin.connect();
    const highWatermark = (await admin.fetchTopicOffsets(TOPIC)).reduce((sum, { high }) => sum + Number(high), 0);
    await admin.disconnect();
    const lag = highWatermark - 30;
    const names = ['partitions_leaderless', 'partitions_under_replicated', 'partitions_under_min_isr'];
    const quorum = ['cluster_live_metadata_voters', 'cluster_metadata_voters', 'ready'];
    const valuesOf = (all: readonly string[]) => Promise.all(all.map((name) => total(name)));
    expect(lag).toBeGreaterThan(0);
    await expect.poll(() => valuesOf(names), PATIENTLY).toEqual([0, 0, 0]);
    await cluster.stopBroker(3);
    // Each partition accepts records until a second broker stops.
    await until(async () => (await total('partitions_at_min_isr')) === (await cluster.metric(1, 'partitions')).get(''));
    await cluster.stopBroker(2);
    const held = await total('partitions');
    await until(async () => (await total('partitions_leaderless')) === held);
    await expect.poll(() => valuesOf(names), PATIENTLY).toEqual([held, held, held]);
    await expect.poll(() => valuesOf(quorum), PATIENTLY).toEqual([1, 3, 0]);
    expect(await total('consumer_group_lag')).toBe(lag);
    const ends = [...(await cluster.metric(1, 'partition_high_watermark'))].filter(([labels]) =>
      labels.includes(TOPIC),
    );
    expect(ends.reduce((sum, [, end]) => sum + end, 0)).toBe(highWatermark);
    await Promise.all([2, 3].map((id) => cluster.startBroker(id)));
    await Promise.all(cluster.ids.map((id) => cluster.untilReady(id)));
    await until(async () => (await total('ready')) === 3);
    await until(async () => (await total('partitions_at_min_isr')) === 0);
    await expect.poll(() => valuesOf(names), PATIENTLY).toEqual([0, 0, 0]);
  });

  test('count what a scrub reads, compares, finds and repairs', async () => {
    const names = ['scrub_bytes_total', 'scrub_ranges_verified_total', 'scrub_damage_found_total'];
    await grows([...names, 'scrub_bytes_repaired_total', 'replicas_repaired_total'], async () => {
      flipByte(join(cluster.dataDirectory(2), 'topics'));
      for (const id of cluster.ids) await cluster.http(id, '/scrub/now');
    });
    expect(await total('scrub_age_seconds')).toBeGreaterThanOrEqual(0);
  });

  test('are not served to web pages in a local browser', async () => {
    const statusOf = (headers: Record<string, string>, path = '/status', method = 'GET') =>
      cluster.httpStatus(1, { path, method, headers });
    expect(await statusOf({})).toBe(200);
    expect(await statusOf({ host: 'evil.example' })).toBe(403);
    expect(await statusOf({ origin: 'http://evil.example' })).toBe(403);
    expect(await statusOf({ 'sec-fetch-site': 'cross-site' })).toBe(403);
    expect(await statusOf({ 'user-agent': 'Mozilla/5.0', 'sec-fetch-site': 'same-site' }, '/scrub/now')).toBe(403);
    expect(await statusOf({}, '/scrub/now', 'POST')).toBe(200);
    expect(await statusOf({}, '/status', 'POST')).toBe(405);
    expect(await statusOf({}, '/topics/orders', 'POST')).toBe(404);
  });

  test('show memory, disk and the WAL', async () => {
    for (const name of [
      'process_resident_memory_bytes',
      'process_heap_used_bytes',
      'process_external_memory_bytes',
      'process_unaccounted_memory_bytes',
      'disk_free_bytes',
      'disk_total_bytes',
      'wal_disk_free_bytes',
      'wal_disk_total_bytes',
      'wal_segments',
      'wal_used_bytes',
      'wal_limit_bytes',
    ]) {
      expect(await total(name), name).toBeGreaterThan(0);
    }
  });

  test('have their released labels, and the released routes respond', async () => {
    const texts = await Promise.all(cluster.ids.map(async (id) => (await cluster.http(id, '/metrics')).text));
    const now = { [METRIC_LABELS]: labelsOfMetrics(texts.join('\n')) };
    expect(namesMissingIn(now, { [METRIC_LABELS]: RELEASED[METRIC_LABELS]! })).toEqual([]);
    await cluster.untilReady(1);
    // The stream of /events has no end: cluster-events.test.ts reads it.
    for (const route of RELEASED['HTTP routes']!.filter((each) => each !== '/events')) {
      expect((await cluster.http(1, route)).status, route).toBe(200);
    }
  });

  test('report the version and the process under standard Prometheus names', async () => {
    expect([...(await cluster.metric(1, 'build_info'))]).toEqual([['version="development"', 1]]);
    expect([...(await cluster.metric(1, 'build_commit_info'))]).toEqual([['commit="unknown"', 1]]);
    seen.add('build_info').add('build_commit_info');
    const { text } = await cluster.http(1, '/metrics');
    const value = (name: string) => Number(new RegExp(`^${name} (\\S+)$`, 'm').exec(text)?.[1]);
    expect(value('process_start_time_seconds')).toBeCloseTo(performance.timeOrigin / 1000);
    // Three brokers have their files and ports open in this process.
    expect(value('process_open_fds')).toBeGreaterThan(30);
    expect(value('process_max_fds')).toBeGreaterThan(value('process_open_fds'));
    expect(value('process_resident_memory_bytes')).toBeGreaterThan(10_000_000);
    expect(value('process_cpu_seconds_total')).toBeGreaterThan(0);
  });

  test('are all asserted by some test', async () => {
    const { text } = await cluster.http(1, '/metrics');
    const names = [...text.matchAll(/^flotilla_(\w+)/gm)].map(([, name]) => name!);
    expect([...new Set(names)].filter((name) => !seen.has(name) && !ASSERTED_ELSEWHERE.has(name))).toEqual([]);
  });
});

/** Corrupts the first batch of the largest log file under `directory`. */
function flipByte(directory: string): void {
  const files = readdirSync(directory, { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.log'))
    .map((name) => join(directory, name))
    .sort((some, other) => statSync(other).size - statSync(some).size);
  const file = openSync(files[0]!, 'r+');
  const byte = Buffer.alloc(1);
  readSync(file, byte, 0, 1, 100);
  byte[0]! ^= 1;
  writeSync(file, byte, 0, 1, 100);
  closeSync(file);
}

async function groupLabels(): Promise<string[]> {
  const labels = await Promise.all(cluster.ids.map((id) => cluster.metric(id, 'consumer_group_lag')));
  return labels.flatMap((values) => [...values.keys()]);
}

const ASSERTED_ELSEWHERE: ReadonlySet<string> = new Set([
  // src/broker/metrics/broker-metrics.test.ts
  'kept_batch_bytes_total',
  'kept_bytes',
  'kept_dead_bytes',
  'kept_overdue_bytes',
  'kept_collected_bytes_total',
  'kept_filled_bytes_total',
  // test/compat/share-groups.test.ts
  'share_sessions',
  'share_group_schedule_mismatches_total',
  // test/compat/schedules.test.ts
  'schedule_ticks_total',
  // test/compat/schema-registry.test.ts
  'schema_registry_schemas',
  'schema_registry_bytes',
  // src/broker/metrics/broker-metrics.test.ts, test/compat/hostile-clients.test.ts
  'memory_pool_used_bytes',
  'memory_pool_limit_bytes',
  'connections_refused_total',
  'disk_refuses_produce',
  'cluster_disk_full',
  'log_lines_dropped_total',
  'cluster_time_disagreement_seconds',
  'clock_offset_seconds',
  'partitions_damaged',
  'replicas_barred',
  'producer_states',
  'raft_uncommitted_entries',
  'raft_unapplied_entries',
  'raft_proposals_refused_total',
  'raft_proposals_unknown_total',
  'raft_degradations_total',
  'raft_disk_stalls_total',
  'raft_checksum_failures_total',
  'scrub_mismatches_total',
  'replicas_replaced_total',
  'open_listeners',
  'tls_handshakes_total',
  'connections_waiting',
  'quota_wait_seconds_total',
  'sessions_expired_total',
  'log_cleaner_behind_seconds',
  'log_cleaner_runs_total',
  'log_cleaner_read_bytes_total',
  'log_cleaner_removed_bytes_total',
  'problems',
  // test/compat/limits.test.ts
  'limit_used',
  'limit_max',
  'limit_rejections_total',
  'limit_evictions_total',
  'limit_warning',
  // test/compat/fetch-metrics.test.ts
  'fetch_sessions',
  'fetch_session_partitions',
  'fetch_incremental_requests_total',
  'fetch_session_evictions_total',
  'fetch_session_refusals_total',
  'fetch_redirects_total',
  'fetch_follower_bytes_total',
  'recompression_batches_total',
  'recompression_in_bytes_total',
  'recompression_out_bytes_total',
  'recompression_thread_failures_total',
  'recompression_busy_seconds_total',
  'recompression_waiting_bytes',
  // test/compat/gateway.test.ts
  'gateway_forwarded_requests_total',
  'gateway_retried_batches_total',
  'gateway_unprotected_requests_total',
  'gateway_closed_connections_total',
  // test/compat/raft-tls.test.ts
  'raft_plaintext_links',
  // test/compat/transactions.test.ts
  'transactions_open',
  'transactions_total',
  'transaction_oldest_age_seconds',
]);
