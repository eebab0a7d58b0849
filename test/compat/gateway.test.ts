/** kafkajs through its gateway on five brokers, where a gateway has no replica of some partitions. */
import { connect } from 'node:net';
import kafkajs from 'kafkajs';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { ErrorCode } from '../../src/kafka-protocol/error-codes.ts';
import { apiVersionsApi } from '../../src/kafka-protocol/messages/api-versions.ts';
import { fetchApi } from '../../src/kafka-protocol/messages/fetch.ts';
import { initProducerIdApi } from '../../src/kafka-protocol/messages/init-producer-id.ts';
import { metadataApi } from '../../src/kafka-protocol/messages/metadata.ts';
import { produceApi } from '../../src/kafka-protocol/messages/produce.ts';
import { encodeRecordBatch } from '../../src/kafka-protocol/records.ts';
import { openBareConnection } from '../support/clients/raw-client.ts';
import { InspectedCluster } from '../support/inspected-cluster.ts';
import { runFlotilla } from '../support/run-flotilla.ts';
import { until } from '../support/until.ts';

const PARTITIONS = 10;
const MIB = 2 ** 20;

let cluster: InspectedCluster;
let topics = 0;

beforeAll(async () => {
  cluster = await InspectedCluster.start(5, { 'wal.max.bytes': 256 * MIB });
});
afterAll(async () => {
  await cluster.close();
  expect(cluster.failures).toEqual([]);
});

const kafkaOf = (clientId = 'app') =>
  new kafkajs.Kafka({ clientId, brokers: cluster.bootstrap, logLevel: kafkajs.logLevel.NOTHING });

async function connected<Client extends { connect(): Promise<void>; disconnect(): Promise<void> }>(client: Client) {
  await client.connect();
  onTestFinished(() => client.disconnect());
  return client;
}

const producerOf = (idempotent = false) =>
  connected(kafkaOf().producer({ idempotent, createPartitioner: kafkajs.Partitioners.DefaultPartitioner }));

async function createTopic(numPartitions = PARTITIONS, configs: Record<string, string> = {}) {
  const topic = `topic-${topics++}`;
  const configEntries = Object.entries(configs).map(([name, value]) => ({ name, value }));
  await (await connected(kafkaOf().admin())).createTopics({ topics: [{ topic, numPartitions, configEntries }] });
  // kafkajs does not wait for the real leaders, because it sees its gateway in their place.
  for (const id of cluster.ids) {
    const connection = await connectionOf('java', id);
    await until(async () => {
      const led = (await partitionsOf(connection, topic)).filter(({ isrNodes }) => isrNodes.length === 3);
      return led.length === numPartitions && led.every(({ leaderId }) => leaderId !== -1);
    });
  }
  return topic;
}

/** Opens a connection with the same first requests as the named client. */
async function connectionOf(client: 'kafkajs' | 'java' | 'kafka-go', broker: number) {
  const connection = await openBareConnection({ host: '127.0.0.1', port: cluster.kafkaPort(broker) });
  onTestFinished(() => connection.close());
  const software = client === 'java' ? { clientSoftwareName: 'java', clientSoftwareVersion: '4.0' } : {};
  await connection.request(apiVersionsApi, { kafkajs: 2, java: 3, 'kafka-go': 0 }[client], software);
  return connection;
}
type Connection = Awaited<ReturnType<typeof connectionOf>>;

async function partitionsOf(connection: Connection, name: string) {
  return (await connection.request(metadataApi, 6, { topics: [{ name }] })).topics[0]!.partitions;
}

/** The leader of partition 0, and a broker without a replica of it. */
async function rolesIn(topic: string) {
  const [{ leaderId, replicaNodes }] = (await partitionsOf(await connectionOf('java', 1), topic)) as [never];
  return { leader: leaderId as number, stranger: cluster.ids.find((id) => !(replicaNodes as number[]).includes(id))! };
}

