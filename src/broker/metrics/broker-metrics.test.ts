import { describe, expect, test } from 'vitest';
import { FakeBroker } from '../../../test/fakes/fake-broker.ts';
import { fetchApi } from '../../kafka-protocol/messages/fetch.ts';
import { heartbeatApi } from '../../kafka-protocol/messages/heartbeat.ts';
import { metadataApi } from '../../kafka-protocol/messages/metadata.ts';
import { GROUP_METRICS } from '../../modules/groups/group-metrics.ts';
import { LAKE_METRICS } from '../../modules/lake/lake-metrics.ts';
import { RaftDriverMetrics } from '../../raft/driver/raft-driver-metrics.ts';
import type { RaftGroup, RaftGroups } from '../../raft/raft-group.ts';
import { brokerId } from '../../std/brands.ts';
import { Histogram, SIZE_BOUNDS_BYTES } from '../../std/histogram.ts';
import { SILENT_LOG } from '../../std/log.ts';
import { ACLS } from '../cluster/metadata/metadata-limits.ts';
import { findProblemsInSteps } from '../findings/find-problems.ts';
import { GatewayMetrics } from '../gateway/gateway-metrics.ts';
import { LimitMeter } from '../limits/limit-meter.ts';
import { AuditLog } from '../security/audit-log.ts';
import { createMetricsRegistry } from './broker-metrics.ts';
import { DenialMetrics } from './denial-metrics.ts';
import { EventLoopMonitor } from './event-loop-monitor.ts';
import { LoginMetrics } from './login-metrics.ts';
import type { MetricSources } from './metric-sources.ts';
import { RequestMetrics } from './request-metrics.ts';

const WITHOUT_PREFIX = /^(process|offload|watermark)_/;

