import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { RACK_AWARE_SELECTOR } from '../../src/broker/config/fetch-properties.ts';
import { fetchApi } from '../../src/kafka-protocol/messages/fetch.ts';
import { metadataApi } from '../../src/kafka-protocol/messages/metadata.ts';
import { produceApi } from '../../src/kafka-protocol/messages/produce.ts';
import { encodeRecordBatch } from '../../src/kafka-protocol/records.ts';
import { openConnection } from '../support/clients/raw-client.ts';
import { InspectedCluster } from '../support/inspected-cluster.ts';
import { runFlotilla } from '../support/run-flotilla.ts';

const TOPIC = 'measured';
const BATCH = encodeRecordBatch([{ timestamp: 1, value: Buffer.alloc(5000) }]);
let cluster: InspectedCluster;
let leader: number;

beforeAll(async () => {
  cluster = await InspectedCluster.create(2, {
    'replica.selector.class': RACK_AWARE_SELECTOR,
    'max.incremental.fetch.session.cache.slots': 1,
  });
  await Promise.all(cluster.ids.map((id) => cluster.startBroker(id, { 'broker.rack': `rack-${id}` })));
  await Promise.all(cluster.ids.map((id) => cluster.untilReady(id)));
  await runFlotilla(cluster, 'topics', 'create', TOPIC, '--partitions', '1');
  await runFlotilla(cluster, 'configs', 'set', '--topic', TOPIC, 'compression.type=gzip');
  const connection = await openConnection({ host: '127.0.0.1', port: cluster.kafkaPort(1) });
  const { topics } = await connection.request(metadataApi, 9, { topics: [{ name: TOPIC }] });
  connection.close();
  leader = topics[0]!.partitions[0]!.leaderId;
});
afterAll(() => cluster.close());

async function connect(broker: number) {
  const connection = await openConnection({ host: '127.0.0.1', port: cluster.kafkaPort(broker) });
  onTestFinished(() => connection.close());
  const fetch = (numbers: readonly number[], body: object) => {
    const partitions = numbers.map((partition) => ({ partition, fetchOffset: 0, partitionMaxBytes: 10_000 }));
    const topics = [{ topic: TOPIC, partitions }];
    return connection.request(fetchApi, 11, { maxWaitMs: 0, minBytes: 1, maxBytes: 10_000, topics, ...body });
  };
  return { connection, fetch };
}

test('metrics count recompressed batches, redirects and the bytes that followers serve', async () => {
  const { connection, fetch } = await connect(leader);
  const topicData = [{ name: TOPIC, partitionData: [{ index: 0, records: BATCH }] }];
  await connection.request(produceApi, 7, { acks: -1, timeoutMs: 30_000, topicData });
  const storedBytes = ((await fetch([0], {})).responses[0]!.partitions[0]!.records as Uint8Array).length;
  expect(storedBytes).toBeLessThan(BATCH.length / 10);
  expect(await cluster.total('recompression_batches_total')).toBe(1);
  expect(await cluster.total('recompression_in_bytes_total')).toBe(BATCH.length);
  expect(await cluster.total('recompression_out_bytes_total')).toBe(storedBytes);
  expect(await cluster.total('recompression_busy_seconds_total')).toBeGreaterThan(0);
  expect(await cluster.total('recompression_waiting_bytes')).toBe(0);
  expect(await cluster.total('recompression_thread_failures_total')).toBe(0);

  const follower = 3 - leader;
  const inRack = { rackId: `rack-${follower}`, maxWaitMs: 10_000 };
  const preferred = async () => (await fetch([0], inRack)).responses[0]!.partitions[0]!.preferredReadReplica;
  await expect.poll(preferred, { timeout: 30_000 }).toBe(follower);
  expect(await cluster.total('fetch_redirects_total')).toBe(1);
  await (await connect(follower)).fetch([0], inRack);
  expect(await cluster.total('fetch_follower_bytes_total')).toBe(storedBytes);
});

test('metrics count fetch sessions, and those that found no room', async () => {
  const [small, refused, large] = [await connect(leader), await connect(leader), await connect(leader)];
  const { sessionId } = await small.fetch([0], { sessionEpoch: 0 });
  await small.fetch([], { sessionId, sessionEpoch: 1 });
  await refused.fetch([0], { sessionEpoch: 0 });
  await large.fetch([0, 1], { sessionEpoch: 0 });
  expect(await cluster.total('fetch_sessions')).toBe(1);
  expect(await cluster.total('fetch_session_partitions')).toBe(2);
  expect(await cluster.total('fetch_incremental_requests_total')).toBe(1);
  expect(await cluster.total('fetch_session_refusals_total')).toBe(1);
  expect(await cluster.total('fetch_session_evictions_total')).toBe(1);
});