async function produce(connection: Connection, name: string, records: Uint8Array) {
  const request = { acks: -1, timeoutMs: 30_000, topicData: [{ name, partitionData: [{ index: 0, records }] }] };
  const { errorCode, baseOffset } = (await connection.request(produceApi, 7, request)).responses[0]!
    .partitionResponses[0]!;
  return errorCode === ErrorCode.NONE ? baseOffset : `error ${errorCode}`;
}

async function fetch(connection: Connection, topic: string, offsets: readonly number[], maxWaitMs: number) {
  const partitions = offsets.map((fetchOffset, partition) => ({ partition, fetchOffset, partitionMaxBytes: MIB }));
  const request = { maxWaitMs, minBytes: 1, maxBytes: 10 * MIB, topics: [{ topic, partitions }] };
  return (await connection.request(fetchApi, 11, request, 120_000)).responses.flatMap((each) => each.partitions);
}

async function idempotentBatches(connection: Connection, leaderEpoch: number) {
  const { producerId } = await connection.request(initProducerIdApi, 1, {
    transactionalId: null,
    transactionTimeoutMs: 1,
  });
  return (baseSequence: number, value: string) =>
    encodeRecordBatch([{ timestamp: 1, value: Buffer.from(value) }], {
      producerId,
      producerEpoch: 0,
      baseSequence,
      leaderEpoch,
    });
}

const plainBatch = (value: string) => encodeRecordBatch([{ timestamp: Date.now(), value: Buffer.from(value) }]);

const leadersSeenBy = async (clientId: string, topic: string) => {
  const admin = await connected(kafkaOf(clientId).admin());
  const { partitions } = (await admin.fetchTopicMetadata({ topics: [topic] })).topics[0]!;
  return [...new Set(partitions.map(({ leader }) => leader))].sort();
};

describe('metadata', () => {
  test('gives each kafkajs client one gateway, and uses all brokers for that', async () => {
    const topic = await createTopic();
    const gateways = [];
    for (let client = 0; client < 30; client++) gateways.push(await leadersSeenBy(`service-${client}`, topic));
    expect(gateways.map(({ length }) => length)).toEqual(gateways.map(() => 1));
    expect(new Set(gateways.flat())).toEqual(new Set(cluster.ids));
  });

  test.each(['java', 'kafka-go'] as const)('tells %s the true leaders, and followers reject it', async (client) => {
    const topic = await createTopic();
    const connection = await connectionOf(client, (await rolesIn(topic)).stranger);
    expect(new Set((await partitionsOf(connection, topic)).map(({ leaderId }) => leaderId))).toEqual(
      new Set(cluster.ids),
    );
    expect(await produce(connection, topic, plainBatch('one'))).toBe('error 6');
    expect(await fetch(connection, topic, [0], 0)).toMatchObject([{ errorCode: 6 }]);
  });

  test('tells an exempt client the true leaders, and the doctor warns when it produces', async () => {
    const topic = await createTopic();
    await runFlotilla(cluster, 'configs', 'set', '--cluster', 'gateway.exempt.client.ids=tool-*');
    expect(await leadersSeenBy('tool-ui', topic)).toEqual(cluster.ids);
    expect(await leadersSeenBy('app', topic)).toHaveLength(1);
    const problems = async () => [...(await cluster.metric((await rolesIn(topic)).leader, 'problems')).keys()].join();
    expect(await problems()).not.toContain('kafkajs-unprotected');
    const producer = kafkaOf('tool-ui').producer({ createPartitioner: kafkajs.Partitioners.DefaultPartitioner });
    await (await connected(producer)).send({ topic, messages: [{ partition: 0, value: 'one' }] });
    await until(async () => (await problems()).includes('kafkajs-unprotected'));
    expect(await cluster.total('gateway_unprotected_requests_total')).toBe(1);
  });
});