function setUp(limits: readonly LimitMeter[] = []) {
  const broker = new FakeBroker();
  const requests = new RequestMetrics();
  const driver = new RaftDriverMetrics();
  const wal = {
    flushes: 0,
    flushedBytes: 0,
    flushedFrames: 0,
    segments: 2,
    segmentsReused: 0,
    bytesInUse: 0,
    bytesLimit: 9,
  };
  const walFlush = new Histogram();
  const walBatch = new Histogram(SIZE_BOUNDS_BYTES);
  const groups: Partial<RaftGroup>[] = [];
  const disk = { freeBytes: 5, totalBytes: 10, refusesProduce: false, damaged: 0 };
  const orders = {
    table: 'kafka.orders',
    status: { lagMs: 90_000, lagRecords: 7, completeUntilMs: undefined as number | undefined },
    counters: {
      errors: new Map([
        ['unavailable', 2],
        ['denied', 0],
      ]),
      cyclesSucceeded: 10,
      cyclesFailed: 2,
      cycleSeconds: new Histogram([1, 5]),
      commitSeconds: new Histogram([1, 5]),
      rows: 11,
      bytes: 12,
      rejects: 13,
      lostRecords: 14,
      duplicates: 15,
      missing: 16,
    },
  };
  const lake = {
    enabled: () => ['kafka.orders', 'kafka.elsewhere'],
    exports: () => [orders],
    retainedBytes: () => new Map([['kafka.orders', 300]]),
    retainedBytesMax: () => 1_000,
  };
  const time = { disagreementMs: () => 0, ownOffsetMs: (): number | undefined => -1_500 };
  const logins = new LoginMetrics(new AuditLog(SILENT_LOG, broker.machine, broker.time));
  const sources: MetricSources = {
    limits,
    findProblemsInSteps: () => findProblemsInSteps(sources),
    gateway: new GatewayMetrics({ monotonicMs: () => 0 }),
    fetchSessions: broker.services.fetchSessions,
    requests,
    logins,
    listeners: {
      certificates: [
        { listener: 'SSL', certificate: { expiresMs: 9_000, revocationListExpiresMs: undefined, isRefused: true } },
        {
          listener: 'HTTP',
          certificate: {
            expiresMs: 500,
            revocationListExpiresMs: 4_000,
            isRefused: false,
            weakClients: [{ address: '::1', suite: 'TLS_RSA_WITH_AES_128_CBC_SHA' }],
          },
        },
      ],
      admission: { handshakesDone: 5, handshakesFailed: 2, waitingCount: 3 },
      openCount: 1,
      wallMs: () => 1_000,
    },
    denials: new DenialMetrics(),
    quotas: { waitedMs: { produce: 1500, fetch: 0, request: 0 } },
    records: broker.services.records,
    cluster: broker.services.cluster,
    raft: {
      all: () => groups,
      get: () => ({ membership: { voters: [1, 2, 3].map((id) => ({ brokerId: brokerId(id) })), votersOutgoing: [] } }),
      isBrokerLive: (id: number) => broker.live.has(id),
      leaderOf: (id: number) => broker.leaders.get(id),
      featureLevelOf: () => 1,
      startsOf: () => 0,
    } as unknown as RaftGroups,
    driver,
    isDiskStalled: () => false,
    degradedBy: () => undefined,
    lastMinute: () => ({ counts: {}, produceErrors: {} }),
    plaintextLinks: () => 1,
    commitBoundsMs: [1, 2],
    wal,
    walFlush,
    walBatch,
    memoryPools: () => [
      { name: 'requests', usedBytes: 3, limitBytes: 30 },
      { name: 'tail', usedBytes: 4, limitBytes: 40 },
    ],
    process: () => ({
      residentBytes: 1,
      heapUsedBytes: 2,
      externalBytes: 3,
      unaccountedBytes: 4,
      cpuSeconds: 4,
      logLinesDropped: 5,
      startTimeSeconds: 1_700_000_000,
      descriptorsMax: 1024,
      openDescriptors: () => 17,
      eventLoopDelayMs: new Histogram(),
    }),
    disk: () => disk,
    isReady: () => !disk.refusesProduce,
    isDiskFull: (broker) => broker === 2,
    producerBudget: { count: 12 },
    collector: {
      batchBytes: 900,
      keptBytes: 800,
      deadBytes: 70,
      overdueBytes: 6,
      totals: { collectedBytes: 50, filledBytes: 4 },
    },
    cleaner: () => ({ metrics: { runs: 2, readBytes: 90, removedBytes: 40 }, behindMs: 2_500, waitingForRoom: [] }),
    scrub: () => ({
      metrics: {
        bytes: 7,
        rangesVerified: 6,
        mismatches: 5,
        passes: 4,
        damageFound: 3,
        bytesRepaired: 2,
        replicasRepaired: 1,
      },
      damagedReplicas: disk.damaged,
      ageMs: 1500,
    }),
    replacedReplicas: () => 1,
    quarantinedReplicas: () => disk.damaged - 1,
    time,
  };
  const registry = createMetricsRegistry(sources);
  GROUP_METRICS.register(registry, {
    stuck: () => [],
    *positions() {
      yield { groupId: 'g"1', topic: 't', partition: 0, committedOffset: 4, highWatermark: 10 };
      yield { groupId: 'g"1', topic: 'elsewhere', partition: 0, committedOffset: 9, highWatermark: undefined };
    },
  });
  LAKE_METRICS.register(registry, lake as never);
  const value = async (name: string, labels = '') => {
    const line = (await registry.metrics())
      .split('\n')
      .find((each) => each.startsWith(`${WITHOUT_PREFIX.test(name) ? '' : 'flotilla_'}${name}${labels} `));
    return line === undefined ? undefined : Number(line.split(' ').at(-1));
  };
  return { broker, requests, driver, walFlush, groups, disk, time, orders, logins, registry, value };
}

