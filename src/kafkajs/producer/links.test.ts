import kafkajs, { type KafkaConfig, type ProducerConfig, type ProducerRecord } from 'kafkajs';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { ShapedLink } from '../../../test/support/shaped-link.ts';
import { connected, PATIENT, startCluster, valuesIn } from '../../../test/support/testing-package.ts';
import { until } from '../../../test/support/until.ts';
import type { Cluster } from '../../testing/testing.d.cts';
import { Kafka } from '../kafkajs.ts';

let cluster: Cluster;

beforeAll(async () => {
  cluster = await startCluster({ properties: PATIENT, productionRouting: true });
});
afterAll(() => cluster.stop());

const numbers = (length: number) => Array.from({ length }, (_, at) => `${at}`);

async function open(topic: string, config: ProducerConfig = {}, client: Partial<KafkaConfig> = {}) {
  await cluster.createTopic(topic, { partitions: 1, configs: { 'max.message.bytes': 400_000 } });
  const link = new ShapedLink();
  const kafka = new Kafka({ brokers: cluster.brokers, logLevel: 0, socketFactory: link.socketFactory, ...client });
  const producer = await connected(kafka.producer(config));
  const put = (value: string, options: Partial<ProducerRecord> = {}) =>
    producer.send({ topic, messages: [{ value }], ...options });
  await put('first');
  return { link, put, stored: async () => (await valuesIn(cluster, topic)).slice(1).map((value) => value!.trim()) };
}

/** Each call is made when the one before has been written. */
async function oneBehindAnother(link: ShapedLink, calls: (() => Promise<unknown>)[]) {
  const outcomes = [];
  for (const call of calls) {
    const { writes } = link;
    outcomes.push(call().catch((error) => error.type));
    await until(() => link.writes > writes, undefined, 1);
  }
  return Promise.all(outcomes);
}

test.each([true, false])(
  'a backlog passes a link that needs several timeouts for it (idempotent: %s)',
  async (idempotent) => {
    const { link, put, stored } = await open(`narrow-${idempotent}`, { idempotent }, { requestTimeout: 1000 });
    link.shape = 'narrow';
    await Promise.all(numbers(60).map((value) => put(value.padEnd(5000))));
    expect([...new Set(await stored())]).toEqual(numbers(60));
  },
);

test('a batch in doubt gets more time when the link has become slow', async () => {
  const { link, put, stored } = await open('slowed', { idempotent: true }, { requestTimeout: 1000 });
  const backlog = () => Promise.all(numbers(30).map((value) => put(value.padEnd(5000))));
  for (const _ of numbers(3)) await backlog();
  link.shape = 'narrow';
  await backlog();
  expect(await stored()).toHaveLength(120);
});

test('calls with different options take one round trip', async () => {
  const { link, put, stored } = await open('unlike');
  link.shape = 'far';
  const before = link.roundTrips;
  const options = (at: number) => ({ acks: (at % 3) - 1, compression: at % 2, timeout: 20_000 + at });
  await Promise.all(numbers(100).map((value, at) => put(value, options(at))));
  expect([link.roundTrips - before, await stored()]).toEqual([1, numbers(100)]);
});

test('a codec that fails, or a lack of replicas, fails only the calls that need them', async () => {
  const { put, stored } = await open('unmixed', { retry: { retries: 0 } });
  const codecs = kafkajs.CompressionCodecs as Record<number, unknown>;
  const { Snappy } = kafkajs.CompressionTypes;
  const former = codecs[Snappy];
  codecs[Snappy] = () => ({ compress: () => Promise.reject(new Error('The codec is broken')) });
  onTestFinished(() => void Object.assign(codecs, { [Snappy]: former }));
  await Promise.allSettled([put('a'), put('b', { compression: Snappy }), put('c')]);
  await cluster.fail({ api: 'Produce', topic: 'unmixed', times: 2 }, 'NOT_ENOUGH_REPLICAS');
  await Promise.allSettled([put('d'), put('e', { acks: 1 })]);
  expect(await stored()).toEqual(['a', 'c', 'e']);
});

test('a call with acks 0 waits for no response, and is not overtaken', async () => {
  const { link, put, stored } = await open('unacknowledged', { maxInFlightRequests: 1 });
  link.shape = 'far';
  link.hold();
  for (const value of numbers(200)) expect(await put(value, { acks: 0 })).toEqual([]);
  link.release();
  await put('200');
  expect(await stored()).toEqual(numbers(201));
});

test('calls follow each other without waiting, and a rejected one disturbs no other', async () => {
  const { link, put, stored } = await open('following');
  link.hold();
  const values = ['a', 'x'.repeat(500_000), 'b'];
  const { writes } = link;
  const outcomes = oneBehindAnother(
    link,
    values.map((value) => () => put(value).then(() => 'stored')),
  );
  await until(() => link.writes === writes + 3);
  link.release();
  expect([await outcomes, await stored()]).toEqual([
    ['stored', 'MESSAGE_TOO_LARGE', 'stored'],
    ['a', 'b'],
  ]);
});

test('the calls behind a failed one are repeated after it', async () => {
  const { link, put, stored } = await open('repeated');
  await cluster.fail({ api: 'Produce', topic: 'repeated' }, 'NOT_ENOUGH_REPLICAS');
  link.hold();
  const { writes } = link;
  const outcomes = oneBehindAnother(link, [() => put('a'), () => put('b')]);
  await until(() => link.writes === writes + 2);
  link.release();
  await outcomes;
  expect((await stored()).slice(-2)).toEqual(['a', 'b']);
});
