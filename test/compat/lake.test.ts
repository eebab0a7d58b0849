/** Iceberg export into a folder while brokers restart. */

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import kafkajs, { type Admin, type Producer } from 'kafkajs';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { FolderCatalog } from '../../src/iceberg/folder-catalog.ts';
import { FolderObjectStore } from '../../src/node/disk/folder-object-store.ts';
import { nodeRandom } from '../../src/node/node-random.ts';
import { nodeClock } from '../../src/node/node-time.ts';
import { InspectedCluster } from '../support/inspected-cluster.ts';
import { ownFiles } from '../support/own-files.ts';
import { flotillaJson } from '../support/run-flotilla.ts';
import { truePartitions } from '../support/true-partitions.ts';
import { until } from '../support/until.ts';

const { ConfigResourceTypes, Kafka, logLevel, Partitioners } = kafkajs;
/** Enough partitions that the responses to `flotilla lake` exceed the length limit of an error message. */
const PARTITIONS = 20;

let cluster: InspectedCluster;
let admin: Admin;
let producer: Producer;
const warehouse = mkdtempSync(join(tmpdir(), 'flotilla-lake-'));

beforeAll(async () => {
  cluster = await InspectedCluster.start(3, { 'iceberg.warehouse': warehouse, 'default.replication.factor': 1 });
  const kafka = new Kafka({ brokers: cluster.bootstrap, logLevel: logLevel.NOTHING, retry: { initialRetryTime: 50 } });
  admin = kafka.admin();
  producer = kafka.producer({ idempotent: true, createPartitioner: Partitioners.DefaultPartitioner });
  await Promise.all([admin.connect(), producer.connect()]);
});
afterAll(async () => {
  await Promise.all([admin.disconnect(), producer.disconnect()]);
  await cluster.close();
  rmSync(warehouse, { recursive: true });
});

const flotilla = (...args: readonly string[]): Promise<unknown> => flotillaJson(cluster, 'lake', ...args);
const status = async () => ((await flotilla('status')) as [{ state: string; lagRecords: number }])[0];

async function send(topic: string, from: number, count: number): Promise<void> {
  const messages = Array.from({ length: count }, (_, index) => ({
    partition: (from + index) % PARTITIONS,
    value: `${from + index}`,
  }));
  await producer.send({ topic, messages });
}

/** Values by partition and offset. Rejects on a duplicate. */
async function table(name: string): Promise<Map<string, string>> {
  const store = await FolderObjectStore.open(warehouse);
  const catalog = new FolderCatalog({ store, warehouse: '', environment: { clock: nodeClock, random: nodeRandom } });
  const rows = new Map<string, string>();
  for await (const { content } of ownFiles(catalog, { namespace: ['kafka'], name })) {
    for (const { partition, offset, value } of content.rows()) {
      const place = `${partition}/${offset}`;
      if (rows.has(place)) throw new Error(`${place} is in the table twice`);
      rows.set(place, Buffer.from(value as Uint8Array).toString());
    }
  }
  return rows;
}

test('each record is in the table once, whichever brokers hold and export it', async () => {
  const configEntries = [
    { name: 'iceberg.enable', value: 'true' },
    { name: 'iceberg.commit.interval.ms', value: '200' },
  ];
  await admin.createTopics({ topics: [{ topic: 'orders', numPartitions: PARTITIONS, configEntries }] });
  await send('orders', 0, 500);
  await until(async () => (await table('orders')).size === 500);
  const { leader } = (await truePartitions(cluster.bootstrap, 'orders'))[0]!;
  await cluster.stopBroker(leader);
  await cluster.startBroker(leader);
  await cluster.untilReady(leader);
  await send('orders', 500, 500);
  await until(async () => (await table('orders')).size === 1000);
  const values = [...(await table('orders')).values()].map(Number).sort((a, b) => a - b);
  expect(values).toEqual(Array.from({ length: 1000 }, (_, index) => index));
  expect(cluster.failures).toEqual([]);
});

