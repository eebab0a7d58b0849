/** Transactions of kafkajs 2.2.4 and @platformatic/kafka, unmodified, against three brokers. */
import {
  FetchIsolationLevels,
  type Message,
  MessagesStreamModes,
  Consumer as PlatformaticConsumer,
  Producer as PlatformaticProducer,
  stringDeserializers,
  stringSerializers,
} from '@platformatic/kafka';
import kafkajs, { type Admin, type Consumer, type Producer } from 'kafkajs';
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { createClient, parseEndpoints } from '../../src/cli/connection-options.ts';
import { KafkaClient } from '../../src/client/kafka-client.ts';
import { topicIdOf } from '../../src/client/topics.ts';
import { ErrorCode } from '../../src/kafka-protocol/error-codes.ts';
import { describeProducersApi } from '../../src/kafka-protocol/messages/describe-producers.ts';
import { describeTransactionsApi } from '../../src/kafka-protocol/messages/describe-transactions.ts';
import { endTxnApi } from '../../src/kafka-protocol/messages/end-txn.ts';
import { findCoordinatorApi } from '../../src/kafka-protocol/messages/find-coordinator.ts';
import { initProducerIdApi } from '../../src/kafka-protocol/messages/init-producer-id.ts';
import { listTransactionsApi } from '../../src/kafka-protocol/messages/list-transactions.ts';
import { txnOffsetCommitApi } from '../../src/kafka-protocol/messages/txn-offset-commit.ts';
import { connectSocket } from '../../src/node/net/node-network.ts';
import { nodeClock, nodeTimers } from '../../src/node/node-time.ts';
import { InspectedCluster } from '../support/inspected-cluster.ts';
import { readEachOnce } from '../support/read-each-once.ts';
import { runFlotilla } from '../support/run-flotilla.ts';
import { until } from '../support/until.ts';

const { Kafka, logLevel, Partitioners } = kafkajs;

let cluster: InspectedCluster;
let admin: Admin;
const clients: { disconnect(): Promise<void> }[] = [];
let errors: string[] = [];
let names = 0;

const kafka = () =>
  new Kafka({
    clientId: 'transactions',
    brokers: cluster.bootstrap,
    logLevel: logLevel.ERROR,
    logCreator: () => (entry) => void errors.push(`${entry.log.message}: ${entry.log.error}`),
    retry: { retries: 8, initialRetryTime: 50, maxRetryTime: 500 },
  });

beforeAll(async () => {
  cluster = await InspectedCluster.start(3);
  admin = kafka().admin();
  await admin.connect();
});
afterEach(async () => {
  await Promise.all(clients.splice(0).map((client) => client.disconnect()));
  expect(cluster.failures).toEqual([]);
  errors = [];
});
afterAll(async () => {
  await admin.disconnect();
  await cluster.close();
});

async function newTopic(numPartitions: number): Promise<string> {
  const topic = `topic-${++names}`;
  await admin.createTopics({ topics: [{ topic, numPartitions }] });
  return topic;
}

async function newProducer(transactionalId = `producer-${++names}`): Promise<Producer> {
  const producer = kafka().producer({
    transactionalId,
    idempotent: true,
    maxInFlightRequests: 1,
    createPartitioner: Partitioners.DefaultPartitioner,
  });
  clients.push(producer);
  await producer.connect();
  return producer;
}

/** Starts a new group, and returns an array that grows as values arrive. */
async function read(topic: string, readUncommitted = false): Promise<string[]> {
  const consumer: Consumer = kafka().consumer({ groupId: `group-${++names}`, readUncommitted, maxWaitTimeInMs: 100 });
  clients.push(consumer);
  const values: string[] = [];
  await consumer.connect();
  await consumer.subscribe({ topic, fromBeginning: true });
  await readEachOnce(consumer, ({ message }) => values.push(`${message.value}`));
  return values;
}

