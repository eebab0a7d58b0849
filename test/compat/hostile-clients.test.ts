/** Clients that send garbage, send too much or too slowly, or never read, alongside a well-behaved client. */
import { connect, type Socket } from 'node:net';
import kafkajs, { type Producer } from 'kafkajs';
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { createClient } from '../../src/cli/connection-options.ts';
import { encodeRequest } from '../../src/kafka-protocol/headers.ts';
import { describeConfigsApi } from '../../src/kafka-protocol/messages/describe-configs.ts';
import { describeGroupsApi } from '../../src/kafka-protocol/messages/describe-groups.ts';
import { describeProducersApi } from '../../src/kafka-protocol/messages/describe-producers.ts';
import { describeTransactionsApi } from '../../src/kafka-protocol/messages/describe-transactions.ts';
import { fetchApi } from '../../src/kafka-protocol/messages/fetch.ts';
import { findCoordinatorApi } from '../../src/kafka-protocol/messages/find-coordinator.ts';
import { listOffsetsApi } from '../../src/kafka-protocol/messages/list-offsets.ts';
import { offsetCommitApi } from '../../src/kafka-protocol/messages/offset-commit.ts';
import { offsetFetchApi } from '../../src/kafka-protocol/messages/offset-fetch.ts';
import { produceApi } from '../../src/kafka-protocol/messages/produce.ts';
import { SeededRandom } from '../../src/std/seeded-random.ts';
import { InspectedCluster } from '../support/inspected-cluster.ts';
import { until } from '../support/until.ts';

const TOPIC = 'shared';
const LIMITS = {
  'socket.request.max.bytes': 2_000_000,
  'queued.max.request.bytes': 4_000_000,
  'max.connections': 40,
  'connection.max.buffered.response.bytes': 200_000,
};

let cluster: InspectedCluster;
let producer: Producer;
const sockets: Socket[] = [];

beforeAll(async () => {
  cluster = await InspectedCluster.start(1, LIMITS);
  const kafka = new kafkajs.Kafka({ brokers: cluster.bootstrap, logLevel: kafkajs.logLevel.NOTHING });
  producer = kafka.producer({ createPartitioner: kafkajs.Partitioners.DefaultPartitioner });
  await producer.connect();
  await producer.send({ topic: TOPIC, messages: [{ value: 'x'.repeat(100_000) }] });
});
afterEach(async () => {
  for (const socket of sockets.splice(0)) socket.destroy();
  // After every test, the brokers must still serve other clients.
  await producer.send({ topic: TOPIC, messages: [{ value: 'still here' }] });
  expect(cluster.failures).toEqual([]);
  await until(async () => (await cluster.total('connections')) <= 3);
  await until(async () => (await held('requests')) === 0);
  await until(async () => (await held('responses')) === 0);
});
afterAll(async () => {
  await producer.disconnect();
  await cluster.close();
});

function open(): Promise<Socket & { isClosed?: boolean }> {
  return new Promise((resolve, reject) => {
    const socket: Socket & { isClosed?: boolean } = connect(cluster.kafkaPort(1), '127.0.0.1', () => resolve(socket));
    sockets.push(socket);
    socket.on('error', reject);
    socket.on('close', () => {
      socket.isClosed = true;
    });
  });
}

async function closesAfter(bytes: Uint8Array): Promise<void> {
  const socket = await open();
  socket.resume();
  socket.write(bytes);
  await until(() => socket.isClosed === true);
}

const fetchFrame = (correlationId: number) =>
  Buffer.concat(
    encodeRequest(
      fetchApi,
      4,
      { correlationId, clientId: 'slow' },
      {
        replicaId: -1,
        maxWaitMs: 0,
        minBytes: 1,
        topics: [{ topic: TOPIC, partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1_000_000 }] }],
      },
    ),
  );
const produceFrame = (records: Uint8Array) =>
  Buffer.concat(
    encodeRequest(
      produceApi,
      3,
      { correlationId: 1, clientId: 'bad' },
      {
        acks: 1,
        timeoutMs: 1000,
        topicData: [{ name: TOPIC, partitionData: [{ index: 0, records }] }],
      },
    ),
  );

describe('a client that sends', () => {
  test.each([
    ['an HTTP request', Buffer.from('GET / HTTP/1.1\r\nHost: x\r\n\r\n')],
    ['a TLS hello', Buffer.from([0x16, 0x03, 0x01, 0x02, 0x00, 0x01, 0x00, 0x01, 0xfc, 0x03])],
    ['a request above the limit', Buffer.from([0x7f, 0, 0, 0])],
    ['a negative size', Buffer.from([0x80, 0, 0, 0])],
    ['an unknown API', Buffer.from([0, 0, 0, 10, 0x03, 0xe7, 0, 0, 0, 0, 0, 1, 0xff, 0xff])],
    ['an array that claims two billion elements', claimsMany()],
  ])('%s is disconnected', async (_, bytes) => {
    await closesAfter(bytes);
    await until(() => cluster.lines.some((line) => line.startsWith('Closing a client connection')));
  });

  test('random bytes, framed or not, loses only its own connection', async () => {
    const random = new SeededRandom(7);
    for (let round = 0; round < 60; round++) {
      const socket = await open();
      socket.resume();
      const garbage = Buffer.from(random.bytes(1 + random.below(400)));
      const size = Buffer.alloc(4);
      size.writeInt32BE(garbage.length);
      // A plausible API key and version let the random bytes reach the decoders.
      garbage.writeInt16BE(random.below(48), 0);
      if (garbage.length > 4) garbage.writeInt16BE(random.below(12), 2);
      socket.end(round % 3 === 0 ? garbage : Buffer.concat([size, garbage]));
      await until(() => socket.isClosed === true);
    }
  });

  test('valid frames with corrupt records gets responses', async () => {
    const random = new SeededRandom(8);
    const socket = await open();
    let answers = 0;
    socket.on('data', () => answers++);
    for (let round = 0; round < 30; round++) {
      const before = answers;
      const records = Buffer.from(random.bytes(61 + random.below(200)));
      records[16] = 2;
      records.writeInt32BE(records.length - 12, 8);
      socket.write(produceFrame(records));
      await until(() => answers > before || socket.isClosed === true);
      expect(socket.isClosed).not.toBe(true);
    }
  });
});