test("operators can see a table's progress, verify it against its topic, and rewind it", async () => {
  // Readers see a commit a moment before the exporter learns that it is durable.
  await until(async () => (await status()).lagRecords === 0);
  expect(await status()).toMatchObject({ topic: 'orders', state: 'running', lagRecords: 0 });
  const partitions = (await flotilla('verify', 'orders')) as { rows: number; missing: number }[];
  expect(partitions.map(({ rows, missing }) => [rows, missing])).toEqual(new Array(PARTITIONS).fill([50, 0]));
  expect(await flotilla('rewind', 'orders', '--to', '3:0')).toMatchObject({ repeated: 50, isDone: false });
  await flotilla('pause', 'orders');
  await until(async () => (await status()).state === 'paused');
  await expect(flotilla('trigger', 'orders')).rejects.toThrow('paused. To resume it: flotilla lake resume orders');
  const before = new Date().toISOString();
  await send('orders', 1000, 5);
  await flotilla('resume', 'orders');
  await until(async () => (await table('orders')).size === 1005);
  await until(async () => (await status()).lagRecords === 0);
  const [{ lastCommits }] = (await flotilla('status', 'orders')) as [{ lastCommits: object[] }];
  expect(lastCommits[0]).toMatchObject({ rows: 5 });
  expect(await flotilla('rewind', 'orders', '--to', before)).toMatchObject({ repeated: 5, skipped: 0, to: { 0: 50 } });
  expect(await flotilla('rewind', 'orders', '--to', '1h')).toMatchObject({ repeated: 1005 });
  await expect(flotilla('verify', 'no-such-topic')).rejects.toThrow('UNKNOWN_TOPIC_OR_PARTITION');
  await expect(flotilla('pause', 'no-such-topic')).rejects.toThrow('UNKNOWN_TOPIC_OR_PARTITION');
  await admin.createTopics({ topics: [{ topic: 'plain' }] });
  await expect(flotilla('status', 'plain')).rejects.toThrow('iceberg.enable=true');
  await expect(flotilla('pause', 'plain')).rejects.toThrow('flotilla topics alter plain iceberg.enable=true');
});

test('a table keeps the mode that it was created with', async () => {
  const configEntries = [
    { name: 'iceberg.enable', value: 'true' },
    { name: 'iceberg.commit.interval.ms', value: '200' },
    { name: 'iceberg.mode', value: 'json' },
  ];
  const resource = { type: ConfigResourceTypes.TOPIC, name: 'orders', configEntries };
  await admin.alterConfigs({ validateOnly: false, resources: [resource] });
  const { leader } = (await truePartitions(cluster.bootstrap, 'orders'))[0]!;
  await cluster.stopBroker(leader);
  await cluster.startBroker(leader);
  await cluster.untilReady(leader);
  await send('orders', 1005, 5);
  await until(async () => (await table('orders')).size === 1010);
  expect(await status()).toMatchObject({ ignoredMode: 'json' });
});

test('the export cannot be enabled without a warehouse', async () => {
  const other = await InspectedCluster.start(1);
  try {
    const otherAdmin = new Kafka({ brokers: other.bootstrap, logLevel: logLevel.NOTHING }).admin();
    await otherAdmin.connect();
    const configEntries = [{ name: 'iceberg.enable', value: 'true' }];
    await expect(otherAdmin.createTopics({ topics: [{ topic: 'orders', configEntries }] })).rejects.toMatchObject({
      errors: [{ type: 'INVALID_CONFIG' }],
    });
    await otherAdmin.disconnect();
  } finally {
    await other.close();
  }
});

test('a table has a chosen name and types, and can be searched for repeated events', async () => {
  const configs = [
    'iceberg.enable=true',
    'iceberg.mode=json',
    'iceberg.commit.interval.ms=200',
    'iceberg.table=shop.payments',
    'iceberg.columns=amount decimal(20,2), id string',
    'iceberg.partition.spec=day(at)',
  ].map((config) => ({ name: config.split('=')[0]!, value: config.split('=')[1]! }));
  await admin.createTopics({ topics: [{ topic: 'Payments.v1', numPartitions: 1, configEntries: configs }] });
  const events = [{ id: 1, amount: 20, at: 0 }, { id: '1', amount: '20.5', at: 0 }, { amount: 20.51 }];
  await producer.send({ topic: 'Payments.v1', messages: events.map((event) => ({ value: JSON.stringify(event) })) });
  const exported = [{ rows: 3, location: expect.stringMatching(/shop\/payments$/) }];
  await expect.poll(() => flotilla('status', 'Payments.v1'), { timeout: 30_000 }).toMatchObject(exported);
  expect(await flotilla('verify', 'Payments.v1', '--unique', 'id')).toMatchObject({
    partitions: [{ rows: 3, duplicates: 0 }],
    unique: { rows: 3, withoutValue: 1, duplicates: 1, examples: [{ value: '1', partition: 0, offset: 1 }] },
  });
  expect(await flotilla('verify', 'Payments.v1', '--unique', 'amount')).toMatchObject({ unique: { duplicates: 0 } });
});
