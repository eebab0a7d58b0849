/** Fetch sessions and follower reads with real clients. Broker 1 leads, and the consumers are in broker 3's rack. */
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { RACK_AWARE_SELECTOR } from '../../src/broker/config/fetch-properties.ts';
import type { Connection } from '../../src/client/connection.ts';
import { alterPartitionReassignmentsApi } from '../../src/kafka-protocol/messages/alter-partition-reassignments.ts';
import { createTopicsApi } from '../../src/kafka-protocol/messages/create-topics.ts';
import { asInProduction, BUILT } from '../support/broker-process.ts';
import { build } from '../support/build.ts';
import { openConnection } from '../support/clients/raw-client.ts';
import { Router } from '../support/clients/router.ts';
import { TransactionalProducer } from '../support/clients/transactional-producer.ts';
import { metricTotal } from '../support/metric-total.ts';
import { ProcessCluster } from '../support/process-cluster.ts';
import { installedLibraries } from './install-programs.ts';
import { PATIENTLY } from './killable-cluster.ts';
import { RunningProgram } from './running-program.ts';

const LIBRARIES = installedLibraries('rack', ['java', 'platformatic', 'librdkafka', 'franz-go']);
const PARTITIONS = [0, 1, 2, 3, 4, 5];
const TIMEOUT_MS = 60_000;

// Below the five minutes after which clients leave a follower by themselves.
vi.setConfig({ testTimeout: 200_000 });

const cluster = new ProcessCluster({
  port: Number(process.env.FLOTILLA_PORT ?? 28_400),
  program: asInProduction(BUILT),
  properties: (id, layout) => ({
    'advertised.listeners': `PLAINTEXT://${layout.address(id, 'kafka')}`,
    'default.replication.factor': 3,
    'offsets.topic.replication.factor': 3,
    'broker.rack': `rack-${id}`,
    'replica.selector.class': RACK_AWARE_SELECTOR,
    'group.initial.rebalance.delay.ms': 0,
    'offsets.topic.num.partitions': 1,
    'transaction.state.log.num.partitions': 1,
    // A busy machine must not move the leaders.
    'raft.liveness.timeout.ms': 5_000,
    'raft.election.timeout.ms': 5_000,
  }),
});
const router = new Router({ bootstrap: cluster.endpoints, requestTimeoutMs: 30_000, deliveryTimeoutMs: TIMEOUT_MS });
let admin: Connection;

beforeAll(async () => {
  build();
  await cluster.start();
  admin = await openConnection(cluster.endpoints[0]!);
});
afterAll(async () => {
  router.close();
  await cluster.close();
  expect(cluster.output.split('\n').filter((line) => line.includes('"event":"client-dropped"'))).toEqual([]);
});

/** How much these metrics grow during `work`. */
async function growth(metrics: readonly (readonly [number, string])[], work: () => Promise<void>): Promise<number[]> {
  const read = () => Promise.all(metrics.map(([broker, name]) => metricTotal(cluster, name, [broker])));
  const before = await read();
  await work();
  return (await read()).map((value, at) => value - before[at]!);
}

/** A new topic and a read_committed consumer of it, which has moved to the follower when this resolves. */
async function consume(library: string, topic: string) {
  const assignments = PARTITIONS.map((partitionIndex) => ({ partitionIndex, brokerIds: [1, 2, 3] }));
  const topics = [{ name: topic, numPartitions: -1, replicationFactor: -1, assignments, configs: [] }];
  const created = await admin.request(createTopicsApi, 4, { topics, timeoutMs: TIMEOUT_MS, validateOnly: false });
  expect(created.topics[0]!.errorCode).toBe(0);
  const producer = new TransactionalProducer(router, { transactionalId: topic, timeoutMs: TIMEOUT_MS, protocol: 1 });
  await producer.init();
  const consumer = new RunningProgram(`rack-${library}`, [cluster.bootstrap.join(), topic, 'rack-3']);
  let round = 0;
  const write = async (value: string, decision: 'commit' | 'abort'): Promise<void> => {
    const batch = [{ timestamp: Date.now(), value: Buffer.from(value) }];
    for (const partition of PARTITIONS) await producer.send(topic, partition, batch);
    await producer.end(decision);
  };
  /** Writes to every partition. The consumer must get each committed record once, and nothing else. */
  const expectRead = async (): Promise<void> => {
    await write('aborted', 'abort');
    await write(`${++round}`, 'commit');
    const lines: string[] = [];
    for (const _ of PARTITIONS) lines.push(await consumer.nextLine());
    expect(lines.sort(), library).toEqual(PARTITIONS.map((partition) => `${partition} ${round}`));
  };
  const leaderBytes = async () => (await growth([[1, 'record_bytes_out_total']], expectRead))[0];
  await expect.poll(leaderBytes, PATIENTLY).toBe(0);
  return { expectRead };
}

test.for(LIBRARIES)('%s reads from its rack until the replica there is removed', async (library, { annotate }) => {
  const { expectRead } = await consume(library, library);
  const [atLeader, atFollower, incremental] = await growth(
    [
      [1, 'record_bytes_out_total'],
      [3, 'fetch_follower_bytes_total'],
      [3, 'fetch_incremental_requests_total'],
    ],
    async () => {
      for (let round = 0; round < 5; round++) await expectRead();
    },
  );
  const inSessions = await metricTotal(cluster, 'fetch_session_partitions', [3]);
  await annotate(`${atFollower} bytes from the follower, ${atLeader} from the leader, ${incremental} incremental`);
  expect([atLeader, atFollower! > 0]).toEqual([0, true]);
  // librdkafka has no sessions.
  expect([incremental! > 0, inSessions > 0]).toEqual([library !== 'librdkafka', library !== 'librdkafka']);

  const partitions = PARTITIONS.map((partitionIndex) => ({ partitionIndex, replicas: [1, 2] }));
  await admin.request(alterPartitionReassignmentsApi, 0, {
    timeoutMs: TIMEOUT_MS,
    topics: [{ name: library, partitions }],
  });
  const followerBytes = async () => (await growth([[3, 'fetch_follower_bytes_total']], expectRead))[0];
  await expect.poll(followerBytes, PATIENTLY).toBe(0);
  await expectRead();
});

test('all consumers return to the leader when their follower crashes and comes back with a full disk', async () => {
  await expect.poll(() => metricTotal(cluster, 'fetch_sessions', [3]), PATIENTLY).toBe(0);
  const consumers = [];
  for (const library of LIBRARIES) consumers.push(await consume(library, `${library}-full`));
  await cluster.broker(3).end('SIGKILL');
  // franz-go, the last one, keeps trying a follower that is down.
  for (const { expectRead } of consumers.slice(0, -1)) await expectRead();
  cluster.spawn(3, { 'disk.free.min.bytes': 2 ** 50 });
  await expect.poll(() => metricTotal(cluster, 'fetch_sessions', [3]).catch(() => -1), PATIENTLY).not.toBe(-1);
  for (let round = 0; round < 3; round++) for (const { expectRead } of consumers) await expectRead();
});