describe('a client that', () => {
  test('stops in the middle of a request holds no more memory than it sent', async () => {
    for (let client = 0; client < 5; client++) {
      const socket = await open();
      socket.write(Buffer.from([0, 0x10, 0, 0, 0, 0]));
      socket.write(Buffer.alloc(1000));
    }
    await until(async () => (await held('requests')) === 5 * 1006);
  });

  test('never reads its responses stops being served', async () => {
    const socket = await open();
    socket.pause();
    for (let request = 0; request < 400; request++) socket.write(fetchFrame(request));
    let previous = -1;
    await until(async () => {
      const sent = await cluster.total('record_bytes_out_total');
      const isStill = sent === previous && sent > 0;
      previous = sent;
      await new Promise((resolve) => setTimeout(resolve, 100));
      return isStill;
    });
    // Some responses are in the kernel's buffers, but few are in the broker's memory.
    expect(previous).toBeLessThan(400 * 100_000);
    expect(await held('responses')).toBeLessThan(600_000);
  });

  test('exceeds the connection limit is rejected, and the others stay connected', async () => {
    const many = await Promise.all(Array.from({ length: 45 }, () => open().catch(() => undefined)));
    await until(() => many.filter((socket) => socket?.isClosed === true).length >= 5);
    expect(await cluster.total('connections')).toBeLessThanOrEqual(40);
    expect(await cluster.total('connections_refused_total')).toBeGreaterThan(0);
  });
});

/** Memory that all brokers hold for requests or responses. */
async function held(pool: 'requests' | 'responses'): Promise<number> {
  const pools = await Promise.all(cluster.ids.map((id) => cluster.metric(id, 'memory_pool_used_bytes')));
  return pools.reduce((sum, values) => sum + values.get(`pool="${pool}"`)!, 0);
}

/** Metadata version 1 with an array of 2^31 − 1 topics, in 20 bytes. */
function claimsMany(): Buffer {
  const frame = Buffer.alloc(4 + 16);
  frame.writeInt32BE(16, 0);
  frame.writeInt16BE(3, 4);
  frame.writeInt16BE(1, 6);
  frame.writeInt16BE(-1, 12);
  frame.writeInt32BE(0x7fffffff, 14);
  return frame;
}

describe('a request that names one resource many times', () => {
  const often = <T>(item: T, length = 1000): T[] => Array.from({ length }, () => item);
  const openClient = () => {
    const client = createClient({ bootstrapServer: [{ host: '127.0.0.1', port: cluster.kafkaPort(1) }], timeout: 60 });
    onTestFinished(() => client.close());
    return client;
  };

  test('has it described once', async () => {
    const client = openClient();
    expect((await client.metadata(often(TOPIC))).topics).toHaveLength(1);
    const resources = ['retention.ms', 'segment.ms'].flatMap((key) =>
      often({ resourceType: 2, resourceName: TOPIC, configurationKeys: [key] }),
    );
    const { results } = await client.ask({ api: describeConfigsApi, body: { resources } });
    expect(results.map(({ configs }) => configs.length)).toEqual([2]);
    expect((await client.ask({ api: describeGroupsApi, body: { groups: often('g') } })).groups).toHaveLength(1);
    const described = await client.ask({ api: describeTransactionsApi, body: { transactionalIds: often('t') } });
    expect(described.transactionStates).toHaveLength(1);
    const topics = often({ name: TOPIC, partitionIndexes: [0, 0] });
    const producers = await client.ask({ api: describeProducersApi, body: { topics } });
    expect(producers.topics.flatMap(({ partitions }) => partitions)).toHaveLength(1);
    const groups = [{ groupId: 'g', topics }, ...often({ groupId: 'h', topics: null })];
    const offsets = await client.ask({ api: offsetFetchApi, maxVersion: 9, body: { groups } });
    expect(offsets.groups.map((group) => group.topics.flatMap(({ partitions }) => partitions).length)).toEqual([1, 0]);
    const partitions = often({ partitionIndex: 0, timestamp: 0 }, 2);
    const listed = await client.ask({
      api: listOffsetsApi,
      body: { replicaId: -1, topics: [{ name: TOPIC, partitions }] },
    });
    expect(listed.topics[0]?.partitions.map(({ errorCode }) => errorCode)).toEqual([0, 42]);
  });

  test('is rejected if its response would still be too large', async () => {
    const client = openClient();
    await client.ask({
      api: findCoordinatorApi,
      maxVersion: 3,
      body: { key: 'g' },
      codeOf: ({ errorCode }) => errorCode,
    });
    const partitions = [{ partitionIndex: 0, committedOffset: 0, committedMetadata: 'm'.repeat(4096) }];
    await client.ask({
      api: offsetCommitApi,
      maxVersion: 9,
      body: { groupId: 'g', topics: [{ name: TOPIC, partitions }] },
      codeOf: ({ topics }) => topics[0]?.partitions[0]?.errorCode,
    });
    const groups = often({ groupId: 'g', topics: [{ name: TOPIC, partitionIndexes: [0] }] }, 70_000);
    await closesAfter(
      Buffer.concat(encodeRequest(offsetFetchApi, 8, { correlationId: 1, clientId: null }, { groups })),
    );
  });
});
