/** `flotilla backup` against a cluster that backs up into a folder. */
import { mkdtempSync, readdirSync, rmSync, truncateSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import kafkajs, { type Admin, type Producer } from 'kafkajs';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { decodeMetadataState } from '../../src/broker/cluster/metadata/metadata-state-codec.ts';
import { decodePartitionState } from '../../src/broker/partition/partition-checkpoint.ts';
import { RecordBatch } from '../../src/kafka-protocol/record-batch.ts';
import { readRecords } from '../../src/kafka-protocol/records.ts';
import { BackupFolder, clustersIn } from '../../src/modules/bucket/backup-folder.ts';
import { type Point, restoredExtents } from '../../src/modules/bucket/point.ts';
import { FolderObjectStore } from '../../src/node/disk/folder-object-store.ts';
import { InspectedCluster } from '../support/inspected-cluster.ts';
import { splitBatches } from '../support/partition-fixture.ts';
import { runFlotilla } from '../support/run-flotilla.ts';
import { until } from '../support/until.ts';

const { Kafka, logLevel, Partitioners } = kafkajs;

let cluster: InspectedCluster;
let admin: Admin;
let producer: Producer;
const place = mkdtempSync(join(tmpdir(), 'flotilla-backup-'));

beforeAll(async () => {
  cluster = await InspectedCluster.start(3, { 'remote.storage.url': `file://${place}`, 'backup.interval.ms': 1000 });
  const kafka = new Kafka({ brokers: cluster.bootstrap, logLevel: logLevel.NOTHING, retry: { initialRetryTime: 50 } });
  admin = kafka.admin();
  producer = kafka.producer({ idempotent: true, createPartitioner: Partitioners.DefaultPartitioner });
  await Promise.all([admin.connect(), producer.connect()]);
});
afterAll(async () => {
  await Promise.all([admin.disconnect(), producer.disconnect()]);
  await cluster.close();
  rmSync(place, { recursive: true });
});

interface Answer {
  readonly code: number;
  readonly result: Record<string, unknown>;
}

/** What `flotilla backup ... --json` prints, and its exit code. */
function flotilla(...args: readonly string[]): Promise<Answer> {
  return run(cluster, 'backup', ...args);
}

async function run(asked: InspectedCluster, ...args: readonly string[]): Promise<Answer> {
  const { output, code } = await runFlotilla(asked, ...args, '--json');
  return { code, result: JSON.parse(output) };
}

async function send(topic: string, from: number, count: number): Promise<void> {
  const messages = Array.from({ length: count }, (_, i) => ({ partition: (from + i) % 2, value: `${from + i}` }));
  await producer.send({ topic, messages });
}

async function openFolder(): Promise<BackupFolder> {
  const store = await FolderObjectStore.open(place);
  const [clusterId] = await clustersIn(store, '');
  return new BackupFolder(store, '', clusterId!);
}

/** Values by partition, as a restore would find them. */
async function valuesIn(folder: BackupFolder, point: Point, topicId: string): Promise<string[][]> {
  const rows = point.rows.filter((row) => row.topicId === topicId).sort((a, b) => a.partition - b.partition);
  return Promise.all(
    rows.map(async (row) => {
      const state = decodePartitionState(await folder.readPlace(row.state));
      expect(state.logEndOffset).toBe(row.logEndOffset);
      const pieces = await Promise.all(restoredExtents(row).map((extent) => folder.readPlace(extent)));
      const records = splitBatches(pieces).flatMap(({ bytes }) => readRecords(RecordBatch.at(bytes)!));
      return records.map(({ value }) => Buffer.from(value!).toString());
    }),
  );
}

test('a recovery point has every record acknowledged before it was requested, wherever the leaders are', async () => {
  await admin.createTopics({ topics: [{ topic: 'orders', numPartitions: 2 }], waitForLeaders: true });
  await send('orders', 0, 100);
  await admin.setOffsets({ groupId: 'billing', topic: 'orders', partitions: [{ partition: 0, offset: '20' }] });
  const first = await flotilla('now');
  expect(first).toMatchObject({ code: 0, result: { isDone: true, behind: [], incomplete: [] } });

  await cluster.stopBroker(1);
  await send('orders', 100, 50);
  const second = await flotilla('now');
  expect(second.code).toBe(0);
  const folder = await openFolder();
  const { number } = second.result.point as { number: number };
  const point = (await folder.readPoint(number))!;
  const metadata = decodeMetadataState(point.metadata);
  const topic = metadata.topics.get('orders')!;
  const [even, odd] = await valuesIn(folder, point, topic.topicId);
  expect(even).toEqual(Array.from({ length: 75 }, (_, i) => `${2 * i}`));
  expect(odd).toEqual(Array.from({ length: 75 }, (_, i) => `${2 * i + 1}`));
  await cluster.startBroker(1);

  expect((await flotilla('status')).result).toMatchObject({ address: expect.stringContaining(metadata.clusterId) });
  await until(async () => (await cluster.total('recovery_point_age_seconds')) < 5);
  expect(await cluster.total('backup_points_total')).toBeGreaterThan(0);
  expect(await cluster.total('backup_failures_total')).toBe(0);
});

test('a new cluster is restored from the backup while the old one is running', async () => {
  const { result } = await flotilla('now');
  const other = await InspectedCluster.start(1);
  const { bootstrap } = other;
  const client = new Kafka({ brokers: bootstrap, logLevel: logLevel.NOTHING, retry: { initialRetryTime: 50 } });
  const [reader, copied] = [client.consumer({ groupId: 'audit' }), client.admin()];
  try {
    const restored = await run(other, 'restore', '--from', `file://${place}`, '--replication-factor', '1');
    expect(restored.result).toMatchObject({ isRestored: true, point: (result.point as { number: number }).number });
    await Promise.all([reader.connect(), copied.connect()]);
    const [billing] = await copied.fetchOffsets({ groupId: 'billing', topics: ['orders'] });
    expect(billing!.partitions.find(({ partition }) => partition === 0)!.offset).toBe('20');
    const values = new Set<string>();
    await reader.subscribe({ topic: 'orders', fromBeginning: true });
    await reader.run({ eachMessage: async ({ message }) => void values.add(`${message.value}`) });
    await until(() => values.size === 150);
  } finally {
    await Promise.all([reader.disconnect(), copied.disconnect()]);
    await other.close();
  }
});

test('verification finds what is missing, and names the records', async () => {
  const { result } = await flotilla('verify', '--deep');
  expect(result).toMatchObject({ flaws: [], readBytes: expect.any(Number) });
  const { number } = result as { number: number };
  const folder = await openFolder();
  const point = (await folder.readPoint(number))!;
  const extent = point.rows.flatMap(({ extents }) => extents)[0]!;
  const path = join(place, folder.keyOf(extent.key));
  truncateSync(path, 10);
  const damaged = await flotilla('verify', '--point', `${number}`);
  expect(damaged.code).toBe(1);
  expect(damaged.result.flaws).toContainEqual({
    topic: 'orders',
    key: expect.stringMatching(/^data\//),
    partition: expect.any(Number),
    from: extent.base,
    to: extent.next,
    problem: expect.stringContaining('has 10 bytes instead of'),
  });
  expect(readdirSync(place)).toContain(folder.keyOf('').slice(0, -1));
});
