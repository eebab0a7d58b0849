/** End to end: a cluster backs itself up, loses all its disks, and is restored into a new cluster. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Kafka, logLevel, Partitioners } from 'kafkajs';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { MetadataStateMachine } from '../../src/broker/cluster/metadata/metadata-state-machine.ts';
import { METADATA_GROUP_ID } from '../../src/std/brands.ts';
import { InspectedCluster } from '../support/inspected-cluster.ts';
import { readEachOnce } from '../support/read-each-once.ts';
import { flotillaJson } from '../support/run-flotilla.ts';
import { until } from '../support/until.ts';
import { contentOf } from '../support/write-backup.ts';

const PARTITIONS = 4;
const place = mkdtempSync(join(tmpdir(), 'flotilla-drill-'));
const PROPERTIES = { 'remote.storage.url': `file://${place}`, 'backup.interval.ms': 1000 };
let cluster: InspectedCluster;

beforeAll(async () => {
  cluster = await InspectedCluster.start(3, PROPERTIES);
});
afterAll(async () => {
  await cluster.close();
  rmSync(place, { recursive: true });
});

const flotilla = (...args: readonly string[]) => flotillaJson(cluster, ...args);

function client(): Kafka {
  return new Kafka({ brokers: cluster.bootstrap, logLevel: logLevel.NOTHING, retry: { initialRetryTime: 50 } });
}

async function send(from: number, count: number): Promise<void> {
  const producer = client().producer({ idempotent: true, createPartitioner: Partitioners.DefaultPartitioner });
  await producer.connect();
  const messages = Array.from({ length: count }, (_, i) => ({ partition: i % PARTITIONS, value: `${from + i}` }));
  await producer.send({ topic: 'orders', messages });
  await producer.disconnect();
}

async function consume(count: number): Promise<number[]> {
  const consumer = client().consumer({ groupId: 'billing' });
  const values: number[] = [];
  await consumer.connect();
  await consumer.subscribe({ topic: 'orders', fromBeginning: true });
  await readEachOnce(consumer, ({ message }) => values.push(Number(`${message.value}`)));
  await until(() => values.length >= count);
  await consumer.disconnect();
  return values.sort((a, b) => a - b);
}

/** The stored bytes of each partition of the topic. */
async function stored(): Promise<string[]> {
  const { image } = cluster.driver(1).get(METADATA_GROUP_ID)!.stateMachine as MetadataStateMachine;
  const { partitions } = image.topics.get('orders')!;
  return Promise.all(
    partitions.map(async ({ groupId }) => {
      const leader = cluster.ids.find((id) => cluster.driver(id).get(groupId)?.isReady)!;
      return Buffer.from((await contentOf(cluster.driver(leader), groupId)).batches).toString('base64');
    }),
  );
}

const numbers = (from: number, to: number) => Array.from({ length: to - from }, (_, i) => from + i);

test('a restored cluster has every record, and groups resume from their committed offsets', async () => {
  const admin = client().admin();
  await admin.connect();
  await admin.createTopics({ topics: [{ topic: 'orders', numPartitions: PARTITIONS }] });
  await admin.disconnect();
  await send(0, 200);
  expect(await consume(200)).toEqual(numbers(0, 200));
  await send(200, 40);
  const before = await stored();
  await flotilla('backup', 'now');
  await cluster.close();

  cluster = await InspectedCluster.start(3, PROPERTIES);
  expect(await flotilla('restore', '--from', `file://${place}`)).toMatchObject({ isRestored: true, incomplete: 0 });
  expect(await stored()).toEqual(before);
  await send(240, 40);
  expect(await consume(80)).toEqual(numbers(200, 280));
  // The new cluster has a backup of its own beside the old one.
  await flotilla('backup', 'now');
  expect(cluster.failures).toEqual([]);
});
