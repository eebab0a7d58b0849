import { AsyncLocalStorage } from 'node:async_hooks';
import kafkajs, { type KafkaConfig, type Message, type ProducerConfig, type Sender } from 'kafkajs';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import {
  clusterForTest,
  connected,
  kafkaOf,
  PATIENT,
  startCluster,
  valuesIn,
} from '../../../test/support/testing-package.ts';
import { until } from '../../../test/support/until.ts';
import type { Cluster } from '../../testing/testing.d.cts';
import { Kafka } from '../kafkajs.ts';

const FEW_RETRIES = { retries: 1, initialRetryTime: 10 };
let cluster: Cluster;

beforeAll(async () => {
  cluster = await startCluster({ properties: PATIENT });
});
afterAll(() => cluster.stop());

async function open(config: ProducerConfig = {}, { brokers } = cluster, client: Partial<KafkaConfig> = {}) {
  const producer = new Kafka({ brokers, logLevel: 0, ...client }).producer({ idempotent: true, ...config });
  const requests: string[] = [];
  producer.on(producer.events.REQUEST, ({ payload }) => void requests.push(payload.apiName));
  return { ...(await connected(producer)), count: (api = 'Produce') => requests.filter((each) => each === api).length };
}

const numbers = (length: number) => Array.from({ length }, (_, at) => `${at}`);
const put = (sender: Sender, topic: string, value: string, rest: Partial<Message> = {}) =>
  sender.send({ topic, messages: [{ value, ...rest }] });
const outcomes = (calls: Promise<unknown>[]) =>
  Promise.all(
    calls.map((call) =>
      call.then(
        () => 'stored',
        (error) => error.type ?? error.cause?.type ?? error.name,
      ),
    ),
  );