describe('a gateway without a replica', () => {
  test('detects duplicates by content for kafkajs batches, and by sequence alone for others', async () => {
    const topic = await createTopic(1);
    const connection = await connectionOf('kafkajs', (await rolesIn(topic)).stranger);
    const results = async (leaderEpoch: number) => {
      const batch = await idempotentBatches(connection, leaderEpoch);
      const offsets = [];
      for (const each of [batch(0, 'a'), batch(0, 'a'), batch(0, 'b'), batch(9, 'c')]) {
        offsets.push(await produce(connection, topic, each));
      }
      return offsets;
    };
    expect(await results(0)).toEqual([0, 0, 1, 2]);
    expect(await results(-1)).toEqual([3, 3, 3, 'error 45']);
  });

  test('does not store a delayed copy of an old request, but stores it when its client retries', async () => {
    const topic = await createTopic(1);
    const { leader, stranger } = await rolesIn(topic);
    const [current, old] = [await connectionOf('kafkajs', leader), await connectionOf('kafkajs', stranger)];
    const alsoOld = await connectionOf('kafkajs', stranger);
    const batch = await idempotentBatches(current, 0);
    for (let sequence = 0; sequence < 7; sequence++) await produce(current, topic, batch(sequence, `${sequence}`));
    const copies = [produce(old, topic, batch(0, '0')), produce(old, topic, batch(0, '0'))];
    await Promise.all(copies.map((copy) => expect(copy).rejects.toThrow(/closed/)));
    await expect(produce(alsoOld, topic, batch(0, '0'))).rejects.toThrow(/closed/);
    expect(await recordsOf(topic)).toBe(7);
    expect(await produce(await connectionOf('kafkajs', stranger), topic, batch(0, '0'))).toBe(7);
  });

  test('keeps pipelined batches in order while the leader changes', async () => {
    const topic = await createTopic(1);
    const connection = await connectionOf('kafkajs', (await rolesIn(topic)).stranger);
    const batch = await idempotentBatches(connection, -1);
    let sequence = 0;
    for (let move = 0; move < 3; move++) {
      const { leader } = await rolesIn(topic);
      const newest = [...cluster.driver(leader).all()].reduce((a, b) => (a.groupId > b.groupId ? a : b));
      let isMoved = false;
      const moving = newest.transferLeadership().finally(() => {
        isMoved = true;
      });
      while (!isMoved) {
        const sequences = Array.from({ length: 5 }, () => sequence++);
        expect(await Promise.all(sequences.map((each) => produce(connection, topic, batch(each, 'x'))))).toEqual(
          sequences,
        );
      }
      expect(await moving).toBe(true);
      await until(async () => ![leader, -1].includes((await rolesIn(topic)).leader));
    }
  });

  test('fails a Produce without partitions, and closes the connection if no response is expected', async () => {
    const connection = await connectionOf('kafkajs', 1);
    const request = { acks: -1, timeoutMs: 1, topicData: [] };
    const { responses } = await connection.request(produceApi, 7, request);
    expect(responses[0]?.partitionResponses[0]?.errorCode).toBe(ErrorCode.NOT_LEADER_OR_FOLLOWER);
    await expect(connection.request(produceApi, 7, { ...request, acks: 0 })).rejects.toThrow(/closed/);
    expect((await cluster.metric(1, 'gateway_closed_connections_total')).get('reason="empty_request"')).toBe(1);
  });

  test("forwards the leader's errors for a bad batch and a bad offset", async () => {
    const topic = await createTopic(1, { 'max.message.bytes': '1000' });
    const connection = await connectionOf('kafkajs', (await rolesIn(topic)).stranger);
    const damaged = plainBatch('one');
    damaged[damaged.length - 2]! ^= 1;
    expect(await produce(connection, topic, damaged)).toBe(`error ${ErrorCode.CORRUPT_MESSAGE}`);
    expect(await produce(connection, topic, new Uint8Array(3))).toMatch(/^error (2|87)$/);
    expect(await produce(connection, topic, plainBatch('x'.repeat(1000)))).toBe(`error ${ErrorCode.MESSAGE_TOO_LARGE}`);
    expect(await fetch(connection, topic, [5, 0], 60_000)).toMatchObject([{ errorCode: 1 }, { errorCode: 3 }]);
  });

  test('carries a batch that is larger than a message between brokers, in both directions', async () => {
    const topic = await createTopic(1, { 'max.message.bytes': `${20 * MIB}` });
    const connection = await connectionOf('kafkajs', (await rolesIn(topic)).stranger);
    const batch = plainBatch('x'.repeat(17 * MIB));
    expect(await produce(connection, topic, batch)).toBe(0);
    const [{ records }] = (await fetch(connection, topic, [0], 0)) as [never];
    expect(Buffer.compare((records as Uint8Array).subarray(16), batch.subarray(16))).toBe(0);
  });
});