describe('createMetricsRegistry()', () => {
  test('reports certificate expiry and listener metrics', async () => {
    const { value } = setUp();
    expect(await value('certificate_expiry_seconds', '{listener="SSL"}')).toBe(8);
    expect(await value('certificate_expiry_seconds', '{listener="HTTP"}')).toBe(-0.5);
    expect(await value('revocation_list_expiry_seconds', '{listener="SSL"}')).toBeUndefined();
    expect(await value('revocation_list_expiry_seconds', '{listener="HTTP"}')).toBe(3);
    expect(await value('certificate_refused', '{listener="SSL"}')).toBe(1);
    expect(await value('tls_handshakes_total', '{outcome="failed"}')).toBe(2);
    expect([await value('connections_waiting'), await value('open_listeners')]).toEqual([3, 1]);
  });

  test('counts a nearly reached limit as a problem, without searching for its heaviest user', async () => {
    const heaviest = () => expect.unreachable();
    const meterAt = (used: number) =>
      new LimitMeter(ACLS, { monotonicMs: () => 0 }, () => ({ used, max: 100, heaviest }));
    const { value } = setUp([meterAt(95), meterAt(5)]);
    expect(await value('problems', '{code="metadata-limit",severity="warning"}')).toBe(1);
  });

  test('counts problems by code and severity', async () => {
    const { value } = setUp();
    expect(await value('problems', '{code="certificate-refused",severity="warning"}')).toBe(1);
    expect(await value('problems', '{code="certificate-expires",severity="critical"}')).toBe(1);
    expect(await value('problems', '{code="weak-cipher-suite",severity="notice"}')).toBe(1);
  });

  test('reports quota throttling and expired sessions', async () => {
    const { logins, value } = setUp();
    expect(await value('quota_wait_seconds_total', '{quota="produce"}')).toBe(1.5);
    logins.sessionEnded();
    expect(await value('sessions_expired_total')).toBe(1);
  });

  test('gives every metric a help text and a known prefix', async () => {
    const { registry } = setUp();
    const text = await registry.metrics();
    const types = [...text.matchAll(/^# TYPE (\S+) (\w+)/gm)];
    expect(types.length).toBeGreaterThan(50);
    for (const [, name, type] of types) {
      expect(name).toMatch(/^(flotilla|process|offload|watermark)_/);
      if (type === 'counter') expect(name, 'Counters end in _total').toMatch(/_total$/);
      expect(text).toMatch(new RegExp(`^# HELP ${name} \\w`, 'm'));
    }
  });

  test('counts entries that are not committed or not applied, over all groups', async () => {
    const { groups, value } = setUp();
    const group = (last: number, commit: number, applied: number) =>
      ({
        role: 'leader',
        currentTerm: 3,
        lastIndex: last,
        commitIndex: commit,
        appliedIndex: applied,
      }) as Partial<RaftGroup>;
    groups.push(group(10, 8, 5), group(4, 4, 4));
    expect(await value('raft_uncommitted_entries')).toBe(2);
    expect(await value('raft_unapplied_entries')).toBe(3);
    expect(await value('raft_term_max')).toBe(3);
    expect(await value('raft_groups', '{role="leader"}')).toBe(2);
    expect(await value('raft_groups', '{role="follower"}')).toBe(0);
  });

  test('reports memory pools', async () => {
    const { value } = setUp();
    expect(await value('memory_pool_used_bytes', '{pool="requests"}')).toBe(3);
    expect(await value('memory_pool_limit_bytes', '{pool="tail"}')).toBe(40);
  });

  test('reads the counters of the driver', async () => {
    const { driver, value } = setUp();
    driver.proposalsRefused = 1;
    driver.proposalsUnknown = 2;
    driver.diskStalls = 3;
    driver.degradations = 7;
    driver.checksumFailures = 4;
    expect(await value('raft_proposals_refused_total')).toBe(1);
    expect(await value('raft_proposals_unknown_total')).toBe(2);
    expect(await value('raft_degradations_total')).toBe(7);
    expect(await value('raft_disk_stalls_total')).toBe(3);
    expect(await value('raft_checksum_failures_total')).toBe(4);
  });

  test('counts led partitions and their missing replicas', async () => {
    const { broker, value } = setUp();
    broker.addTopic('t', [1, 1, 2]);
    const [first, second] = [broker.partition('t', 0), broker.partition('t', 1)];
    const replicas = (count: number) => [1, 2, 3].slice(0, count).map((id) => ({ brokerId: brokerId(id) }));
    Object.assign(first, { inSyncMin: 2, group: { inSyncBrokers: [1, 2, 3], membership: { voters: replicas(3) } } });
    Object.assign(second, { inSyncMin: 2, group: { inSyncBrokers: [1, 2], membership: { voters: replicas(3) } } });
    const counts = async () => [
      await value('partitions_leaderless'),
      await value('partitions_under_replicated'),
      await value('partitions_at_min_isr'),
      await value('partitions_under_min_isr'),
    ];
    expect(await counts()).toEqual([0, 1, 1, 0]);
    Object.assign(first, { inSyncMin: 3 });
    Object.assign(second, { inSyncMin: 3 });
    expect(await counts()).toEqual([0, 1, 1, 1]);
    // After a recovery, the survivor is the only voter.
    Object.assign(first, { inSyncMin: 1, group: { inSyncBrokers: [1], membership: { voters: replicas(1) } } });
    expect(await counts()).toEqual([0, 2, 1, 1]);
  });

  test('counts local leaderless partitions, and all of them on the controller', async () => {
    const { broker, value } = setUp();
    broker.addTopic('t', [2, undefined]);
    broker.partition('t', 1).append(70);
    expect(await value('partition_size_bytes', '{topic="t",partition="0"}')).toBeUndefined();
    expect(await value('partition_size_bytes', '{topic="t",partition="1"}')).toBe(70);
    expect(await value('partitions_leaderless')).toBe(1);
    expect(await value('partitions_under_replicated')).toBe(1);
    expect(await value('partitions_under_min_isr')).toBe(1);
    expect(await value('partitions_at_min_isr')).toBe(0);
    // A partition without a local replica.
    broker.addTopic('u', [undefined]);
    broker.partitions.delete('u/0');
    expect(await value('partitions_leaderless')).toBe(1);
    Object.assign(broker.services.cluster, { controllerId: broker.services.cluster.brokerId });
    expect(await value('partitions_leaderless')).toBe(2);
    expect(await value('cluster_is_controller')).toBe(1);
  });

  test('reports the progress of a snapshot transfer', async () => {
    const { broker, value } = setUp();
    broker.addTopic('t', [2]);
    const log = broker.partition('t');
    log.append(30);
    log.incomingBytes = 12;
    expect(await value('replicas_behind')).toBe(0);
    const leader = broker.leaders.get(log.groupId)!;
    broker.leaders.set(log.groupId, { ...leader, inSync: [brokerId(2)] });
    expect(await value('replicas_behind')).toBe(1);
    expect(await value('replica_size_bytes', '{topic="t",partition="0"}')).toBe(42);
  });

  test('counts registered and live brokers and voters', async () => {
    const { broker, value } = setUp();
    broker.live.delete(2);
    broker.live.delete(3);
    expect(await value('cluster_registered_brokers')).toBe(3);
    expect(await value('cluster_live_brokers')).toBe(1);
    expect(await value('cluster_metadata_voters')).toBe(3);
    expect(await value('cluster_live_metadata_voters')).toBe(1);
  });

  test('reports the standard Prometheus process metrics', async () => {
    const { value, disk } = setUp();
    expect(await value('process_start_time_seconds')).toBe(1_700_000_000);
    expect(await value('process_open_fds')).toBe(17);
    expect(await value('process_max_fds')).toBe(1024);
    expect(await value('process_resident_memory_bytes')).toBe(1);
    expect(await value('process_cpu_seconds_total')).toBe(4);
    expect(await value('build_commit_info', '{commit="unknown"}')).toBe(1);
    expect(await value('build_info', '{version="development"}')).toBe(1);
    expect(await value('ready')).toBe(1);
    disk.refusesProduce = true;
    expect(await value('ready')).toBe(0);
  });

  test('reports scrub results and the age of the last scrub', async () => {
    const { value } = setUp();
    expect(await value('scrub_bytes_total')).toBe(7);
    expect(await value('scrub_ranges_verified_total')).toBe(6);
    expect(await value('scrub_mismatches_total')).toBe(5);
    expect(await value('scrub_damage_found_total')).toBe(3);
    expect(await value('scrub_bytes_repaired_total')).toBe(2);
    expect(await value('replicas_repaired_total')).toBe(1);
    expect(await value('scrub_age_seconds')).toBe(1.5);
    expect(await value('replicas_replaced_total')).toBe(1);
  });

  test('reports compaction work and lag', async () => {
    const { value } = setUp();
    expect(await value('producer_states')).toBe(12);
    expect(await value('kept_batch_bytes_total')).toBe(900);
    expect(await value('kept_bytes')).toBe(800);
    expect(await value('kept_dead_bytes')).toBe(70);
    expect(await value('kept_overdue_bytes')).toBe(6);
    expect(await value('kept_filled_bytes_total')).toBe(4);
    expect(await value('kept_collected_bytes_total')).toBe(50);
    expect(await value('log_cleaner_runs_total')).toBe(2);
    expect(await value('log_cleaner_read_bytes_total')).toBe(90);
    expect(await value('log_cleaner_removed_bytes_total')).toBe(40);
    expect(await value('log_cleaner_behind_seconds')).toBe(2.5);
  });

  test('reports the clock offset while a majority of clocks agree', async () => {
    const { time, value } = setUp();
    expect(await value('cluster_time_disagreement_seconds')).toBe(0);
    expect(await value('clock_offset_seconds')).toBe(-1.5);
    time.disagreementMs = () => 90_000;
    time.ownOffsetMs = () => undefined;
    expect(await value('cluster_time_disagreement_seconds')).toBe(90);
    expect(await value('clock_offset_seconds')).toBeUndefined();
  });

  test('reports a full disk and corruption, and escapes labels', async () => {
    const { disk, value } = setUp();
    expect(await value('partitions_damaged')).toBe(0);
    disk.damaged = 2;
    expect(await value('partitions_damaged')).toBe(2);
    expect(await value('replicas_barred')).toBe(1);
    expect(await value('disk_refuses_produce')).toBe(0);
    disk.refusesProduce = true;
    expect(await value('disk_refuses_produce')).toBe(1);
    expect(await value('cluster_disk_full', '{broker="1"}')).toBe(0);
    expect(await value('cluster_disk_full', '{broker="2"}')).toBe(1);
    expect(await value('log_lines_dropped_total')).toBe(5);
    expect(await value('consumer_group_lag', '{group="g\\"1",topic="t",partition="0"}')).toBe(6);
    const elsewhere = '{group="g\\"1",topic="elsewhere",partition="0"}';
    expect(await value('consumer_group_lag', elsewhere)).toBeUndefined();
    expect(await value('consumer_group_offset', elsewhere)).toBe(9);
  });

  test('reports the export of each table', async () => {
    const { orders, value } = setUp();
    const table = 'table="kafka.orders"';
    expect(await value('offload_enabled', '{table="kafka.elsewhere"}')).toBe(1);
    expect(await value('offload_lag_minutes', '{table="kafka.elsewhere"}')).toBeUndefined();
    expect(await value('offload_lag_minutes', `{${table}}`)).toBe(1.5);
    expect(await value('offload_lag_records', `{${table}}`)).toBe(7);
    expect(await value('watermark_timestamp_seconds', `{${table}}`)).toBeUndefined();
    orders.status.completeUntilMs = 1_700_000_000_500;
    expect(await value('watermark_timestamp_seconds', `{${table}}`)).toBe(1_700_000_000.5);
    expect(await value('offload_cycles_total', `{${table},status="success"}`)).toBe(10);
    expect(await value('offload_cycles_total', `{${table},status="failed"}`)).toBe(2);
    expect(await value('offload_errors_total', `{${table},error_type="unavailable"}`)).toBe(2);
    expect(await value('offload_errors_total', `{${table},error_type="denied"}`)).toBe(0);
    orders.counters.cycleSeconds.observe(7);
    orders.counters.commitSeconds.observe(3);
    expect(await value('offload_cycle_duration_seconds_bucket', `{${table},le="5"}`)).toBe(0);
    expect(await value('offload_cycle_duration_seconds_sum', `{${table}}`)).toBe(7);
    expect(await value('offload_duration_seconds_bucket', `{${table},le="5"}`)).toBe(1);
    const totals = ['rows', 'bytes', 'rejects', 'lost_records', 'duplicates', 'missing'];
    expect(await Promise.all(totals.map((name) => value(`offload_${name}_total`, `{${table}}`)))).toEqual([
      11, 12, 13, 14, 15, 16,
    ]);
    expect(await value('offload_retained_bytes', `{${table}}`)).toBe(300);
    expect(await value('offload_retained_limit_bytes')).toBe(1_000);
  });

  test('reports cumulative histograms in seconds', async () => {
    const { walFlush, value } = setUp();
    for (const ms of [0.1, 0.25, 3, 100_000]) walFlush.observe(ms);
    expect(await value('wal_flush_duration_seconds_bucket', '{le="0.00025"}')).toBe(2);
    expect(await value('wal_flush_duration_seconds_bucket', '{le="0.004"}')).toBe(3);
    expect(await value('wal_flush_duration_seconds_bucket', '{le="16.384"}')).toBe(3);
    expect(await value('wal_flush_duration_seconds_bucket', '{le="+Inf"}')).toBe(4);
    expect(await value('wal_flush_duration_seconds_count')).toBe(4);
    expect(await value('wal_flush_duration_seconds_sum')).toBeCloseTo(100.00335);
  });
});

describe('RequestMetrics', () => {
  test('finds error codes wherever the response has them', async () => {
    const { requests, value } = setUp();
    const partition = (errorCode: number) => ({ partitionIndex: 0, errorCode, highWatermark: 0, records: [] });
    requests.answered(
      fetchApi,
      { errorCode: 0, responses: [{ partitions: [partition(0), partition(6)] }, { partitions: [partition(6)] }] },
      5,
      100,
    );
    requests.answered(metadataApi, { topics: [{ errorCode: 3, partitions: [{ errorCode: 5 }] }] }, 1, 10);
    requests.answered(heartbeatApi, { errorCode: 27 }, 1, 10);
    requests.answered(heartbeatApi, undefined, 1, 10);
    expect(await value('responses_total', '{api="Fetch",error="NONE"}')).toBe(2);
    expect(await value('responses_total', '{api="Fetch",error="NOT_LEADER_OR_FOLLOWER"}')).toBe(2);
    expect(await value('responses_total', '{api="Metadata",error="UNKNOWN_TOPIC_OR_PARTITION"}')).toBe(1);
    expect(await value('responses_total', '{api="Metadata",error="LEADER_NOT_AVAILABLE"}')).toBe(1);
    expect(await value('responses_total', '{api="Heartbeat",error="REBALANCE_IN_PROGRESS"}')).toBe(1);
    expect(await value('request_duration_seconds_count', '{api="Heartbeat"}')).toBe(2);
    expect(await value('request_bytes_total')).toBe(130);
  });
});

describe('EventLoopMonitor', () => {
  test('observes how late its timer is', async () => {
    const { broker } = setUp();
    let lateMs = 0;
    const clock = { monotonicMs: () => broker.time.now + lateMs, wallMs: () => 0 };
    const monitor = new EventLoopMonitor(clock, broker.machine);
    monitor.start();
    await broker.time.runFor(250);
    expect([...monitor.delayMs.counts].reduce((sum, count) => sum + count)).toBe(1);
    expect(monitor.delayMs.sum).toBe(0);
    lateMs = 30;
    await broker.time.runFor(250);
    expect(monitor.delayMs.sum).toBe(30);
    monitor.stop();
    await broker.time.runFor(1_000);
    expect([...monitor.delayMs.counts].reduce((sum, count) => sum + count)).toBe(2);
  });
});