describe('kafkajs', () => {
  test('shows what was committed, in all partitions, and nothing that was aborted', async () => {
    const topic = await newTopic(3);
    const producer = await newProducer();
    for (const [round, isCommitted] of [true, false, true, false, false, true].entries()) {
      const transaction = await producer.transaction();
      for (const partition of [0, 1, 2]) {
        await transaction.send({ topic, messages: [{ partition, value: `${round}/${partition}` }] });
      }
      if (isCommitted) await transaction.commit();
      else await transaction.abort();
    }
    const values = await read(topic);
    await until(() => values.length >= 9);
    expect([...values].sort()).toEqual(['0/0', '0/1', '0/2', '2/0', '2/1', '2/2', '5/0', '5/1', '5/2']);
    expect(errors).toEqual([]);
  });

  test("commits a group's offsets atomically with the output records", async () => {
    const [input, output] = [await newTopic(2), await newTopic(2)];
    const source = kafka().producer({ createPartitioner: Partitioners.DefaultPartitioner });
    clients.push(source);
    await source.connect();
    const numbers = Array.from({ length: 40 }, (_, number) => number);
    await source.send({
      topic: input,
      messages: numbers.map((number) => ({ partition: number % 2, value: `${number}` })),
    });
    const groupId = `group-${++names}`;
    const transactionalId = `worker-${++names}`;
    let batches = 0;
    // Every third transaction is aborted, and its records are read again.
    const work = async (): Promise<void> => {
      const producer = await newProducer(transactionalId);
      const consumer = kafka().consumer({ groupId, maxWaitTimeInMs: 100, maxBytesPerPartition: 300 });
      clients.push(consumer);
      await consumer.connect();
      await consumer.subscribe({ topic: input, fromBeginning: true });
      await consumer.run({
        autoCommit: false,
        eachBatchAutoResolve: false,
        eachBatch: async ({ batch: { topic, partition, messages }, resolveOffset }) => {
          const transaction = await producer.transaction();
          const made = messages.map(({ value }) => ({ partition, value: `made of ${value}` }));
          await transaction.send({ topic: output, messages: made });
          const offset = `${Number(messages.at(-1)!.offset) + 1}`;
          await transaction.sendOffsets({
            consumerGroupId: groupId,
            topics: [{ topic, partitions: [{ partition, offset }] }],
          });
          if (batches++ % 3 === 1) {
            await transaction.abort();
            throw new Error('This batch is done again');
          }
          await transaction.commit();
          resolveOffset(messages.at(-1)!.offset);
        },
      });
    };
    await work();
    const values = await read(output);
    await until(() => values.length >= numbers.length);
    expect([...values].sort()).toEqual(numbers.map((number) => `made of ${number}`).sort());
    const [committed] = await admin.fetchOffsets({ groupId, topics: [input] });
    expect(committed?.partitions.map(({ offset }) => offset)).toEqual(['20', '20']);
    expect(batches).toBeGreaterThan(2);
  });
});

test('TxnOffsetCommit 6 names topics by id', async () => {
  const topic = await newTopic(1);
  const client = createClient({ bootstrapServer: parseEndpoints(cluster.bootstrap.join()), timeout: 30 });
  onTestFinished(() => client.close());
  const [transactionalId, groupId] = ['by-id', 'by-id'];
  const { nodeId } = await vi.waitFor(async () => {
    const found = await client.ask({
      api: findCoordinatorApi,
      body: { key: transactionalId, keyType: 1 },
      maxVersion: 3,
    });
    expect(found.errorCode).toBe(ErrorCode.NONE);
    return found;
  }, 30_000);
  const { producerId, producerEpoch } = await client.askBroker(nodeId, {
    api: initProducerIdApi,
    body: { transactionalId, transactionTimeoutMs: 60_000 },
    codeOf: ({ errorCode }) => errorCode,
  });
  const sender = { transactionalId, producerId, producerEpoch };
  const partitions = [{ partitionIndex: 0, committedOffset: 7, committedMetadata: null }];
  const ids = [await topicIdOf(client, topic), 'AAAAAAAAAAAAAAAAAAAAAg'];
  const { topics } = await client.askCoordinator(groupId, {
    api: txnOffsetCommitApi,
    body: { ...sender, groupId, topics: ids.map((topicId) => ({ topicId, partitions })) },
    codeOf: (response) => response.topics[0]!.partitions[0]!.errorCode,
  });
  expect(topics).toMatchObject([
    { topicId: ids[0], partitions: [{ errorCode: ErrorCode.NONE }] },
    { topicId: ids[1], partitions: [{ errorCode: ErrorCode.UNKNOWN_TOPIC_ID }] },
  ]);
  await client.askBroker(nodeId, { api: endTxnApi, body: { ...sender, committed: true } });
  await expect
    .poll(() => admin.fetchOffsets({ groupId }), { timeout: 30_000 })
    .toMatchObject([{ topic, partitions: [{ offset: '7' }] }]);
});