async function recordsOf(topic: string): Promise<number> {
  const offsets = await (await connected(kafkaOf().admin())).fetchTopicOffsets(topic);
  return offsets.reduce((sum, { high }) => sum + Number(high), 0);
}

test('a send is stored once after its topic was created again with fewer partitions', async () => {
  const topic = await createTopic(6);
  const [admin, producer] = [await connected(kafkaOf().admin()), await producerOf(true)];
  await producer.send({ topic, messages: [{ key: 'first', value: 'one' }] });
  await admin.deleteTopics({ topics: [topic] });
  await admin.createTopics({ topics: [{ topic, numPartitions: 3 }] });
  await producer.send({ topic, messages: Array.from({ length: 30 }, (_, key) => ({ key: `${key}`, value: 'one' })) });
  expect(await recordsOf(topic)).toBe(30);
});

test('a send is not mistaken for an identical earlier one that failed but was stored', async () => {
  const [topic, small] = [await createTopic(1), await createTopic(1, { 'max.message.bytes': '1000' })];
  const producer = await producerOf(true);
  const send = (value: string, otherBytes: number) =>
    producer.sendBatch({
      topicMessages: [
        { topic, messages: [{ key: 'switch', value }] },
        { topic: small, messages: [{ key: 'note', value: 'x'.repeat(otherBytes) }] },
      ],
    });
  for (const value of ['ON', 'OFF', 'ON', 'OFF']) await expect(send(value, 2_000)).rejects.toThrow();
  await send('ON', 10);
  expect([await recordsOf(topic), await recordsOf(small)]).toEqual([5, 1]);
});

test('a producer with a transactionTimeout of 0 continues after a failed send, whichever broker it met first', async () => {
  const [topic, small] = [await createTopic(1), await createTopic(1, { 'max.message.bytes': '1000' })];
  for (const seed of cluster.bootstrap) {
    const kafka = new kafkajs.Kafka({ clientId: `app-${seed}`, brokers: [seed], logLevel: kafkajs.logLevel.NOTHING });
    const createPartitioner = kafkajs.Partitioners.DefaultPartitioner;
    const producer = await connected(kafka.producer({ idempotent: true, transactionTimeout: 0, createPartitioner }));
    const messages = [{ value: 'x'.repeat(2_000) }];
    const topicMessages = [topic, small].map((name) => ({ topic: name, messages }));
    await expect(producer.sendBatch({ timeout: 10_000, topicMessages })).rejects.toThrow();
    await producer.send({ timeout: 10_000, topic, messages: [{ value: 'next' }] });
  }
  expect(await recordsOf(topic)).toBe(2 * cluster.ids.length);
});

test('one Fetch waits for all leaders, and a record at any of them ends the wait', async () => {
  const topic = await createTopic();
  const [connection, producer] = [await connectionOf('kafkajs', 1), await producerOf()];
  const offsets = new Array<number>(PARTITIONS).fill(0);
  for (let partition = 0; partition < PARTITIONS; partition++) {
    const waiting = fetch(connection, topic, offsets, 3_600_000);
    await producer.send({ topic, messages: [{ partition, value: 'one' }] });
    offsets[partition] = 1;
    const answers = await waiting;
    expect(answers.map(({ highWatermark }) => highWatermark)).toEqual(offsets);
    expect(answers.filter(({ records }) => records!.length > 0)).toMatchObject([{ partitionIndex: partition }]);
  }
});

