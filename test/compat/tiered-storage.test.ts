/** A client reads records that exist only in the bucket, while brokers are restarted and killed. */

import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import kafkajs from 'kafkajs';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { BUILT, withFewThreads } from '../support/broker-process.ts';
import { build } from '../support/build.ts';
import { ProcessCluster } from '../support/process-cluster.ts';
import { readEachOnce } from '../support/read-each-once.ts';
import { truePartitions } from '../support/true-partitions.ts';
import { until } from '../support/until.ts';

const TOPIC = 'orders';
const VALUE_PADDING = 'x'.repeat(500);

build();
const cluster = await ProcessCluster.create({
  program: withFewThreads(BUILT),
  properties: (_, { directory }) => ({
    'remote.storage.url': `file://${directory}/bucket`,
    'remote.log.manager.task.interval.ms': 200,
    'log.retention.check.interval.ms': 300,
    'group.initial.rebalance.delay.ms': 0,
    'offsets.topic.num.partitions': 1,
    'disk.reserve.bytes': 0,
    'disk.free.min.bytes': 0,
    'wal.segment.bytes': 2 ** 22,
    'wal.max.bytes': 2 ** 25,
  }),
});
const bucket = join(cluster.directory, 'bucket');

beforeAll(() => cluster.start());
afterAll(() => cluster.close());

const client = (): kafkajs.Kafka =>
  new kafkajs.Kafka({
    brokers: cluster.bootstrap,
    logLevel: kafkajs.logLevel.NOTHING,
    retry: { initialRetryTime: 100, retries: 30, maxRetryTime: 1_000 },
  });

async function withAdmin<T>(work: (admin: kafkajs.Admin) => Promise<T>): Promise<T> {
  const admin = client().admin();
  await admin.connect();
  try {
    return await work(admin);
  } finally {
    await admin.disconnect();
  }
}

async function produce(from: number, count: number): Promise<void> {
  const producer = client().producer({ idempotent: true, createPartitioner: kafkajs.Partitioners.DefaultPartitioner });
  await producer.connect();
  for (let next = from; next < from + count; next += 10) {
    const messages = Array.from({ length: 10 }, (_, i) => ({ value: `${next + i} ${VALUE_PADDING}` }));
    await producer.send({ topic: TOPIC, messages });
  }
  await producer.disconnect();
}

/** What a new group reads from the beginning, with the offsets. */
async function consume(groupId: string, count: number): Promise<string[]> {
  const consumer = client().consumer({ groupId, maxWaitTimeInMs: 100 });
  const found: string[] = [];
  await consumer.connect();
  await consumer.subscribe({ topic: TOPIC, fromBeginning: true });
  await readEachOnce(consumer, ({ message }) => found.push(`${message.offset} ${`${message.value}`.split(' ')[0]}`));
  await until(() => found.length >= count);
  await consumer.disconnect();
  return found;
}

const everything = (count: number): string[] => Array.from({ length: count }, (_, i) => `${i} ${i}`);

/** Base offset of the oldest segment that a broker has; infinite once all of them are in the bucket instead. */
function localStart(id: number): number {
  const topics = join(cluster.dataDirectory(id), 'topics');
  if (!existsSync(topics) || !existsSync(bucket)) return 0;
  const replica = readdirSync(topics).find((name) => name.startsWith(`${TOPIC}-0.`));
  if (replica === undefined) return 0;
  const segments = readdirSync(join(topics, replica)).filter((name) => name.endsWith('.log'));
  return Math.min(...segments.map((name) => Number.parseInt(name, 10)));
}

test('every record is read once and in order, from disk or bucket, across leader changes', {
  timeout: 150_000,
}, async () => {
  const configEntries = Object.entries({
    'remote.storage.enable': 'true',
    'segment.bytes': '30000',
    'local.retention.ms': '1',
    'retention.ms': '-1',
  }).map(([name, value]) => ({ name, value }));
  await withAdmin((admin) => admin.createTopics({ topics: [{ topic: TOPIC, numPartitions: 1, configEntries }] }));
  await produce(0, 500);
  // Local segments are deleted once their tiering is durable on every replica.
  await until(() => cluster.ids.every((id) => localStart(id) >= 400));
  expect(existsSync(bucket)).toBe(true);
  expect(await consume('first', 500)).toEqual(everything(500));

  for (const id of cluster.ids) {
    await cluster.broker(id).end('SIGTERM');
    await cluster.start([id]);
  }
  expect(await consume('after-restart', 500)).toEqual(everything(500));

  const { leader } = (await truePartitions([cluster.address(1, 'kafka')], TOPIC))[0]!;
  await cluster.broker(leader).end('SIGKILL');
  await produce(500, 200);
  expect(await consume('without-leader', 700)).toEqual(everything(700));
  await cluster.start([leader]);
  await until(() => cluster.ids.every((id) => localStart(id) >= 600));
  expect(await consume('whole-again', 700)).toEqual(everything(700));
});