describe('tools', () => {
  test('list open transactions with their partitions and start times', async () => {
    const topic = await newTopic(2);
    const producer = await newProducer('watched');
    const transaction = await producer.transaction();
    await transaction.send({ topic, messages: [{ partition: 1, value: 'open' }] });
    const bootstrap = cluster.ids.map((id) => ({ host: '127.0.0.1', port: cluster.kafkaPort(id) }));
    const client = new KafkaClient({
      bootstrap,
      connect: connectSocket,
      timers: nodeTimers,
      clock: nodeClock,
      clientId: 'test',
      timeoutMs: 10_000,
    });
    const lists = await Promise.all(
      cluster.ids.map((id) =>
        client.askBroker(id, { api: listTransactionsApi, body: { stateFilters: ['Ongoing'], producerIdFilters: [] } }),
      ),
    );
    const [found, ...others] = lists.flatMap(({ transactionStates }) => transactionStates);
    expect([found, others]).toMatchObject([{ transactionalId: 'watched', transactionState: 'Ongoing' }, []]);
    const coordinator = cluster.ids[lists.findIndex(({ transactionStates }) => transactionStates.length > 0)]!;
    const described = await client.askBroker(coordinator, {
      api: describeTransactionsApi,
      body: { transactionalIds: ['watched', 'none'] },
    });
    expect(described.transactionStates).toMatchObject([
      { errorCode: ErrorCode.NONE, transactionState: 'Ongoing', topics: [{ topic, partitions: [1] }] },
      { errorCode: ErrorCode.TRANSACTIONAL_ID_NOT_FOUND },
    ]);
    const producers = await client.askLeader(topic, 1, {
      api: describeProducersApi,
      body: { topics: [{ name: topic, partitionIndexes: [1] }] },
      codeOf: ({ topics }) => topics[0]?.partitions[0]?.errorCode,
    });
    expect(producers.topics[0]!.partitions[0]!.activeProducers).toMatchObject([
      { producerId: found!.producerId, lastSequence: 0, currentTxnStartOffset: 0 },
    ]);
    // kafka-transactions find-hanging --broker-id asks followers too.
    for (const id of cluster.ids) {
      const ask = () =>
        client.askBroker(id, { api: describeProducersApi, body: { topics: [{ name: topic, partitionIndexes: [1] }] } });
      await expect.poll(async () => (await ask()).topics, { timeout: 30_000 }).toEqual(producers.topics);
    }
    client.close();
    await transaction.abort();
  });

  test('find and abort a hanging transaction', async () => {
    const flotilla = async (...args: string[]) => (await runFlotilla(cluster, 'transactions', ...args)).output;
    const held = async () => [
      await cluster.total('transactions_open'),
      await cluster.total('partition_last_stable_offset_lag'),
    ];
    const topic = await newTopic(1);
    const hanging = await (await newProducer('hanging')).transaction();
    await hanging.send({ topic, messages: [{ value: 'never' }] });
    const behind = await (await newProducer()).transaction();
    await behind.send({ topic, messages: [{ value: 'behind' }] });
    await behind.commit();
    const values = await read(topic);
    expect(await flotilla('list')).toMatch(/hanging +Ongoing +\d+ s +60 s +1 /);
    expect(JSON.parse(await flotilla('producers', topic, '--json'))).toMatchObject([
      { openOffset: 0 },
      { openOffset: null },
    ]);
    expect(await flotilla('abort', 'hanging')).toContain('Dry run');
    expect([values, await held()]).toEqual([[], [1, 3]]);
    await expect.poll(() => cluster.total('transaction_oldest_age_seconds'), { timeout: 30_000 }).toBeGreaterThan(0);
    const decided = await cluster.total('transactions_total');

    expect(await flotilla('abort', 'hanging', '--execute')).toContain('Done');
    await until(() => values.length > 0);
    expect([values, await held()]).toEqual([['behind'], [0, 0]]);
    expect(await cluster.total('transaction_oldest_age_seconds')).toBe(0);
    expect(await cluster.total('transactions_total')).toBe(decided + 1);
    await expect(hanging.commit()).rejects.toMatchObject({ type: 'INVALID_PRODUCER_EPOCH' });
    await expect(flotilla('abort', 'hanging')).rejects.toThrow('has no open transaction');
    await expect(flotilla('describe', 'nobody')).rejects.toThrow('No coordinator knows');
  });
});