test('the admin lists offsets and deletes records in all partitions, audited once each in its name', async () => {
  const topic = await createTopic();
  const [admin, producer] = [await connected(kafkaOf().admin()), await producerOf()];
  await producer.send({ topic, messages: Array.from({ length: 3 * PARTITIONS }, () => ({ value: 'one' })) });
  const partitions = Array.from({ length: PARTITIONS }, (_, partition) => ({ partition, offset: '2' }));
  await admin.fetchTopicOffsets(topic);
  await admin.deleteTopicRecords({ topic, partitions });
  const offsets = await admin.fetchTopicOffsets(topic);
  expect(offsets.map(({ low, high }) => `${low}-${high}`)).toEqual(partitions.map(() => '2-3'));
  const client = { principal: 'User:ANONYMOUS', host: '127.0.0.1', listener: 'PLAINTEXT' };
  expect(cluster.audited.filter((line) => 'deletedBefore' in line)).toMatchObject(partitions.map(() => client));
});

test('metadata names no broker whose disk is full, until it has space again', async () => {
  const topic = await createTopic(1);
  const [gateway] = (await leadersSeenBy('app', topic)) as [number];
  cluster.driver(gateway).diskFull = true;
  await until(async () => (await leadersSeenBy('app', topic))[0] !== gateway);
  cluster.driver(gateway).diskFull = false;
  // On a busy machine, it may have served this client only while another broker was degraded.
  let clients = 0;
  await until(async () => (await leadersSeenBy(`app-${clients++}`, topic))[0] === gateway);
});

test('only kafkajs is sent to the first replica, by a response without records', async () => {
  const topic = await createTopic(1);
  const { leader, stranger } = await rolesIn(topic);
  const connection = await connectionOf('kafkajs', stranger);
  const [home] = (await partitionsOf(connection, topic))[0]!.replicaNodes;
  expect(await produce(await connectionOf('kafkajs', leader), topic, plainBatch('one'))).toBe(0);
  await fetch(connection, topic, [1], 100);
  const partitions = [{ partition: 0, fetchOffset: 0, logStartOffset: 0, partitionMaxBytes: MIB }];
  const asSarama = await connection.request(fetchApi, 11, {
    maxWaitMs: 0,
    minBytes: 1,
    topics: [{ topic, partitions }],
  });
  expect(asSarama.responses[0]!.partitions).toMatchObject([{ preferredReadReplica: -1, highWatermark: 1 }]);
  await until(async () => {
    const { preferredReadReplica, records } = (await fetch(connection, topic, [0], 100))[0]!;
    expect(preferredReadReplica).toBe(records!.length > 0 ? -1 : home);
    return preferredReadReplica === home;
  });
});

test('a gateway retries a batch after a retriable error, and finally forwards the error', async () => {
  const topic = await createTopic(1, { 'min.insync.replicas': '3' });
  const { leader, stranger } = await rolesIn(topic);
  const { replicaNodes } = (await partitionsOf(await connectionOf('java', stranger), topic))[0]!;
  const follower = replicaNodes.find((id) => id !== leader)!;
  const connection = await connectionOf('kafkajs', stranger);
  await cluster.stopBroker(follower);
  await until(async () => (await partitionsOf(connection, topic))[0]!.isrNodes.length === 2);
  const count = async (name: string) => (await cluster.metric(stranger, `gateway_${name}_total`)).get('')!;
  const outcomeOf = async (leaderEpoch: number) => {
    const [forwarded, retried] = [await count('forwarded_requests'), await count('retried_batches')];
    const result = await produce(
      connection,
      topic,
      encodeRecordBatch([{ timestamp: 1, value: null }], { leaderEpoch, producerEpoch: 0 }),
    );
    const retries = (await count('retried_batches')) - retried;
    expect((await count('forwarded_requests')) - forwarded, `${result}`).toBe(retries + 1);
    return { result, isRetried: retries > 0 };
  };
  expect(await outcomeOf(0)).toEqual({ result: 'error 19', isRetried: true });
  // Not a batch of kafkajs: its client may want at-most-once delivery.
  expect(await outcomeOf(-1)).toEqual({ result: 'error 19', isRetried: false });
  await cluster.startBroker(follower);
  await cluster.untilReady(follower);
  await until(async () => (await cluster.total('partitions_under_replicated')) === 0);
});