describe('a repaired producer', () => {
  test.each([true, false])(
    'shares one request, and gives each call its offset (idempotent: %s)',
    async (idempotent) => {
      const topic = `shared-${idempotent}`;
      await cluster.createTopic(topic, 1);
      const producer = await open({ idempotent });
      const results = await Promise.all(numbers(100).map((value) => put(producer, topic, value)));
      expect(results.map(([result]) => result!.baseOffset)).toEqual(numbers(100));
      expect(await valuesIn(cluster, topic)).toEqual(numbers(100));
      expect(producer.count()).toBe(1);
    },
  );

  test('stores and returns what plain kafkajs does', async () => {
    const messages = numbers(20).map((key) => ({
      key,
      value: key === '3' ? null : `ä${key}`,
      timestamp: `${Date.now() - Number(key)}`,
      headers: { one: key, two: ['a', Buffer.from('b')] },
    }));
    const seen = [];
    for (const producer of [await open(), await connected(kafkaOf(cluster).producer())]) {
      const topic: string = `alike-${seen.length}`;
      await cluster.createTopic(topic, 4);
      const results = await producer.sendBatch({
        compression: kafkajs.CompressionTypes.GZIP,
        topicMessages: [
          { topic, messages },
          { topic, messages },
        ],
      });
      const empty = [await producer.send({ topic, messages: [] }), await producer.sendBatch({})];
      seen.push(JSON.stringify([results, empty, await cluster.records(topic)]).replaceAll(topic, ''));
    }
    expect(seen[0]).toBe(seen[1]);
  });

  test('stores equal, keyless records of several topics once through lost responses and new partitions', async () => {
    const topics = ['lost-a', 'lost-b'];
    for (const topic of topics) await cluster.createTopic(topic, 3);
    const [producer, admin] = [await open(), await connected(kafkaOf(cluster).admin())];
    const fault = await cluster.loseAnswer({ api: 'Produce', times: Number.POSITIVE_INFINITY });
    const topicMessages = topics.map((topic) => ({ topic, messages: [{ value: 'same' }] }));
    const callers = numbers(20).map(async () => {
      for (const _ of numbers(3)) await producer.sendBatch({ topicMessages });
    });
    await until(() => fault.hits >= 3);
    await admin.createPartitions({ topicPartitions: [{ topic: 'lost-a', count: 5 }] });
    await fault.end();
    await Promise.all(callers);
    for (const topic of topics) expect(await valuesIn(cluster, topic)).toHaveLength(60);
  });

  test('does not take a new send for the retry of one that it has given up', async () => {
    await cluster.createTopic('given-up', 1);
    const producer = await open({ retry: FEW_RETRIES });
    await cluster.loseAnswer({ api: 'Produce', times: 2 });
    expect(await outcomes([put(producer, 'given-up', 'a')])).toEqual(['KafkaJSNumberOfRetriesExceeded']);
    await put(producer, 'given-up', 'b');
    expect(await valuesIn(cluster, 'given-up')).toEqual(['a', 'b']);
  });

  test('copies a message at the call', async () => {
    await cluster.createTopic('reused', 2);
    const producer = await open();
    const message = { value: Buffer.from('a'), partition: 1 };
    const sent = producer.send({ topic: 'reused', messages: [message] });
    message.value.fill('b');
    message.partition = 0;
    await sent;
    expect(await cluster.records('reused')).toMatchObject([{ value: 'a', partition: 1 }]);
  });

  test('fails only the calls with a bad record', async () => {
    const configs = { 'max.message.bytes': '1000', 'cleanup.policy': 'compact' };
    await cluster.createTopic('strict', { partitions: 1, configs });
    const producer = await open();
    const good = () => numbers(10).map((key) => put(producer, 'strict', 'x'.repeat(300), { key }));
    const bad = [
      { value: 'x'.repeat(2000) },
      { key: null },
      { value: 7 },
      { timestamp: 'today' },
      { partition: 1 },
      { partition: -1 },
    ];
    const calls = bad.flatMap((rest) => [put(producer, 'strict', '', { key: 'k', ...rest } as Message), ...good()]);
    expect((await outcomes(calls)).filter((outcome) => outcome !== 'stored')).toEqual([
      'MESSAGE_TOO_LARGE',
      'INVALID_RECORD',
      'TypeError',
      'RangeError',
      'UNKNOWN_TOPIC_OR_PARTITION',
      'UNKNOWN_TOPIC_OR_PARTITION',
    ]);
    expect(await valuesIn(cluster, 'strict')).toHaveLength(60);
  });

  test('splits a backlog into requests that the broker accepts, and learns the limit of a topic', async () => {
    const topics = { wide: 8, narrow: { partitions: 1, configs: { 'max.message.bytes': '1000' } } };
    const properties = { ...PATIENT, 'socket.request.max.bytes': 2 ** 21 };
    const own = await clusterForTest({ brokers: 1, topics, properties });
    const producer = await open({ retry: FEW_RETRIES }, own);
    const fill = (topic: string, bytes: number) =>
      Promise.all(numbers(40).map(() => put(producer, topic, 'x'.repeat(bytes))));
    await fill('wide', 300_000);
    await fill('narrow', 600);
    const before = producer.count();
    await fill('narrow', 600);
    expect(producer.count() - before).toBe(40);
    expect(await valuesIn(own, 'wide')).toHaveLength(40);
  });

  test('keeps a denied, missing or misnamed topic from the other calls', async () => {
    for (const topic of ['denied', 'allowed']) await cluster.createTopic(topic, 3);
    const producer = await open({ allowAutoTopicCreation: false, retry: FEW_RETRIES });
    const fault = await cluster.fail({ api: 'Produce', topic: 'denied', times: 9 }, 'TOPIC_AUTHORIZATION_FAILED');
    onTestFinished(() => fault.end());
    expect(
      await outcomes(['denied', 'absent', 'no spaces', 'allowed'].map((topic) => put(producer, topic, 'a'))),
    ).toEqual(['TOPIC_AUTHORIZATION_FAILED', 'UNKNOWN_TOPIC_OR_PARTITION', 'INVALID_TOPIC_EXCEPTION', 'stored']);
  });

  test('keeps the order behind a batch that waits for another topic, without waiting for it', async () => {
    await cluster.createTopic('early', 1);
    const producer = await open({ allowAutoTopicCreation: false });
    await put(producer, 'early', '0');
    const batch = producer.sendBatch({
      topicMessages: ['late', 'early'].map((topic) => ({ topic, messages: [{ value: '1' }] })),
    });
    await put(producer, 'early', '2');
    await cluster.createTopic('late', 1);
    expect(await batch).toHaveLength(2);
    expect(await valuesIn(cluster, 'early')).toEqual(numbers(3));
  });

  test('finds a new partition, and a topic that was created again', async () => {
    await cluster.createTopic('changing', 1);
    const [producer, admin] = [await open(), await connected(kafkaOf(cluster).admin())];
    await put(producer, 'changing', 'a');
    await admin.deleteTopics({ topics: ['changing'] });
    await cluster.createTopic('changing', 2);
    for (const partition of [0, 1]) await put(producer, 'changing', `${partition}`, { partition });
    expect(await valuesIn(cluster, 'changing')).toEqual(numbers(2));
  });

  test('sends calls with different options together and in order, before it disconnects', async () => {
    await cluster.createTopic('options', 1);
    const producer = await open({ idempotent: false });
    const calls = [{}, {}, { acks: 1 }, { timeout: 9000 }, { timeout: 9000, compression: 1 }].map((options, at) =>
      producer.send({ topic: 'options', messages: [{ value: `${at}` }], ...options }),
    );
    const disconnected = producer.disconnect();
    await expect(put(producer, 'options', 'late')).rejects.toThrow('The producer is disconnecting');
    await disconnected;
    expect(producer.count()).toBe(1);
    await Promise.all(calls);
    await producer.connect();
    const unacknowledged = producer.send({ topic: 'options', messages: [{ value: '5' }], acks: 0 });
    await producer.disconnect();
    expect(await unacknowledged).toEqual([]);
    expect((await cluster.waitForRecords('options', 6)).map(({ value }) => value)).toEqual(numbers(6));
  });

  test("runs the partitioner in its call's async context, and a shared request in none", async () => {
    const storage = new AsyncLocalStorage<string>();
    const [partitioned, requested]: [unknown[], Set<unknown>] = [[], new Set()];
    const producer = await open({ createPartitioner: () => () => 0 * partitioned.push(storage.getStore()) });
    producer.on(producer.events.REQUEST, () => void requested.add(storage.getStore()));
    const calls = numbers(3).map((id) =>
      storage.run(id, () => put(producer, 'context', id).then(() => storage.getStore())),
    );
    expect([await Promise.all(calls), partitioned, [...requested]]).toEqual([numbers(3), numbers(3), [undefined]]);
    storage.disable();
  });

  test('sends under fake timers, and leaves no timer running', async () => {
    await cluster.createTopic('faked', 1);
    const producer = await open();
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'setImmediate', 'performance'] });
    onTestFinished(() => void vi.useRealTimers());
    await put(producer, 'faked', 'a');
    expect(vi.getTimerCount()).toBe(0);
  });

  test('logs in, leaves a frozen leader, and serves other topics while a partition is offline', async () => {
    const own = await clusterForTest({
      users: { ada: 'secret' },
      topics: { safe: 3, single: { partitions: 1, replicas: 1 } },
    });
    const sasl = { mechanism: 'scram-sha-256', username: 'ada', password: 'secret' } as const;
    const producer = await open({ retry: FEW_RETRIES }, own, { sasl });
    const round = () => Promise.all(numbers(3).map((value) => put(producer, 'safe', value)));
    await round();
    const victim = await own.leader('single');
    const frozen = await own.pause(await own.leader('safe'));
    await round();
    await frozen.end();
    await own.kill(victim);
    const offline = outcomes([put(producer, 'single', 'a')]);
    expect(await Promise.race([round().then(() => 'served'), offline])).toBe('served');
    expect(await offline).not.toEqual(['stored']);
    expect(await valuesIn(own, 'safe')).toHaveLength(9);
  });

  test('ends as the last of overlapping connects and disconnects says', async () => {
    const producer = await open();
    await Promise.all([producer.disconnect(), producer.connect(), producer.disconnect()]);
    await expect(put(producer, 'overlapping', 'a')).rejects.toThrow('The producer is disconnected');
    await Promise.all([producer.disconnect(), producer.connect()]);
    expect(await put(producer, 'overlapping', 'b')).toHaveLength(1);
  });

  test("uses the client's retries while no broker is reachable", async () => {
    const own = await clusterForTest({ brokers: 1, topics: { outage: 1 } });
    let errors = 0;
    const producer = await open({ retry: FEW_RETRIES }, own, { logLevel: 1, logCreator: () => () => errors++ });
    await own.kill(1);
    const sent = outcomes([put(producer, 'outage', 'a')]);
    await Promise.race([sent, until(() => errors > 4)]);
    await own.restart(1);
    expect(await sent).toEqual(['stored']);
  });

  test('is plain kafkajs when the repairs are turned off', async () => {
    vi.stubEnv('FLOTILLA_NO_KAFKAJS_REPAIRS', '1');
    onTestFinished(() => void vi.unstubAllEnvs());
    await cluster.createTopic('off', 1);
    const producer = await open();
    await Promise.all(numbers(5).map((value) => put(producer, 'off', value)));
    expect(producer.count()).toBe(5);
  });
});