describe('@platformatic/kafka', () => {
  const base = () => ({ clientId: 'transactions', bootstrapBrokers: cluster.bootstrap, retries: 20, retryDelay: 100 });
  const closing = <C extends { close(force?: boolean): Promise<void> }>(client: C): C => {
    clients.push({ disconnect: () => client.close(true) });
    return client;
  };
  const newWriter = (transactionalId: string) =>
    closing(new PlatformaticProducer({ ...base(), transactionalId, idempotent: true, serializers: stringSerializers }));

  async function readBy(topic: string, groupId = `group-${++names}`) {
    const isolationLevel = FetchIsolationLevels.READ_COMMITTED;
    const consumer = closing(
      new PlatformaticConsumer({
        ...base(),
        groupId,
        deserializers: stringDeserializers,
        maxWaitTime: 100,
        isolationLevel,
      }),
    );
    const mode = MessagesStreamModes.COMMITTED;
    const stream = await consumer.consume({ topics: [topic], mode, fallbackMode: 'earliest', autocommit: false });
    const messages: Message<string, string, string, string>[] = [];
    stream.on('data', (message) => messages.push(message as never));
    return { consumer, messages };
  }

  test('shows committed records, across producer restarts', async () => {
    const topic = await newTopic(2);
    const transactionalId = `producer-${++names}`;
    for (const start of [0, 1, 2]) {
      const producer = newWriter(transactionalId);
      for (const isCommitted of [true, false, true]) {
        const transaction = await producer.beginTransaction();
        const messages = [0, 1].map((partition) => ({ topic, partition, value: `${start}/${isCommitted}` }));
        await transaction.send({ messages });
        if (isCommitted) await transaction.commit();
        else await transaction.abort();
      }
    }
    const { messages } = await readBy(topic);
    await until(() => messages.length >= 12);
    expect(new Set(messages.map(({ value }) => value))).toEqual(new Set(['0/true', '1/true', '2/true']));
    expect(messages).toHaveLength(12);
  });

  test('commits the offsets of a consumer in a transaction', async () => {
    const [input, output] = [await newTopic(1), await newTopic(1)];
    const producer = newWriter(`producer-${++names}`);
    const first = await producer.beginTransaction();
    await first.send({ messages: ['a', 'b', 'c'].map((value) => ({ topic: input, value })) });
    await first.commit();
    const groupId = `group-${++names}`;
    const { consumer, messages } = await readBy(input, groupId);
    await until(() => messages.length === 3);
    for (const [message, isCommitted] of [[messages[1]!, true] as const, [messages[2]!, false] as const]) {
      const transaction = await producer.beginTransaction();
      await transaction.addConsumer(consumer);
      await transaction.send({ messages: [{ topic: output, value: `${message.value}` }] });
      await transaction.addOffset(message);
      if (isCommitted) await transaction.commit();
      else await transaction.abort();
    }
    const [committed] = await admin.fetchOffsets({ groupId, topics: [input] });
    expect(committed?.partitions).toMatchObject([{ offset: `${messages[1]!.offset + 1n}` }]);
  });
});