test('a producer with a transactionTimeout of 0 continues after a failed send while its seed broker is down', async () => {
  const [topic, small] = [await createTopic(1), await createTopic(1, { 'max.message.bytes': '1000' })];
  const { controllerId } = await (await connectionOf('java', 1)).request(metadataApi, 6, { topics: [] });
  const seed = cluster.ids.find((id) => id !== controllerId)!;
  const seedAddress = `127.0.0.1:${cluster.kafkaPort(seed)}`;
  // The first producer has its metadata when the broker stops. The second starts afterwards.
  let stopped: Promise<void> | undefined;
  const socketFactory: kafkajs.ISocketFactory = ({ host, port, onConnect }) =>
    connect(port, host, () => {
      if (port !== cluster.kafkaPort(seed)) stopped ??= cluster.stopBroker(seed);
      void Promise.resolve(stopped).then(onConnect);
    });
  onTestFinished(async () => {
    await cluster.startBroker(seed);
    await cluster.untilReady(seed);
    await until(async () => (await cluster.total('partitions_under_replicated')) === 0);
  });
  for (const [clientId, brokers] of Object.entries({ early: [seedAddress], late: cluster.bootstrap })) {
    const kafka = new kafkajs.Kafka({ clientId, brokers, socketFactory, connectionTimeout: 30_000, logLevel: 0 });
    const createPartitioner = kafkajs.Partitioners.DefaultPartitioner;
    const producer = await connected(kafka.producer({ idempotent: true, transactionTimeout: 0, createPartitioner }));
    const topicMessages = [topic, small].map((name) => ({ topic: name, messages: [{ value: 'x'.repeat(2_000) }] }));
    await expect(producer.sendBatch({ topicMessages })).rejects.toMatchObject({ type: 'MESSAGE_TOO_LARGE' });
    await producer.send({ topic, messages: [{ value: 'next' }] });
  }
  expect(await recordsOf(topic)).toBe(4);
});

test('a graceful restart of each broker fails no send, and keyed idempotent sends are stored once', async () => {
  const topic = await createTopic();
  const [admin, producer] = [await connected(kafkaOf().admin()), await producerOf(true)];
  let sent = 0;
  let isRestarting = true;
  const sending = (async () => {
    while (isRestarting)
      await producer.send({ topic, messages: Array.from({ length: 61 }, () => ({ key: `${sent++}`, value: '' })) });
  })();
  const restarting = (async () => {
    for (const id of cluster.ids) {
      await cluster.stopBroker(id);
      await cluster.startBroker(id);
      await cluster.untilReady(id);
      await until(async () => (await cluster.total('partitions_under_replicated')) === 0);
    }
  })().finally(() => {
    isRestarting = false;
  });
  await Promise.all([sending, restarting]);
  await Promise.all([admin.disconnect(), producer.disconnect()]);
  const offsets = await (await connected(kafkaOf().admin())).fetchTopicOffsets(topic);
  expect(offsets.reduce((sum, { high }) => sum + Number(high), 0)).toBe(sent);
  for (const id of cluster.ids)
    expect((await cluster.metric(id, 'memory_pool_used_bytes')).get('pool="forwarded"')).toBe(0);
});