describe('a transaction of a repaired producer', () => {
  test('commits its unawaited sends and offsets through lost responses, and the next has a new epoch', async () => {
    await cluster.createTopic('whole', 1);
    const producer = await open({ transactionalId: 'whole' });
    const transaction = await producer.transaction();
    const faults = [await cluster.loseAnswer({ api: 'Produce' }), await cluster.loseAnswer({ api: 'EndTxn' })];
    for (const value of numbers(10)) void put(transaction, 'whole', value);
    void transaction.sendOffsets({
      consumerGroupId: 'whole',
      topics: [{ topic: 'whole', partitions: [{ partition: 0, offset: '7' }] }],
    });
    await transaction.commit();
    const before = producer.count('InitProducerId');
    const next = await producer.transaction();
    expect(producer.count('InitProducerId')).toBeGreaterThan(before);
    void put(next, 'whole', '10');
    await next.commit();
    expect(faults.map(({ hits }) => hits)).toEqual([1, 1]);
    expect((await cluster.waitForRecords('whole', 11)).map(({ value }) => value)).toEqual(numbers(11));
    const admin = await connected(kafkaOf(cluster).admin());
    await expect
      .poll(() => admin.fetchOffsets({ groupId: 'whole' }))
      .toMatchObject([{ partitions: [{ offset: '7' }] }]);
  });

  test('is not committed if a send fails meanwhile, or has an unknown outcome', async () => {
    await cluster.createTopic('partial', 1);
    const producer = await open({ transactionalId: 'partial', retry: FEW_RETRIES });
    const first = await producer.transaction();
    const calls = [put(first, 'partial', 'a'), put(first, 'partial', 'x'.repeat(2e6)), first.commit()];
    expect(await outcomes(calls)).toEqual(['stored', 'MESSAGE_TOO_LARGE', 'MESSAGE_TOO_LARGE']);
    await first.abort();

    const second = await producer.transaction();
    await cluster.loseAnswer({ api: 'Produce', times: 2 });
    await expect(put(second, 'partial', 'b')).rejects.toThrow();
    await expect(put(second, 'partial', 'c')).rejects.toThrow('Abort it');
    await expect(second.commit()).rejects.toMatchObject({ name: 'KafkaJSNumberOfRetriesExceeded' });
    await second.abort();

    const third = await producer.transaction();
    await put(third, 'partial', 'd');
    await third.commit();
    expect(await cluster.waitForRecords('partial', 1)).toMatchObject([{ value: 'd' }]);
  });

  test('does not fence the producer that has replaced its own', async () => {
    const [old, successor] = [await open({ transactionalId: 'fenced' }), await open({ transactionalId: 'fenced' })];
    const lost = await old.transaction();
    await put(lost, 'fenced', 'old');
    const kept = await successor.transaction();
    await expect(lost.commit()).rejects.toMatchObject({ type: 'INVALID_PRODUCER_EPOCH' });
    await expect(old.transaction()).rejects.toMatchObject({ type: 'INVALID_PRODUCER_EPOCH' });
    await put(kept, 'fenced', 'new');
    await kept.commit();
    expect(await cluster.waitForRecords('fenced', 1)).toMatchObject([{ value: 'new' }]);
  });
});
