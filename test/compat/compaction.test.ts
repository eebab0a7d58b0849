import kafkajs from 'kafkajs';
import { expect, test } from 'vitest';
import { InspectedCluster } from '../support/inspected-cluster.ts';
import { runFlotilla } from '../support/run-flotilla.ts';
import { until } from '../support/until.ts';

const KEYS = 40;
const TOPIC = 'profiles';

/** What a new consumer reads, by key, without deleted keys. */
async function readAll(kafka: kafkajs.Kafka): Promise<{ records: number; values: Map<string, string> }> {
  const admin = kafka.admin();
  await admin.connect();
  const [end] = await admin.fetchTopicOffsets(TOPIC);
  await admin.disconnect();
  const consumer = kafka.consumer({ groupId: `reader-${Math.random()}`, maxWaitTimeInMs: 100 });
  await consumer.connect();
  await consumer.subscribe({ topic: TOPIC, fromBeginning: true });
  const values = new Map<string, string>();
  let records = 0;
  let next = 0;
  await consumer.run({
    eachMessage: ({ message }) => {
      records++;
      next = Number(message.offset) + 1;
      const key = message.key!.toString();
      if (message.value === null) values.delete(key);
      else values.set(key, message.value.toString());
      return Promise.resolve();
    },
  });
  await until(() => next >= Number(end!.high));
  await consumer.disconnect();
  return { records, values };
}

test('keeps the last value of every key, removes deleted keys, and rejects records without a key', async () => {
  const cluster = await InspectedCluster.start(3, {
    'log.cleaner.backoff.ms': 100,
    'log.retention.check.interval.ms': 100,
  });
  const kafka = new kafkajs.Kafka({ brokers: cluster.bootstrap, logLevel: kafkajs.logLevel.NOTHING });
  const admin = kafka.admin();
  await admin.connect();
  const configEntries = Object.entries({
    'cleanup.policy': 'compact',
    'segment.bytes': '20000',
    'min.cleanable.dirty.ratio': '0.1',
    'delete.retention.ms': '300',
  }).map(([name, value]) => ({ name, value }));
  await admin.createTopics({ topics: [{ topic: TOPIC, numPartitions: 1, configEntries }], waitForLeaders: true });
  const careless = kafka.producer({ retry: { retries: 0 } });
  await careless.connect();
  await expect(careless.send({ topic: TOPIC, messages: [{ value: 'no key' }] })).rejects.toThrow(/record/);
  await careless.disconnect();
  const producer = kafka.producer({ idempotent: true });
  await producer.connect();

  const expected = new Map<string, string>();
  const write = async (round: number): Promise<void> => {
    const messages = Array.from({ length: KEYS }, (_, index) => {
      const key = `key-${index}`;
      const isDeleted = (round + index) % 9 === 0;
      const value = isDeleted ? null : `${round} `.repeat(100);
      if (value === null) expected.delete(key);
      else expected.set(key, value);
      return { key, value };
    });
    await producer.send({ topic: TOPIC, messages });
  };
  for (let round = 0; round < 40; round++) await write(round);
  expect((await readAll(kafka)).values).toEqual(expected);
  const stored = (): number => cluster.ids.reduce((sum, id) => sum + sizeOn(cluster, id), 0);
  await until(() => stored() < 3 * 60_000);
  for (const id of cluster.ids) {
    await cluster.stopBroker(id);
    await write(100 + id);
    await cluster.startBroker(id);
    await cluster.untilReady(id);
  }
  const after = await readAll(kafka);
  expect(after.values).toEqual(expected);
  expect(after.records).toBeLessThan(10 * KEYS);
  await producer.disconnect();
  await admin.disconnect();
  await cluster.close();
  expect(cluster.failures).toEqual([]);
}, 60_000);

test('the compaction rate can be raised at run time', async () => {
  const rate = 'log.cleaner.io.max.bytes.per.second';
  // At this initial rate, compaction would take an hour.
  const cluster = await InspectedCluster.start(1, { 'log.cleaner.backoff.ms': 100, [rate]: 1024 });
  const flotilla = (line: string) => runFlotilla(cluster, ...line.split(' '));
  await flotilla(`configs set --cluster ${rate}=100000000`);
  expect((await flotilla(`configs describe --broker 1 ${rate}`)).output).toContain('100000000');
  await flotilla(`topics create ${TOPIC} --partitions 1 --config segment.bytes=100000`);
  const producer = new kafkajs.Kafka({ brokers: cluster.bootstrap, logLevel: kafkajs.logLevel.NOTHING }).producer();
  await producer.connect();
  for (let round = 0; round < 40; round++) {
    await producer.send({ topic: TOPIC, messages: [{ key: 'key', value: 'x'.repeat(50_000) }] });
  }
  await producer.disconnect();
  await flotilla(`topics alter ${TOPIC} cleanup.policy=compact`);
  await until(() => sizeOn(cluster, 1) < 300_000);
  await cluster.close();
  expect(cluster.failures).toEqual([]);
}, 60_000);

function sizeOn(cluster: InspectedCluster, id: number): number {
  let sum = 0;
  for (const { stateMachine } of cluster.driver(id).all()) sum = Math.max(sum, stateMachine.storedBytes?.() ?? 0);
  return sum;
}
