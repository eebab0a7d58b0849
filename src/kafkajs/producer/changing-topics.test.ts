import type { ProducerConfig, Sender } from 'kafkajs';
import { afterAll, beforeAll, expect, test } from 'vitest';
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

const KEYS = Array.from({ length: 16 }, (_, at) => `key-${at}`);
let cluster: Cluster;

beforeAll(async () => {
  cluster = await startCluster({ properties: PATIENT });
});
afterAll(() => cluster.stop());

const open = (config: ProducerConfig = {}, brokers = cluster.brokers) =>
  connected(new Kafka({ brokers, logLevel: 0 }).producer({ idempotent: true, ...config }));

async function partitionsUsedBy(sender: Sender, topic: string, keys: readonly unknown[] = KEYS) {
  const results = await sender.send({ topic, messages: keys.map((key) => ({ key: key as string, value: '' })) });
  return [...new Set(results.map(({ partition }) => partition))].sort();
}

async function grow(own: Cluster, topic: string, count: number, brokers = own.brokers) {
  const admin = await connected(kafkaOf(own, { brokers }).admin());
  await admin.createPartitions({ topicPartitions: [{ topic, count }] });
}

test('a broker that has missed new partitions does not take them away', async () => {
  const own = await clusterForTest({ topics: { grown: 1 } });
  const producer = await open({ metadataMaxAge: 0 }, own.brokers.toReversed());
  await partitionsUsedBy(producer, 'grown');
  await own.partition([1, 2], [3]);
  await grow(own, 'grown', 3, own.brokers.slice(0, 2));
  await expect.poll(() => partitionsUsedBy(producer, 'grown'), { timeout: 30_000 }).toEqual([0, 1, 2]);
  for (const _ of KEYS) expect(await partitionsUsedBy(producer, 'grown')).toEqual([0, 1, 2]);
});

test('a reconnect shows new partitions, and keeps the sequences of the old ones', async () => {
  await cluster.createTopic('reconnected', 1);
  const producer = await open();
  await partitionsUsedBy(producer, 'reconnected');
  await grow(cluster, 'reconnected', 3);
  await producer.disconnect();
  await producer.connect();
  expect(await partitionsUsedBy(producer, 'reconnected')).toEqual([0, 1, 2]);
  expect(await valuesIn(cluster, 'reconnected')).toHaveLength(2 * KEYS.length);
});

test.each(['default', 'idempotent', 'transactional'])(
  'a %s producer follows a topic that was created again with fewer partitions',
  async (topic) => {
    await cluster.createTopic(topic, 4);
    const producer = await open({ idempotent: topic !== 'default', transactionalId: topic });
    const sendAll = async () => {
      const transaction = topic === 'transactional' ? await producer.transaction() : undefined;
      await partitionsUsedBy(transaction ?? producer, topic);
      await transaction?.commit();
    };
    await sendAll();
    await (await connected(kafkaOf(cluster).admin())).deleteTopics({ topics: [topic] });
    await cluster.createTopic(topic, 1);
    await sendAll();
    expect((await cluster.records(topic)).map(({ key }) => key).sort()).toEqual(KEYS.toSorted());
  },
);

test('a topic that was created again does not hold up a batch in doubt at its next leader', async () => {
  const own = await clusterForTest({ topics: { doubted: 1 } });
  const producer = await open({ metadataMaxAge: 0 }, own.brokers);
  await partitionsUsedBy(producer, 'doubted');
  await (await connected(kafkaOf(own).admin())).deleteTopics({ topics: ['doubted'] });
  await own.createTopic('doubted', 1);
  const fault = await own.fail({ api: 'Produce', times: Infinity }, 'NOT_LEADER_OR_FOLLOWER');
  const sent = partitionsUsedBy(producer, 'doubted');
  await until(() => fault.hits > 0);
  await own.kill(await own.leader('doubted'));
  await fault.end();
  await sent;
  expect(await valuesIn(own, 'doubted')).toHaveLength(KEYS.length);
});

test('records without a key leave a partition that stays offline', async () => {
  const own = await clusterForTest({ topics: { single: { partitions: 3, replicas: 1 } } });
  const producer = await open({ idempotent: false }, own.brokers);
  await partitionsUsedBy(producer, 'single', [null, null, null]);
  await own.kill(await own.leader('single', 0));
  expect(await partitionsUsedBy(producer, 'single', [null, null, null])).not.toContain(0);
});

test('a key has the same partition as a string and as any array of bytes', async () => {
  await cluster.createTopic('bytes', 8);
  const producer = await open();
  for (const key of KEYS)
    expect(await partitionsUsedBy(producer, 'bytes', [key, new TextEncoder().encode(key)])).toHaveLength(1);
});

test('an abort ends a send that waits for a missing topic', async () => {
  await cluster.createTopic('aborted', 1);
  const producer = await open({
    transactionalId: 'aborted',
    allowAutoTopicCreation: false,
    retry: { retries: Infinity },
  });
  const transaction = await producer.transaction();
  await partitionsUsedBy(transaction, 'aborted', ['aborted']);
  const waiting = partitionsUsedBy(transaction, 'missing').catch((error) => error.message);
  await transaction.abort();
  expect(await waiting).toBe('The transaction was aborted');
  const next = await producer.transaction();
  await partitionsUsedBy(next, 'aborted', ['committed']);
  await next.commit();
  expect(await cluster.records('aborted')).toMatchObject([{ key: 'committed' }]);
});
