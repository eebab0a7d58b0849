/** A cluster is backed up into a folder, loses all its disks, and is restored into a new cluster. */
import { cpSync, mkdtempSync, readdirSync, rmSync, truncateSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Kafka, logLevel, Partitioners } from 'kafkajs';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { MetadataStateMachine } from '../../src/broker/cluster/metadata/metadata-state-machine.ts';
import { encodeMoveLogStart } from '../../src/broker/partition/partition-command.ts';
import { FolderObjectStore } from '../../src/node/disk/folder-object-store.ts';
import type { ProposalOutcome } from '../../src/raft/raft-group.ts';
import { METADATA_GROUP_ID } from '../../src/std/brands.ts';
import { InspectedCluster } from '../support/inspected-cluster.ts';
import { readEachOnce } from '../support/read-each-once.ts';
import { flotillaJson } from '../support/run-flotilla.ts';
import { until } from '../support/until.ts';
import { contentOf, writeBackup } from '../support/write-backup.ts';

const PARTITIONS = 3;
/** How old the backup is: more than retention.ms. */
const AGE_MS = 7 * 86_400_000;
const folder = mkdtempSync(join(tmpdir(), 'flotilla-backup-'));
let cluster: InspectedCluster;
/** Batches of each partition of `orders`, as they were stored. */
const stored: Uint8Array[] = [];
let clusterId: string;

const flotilla = (...args: readonly string[]) =>
  flotillaJson(cluster, 'restore', '--from', `file://${folder}`, ...args);

function client(): Kafka {
  return new Kafka({ brokers: cluster.bootstrap, logLevel: logLevel.NOTHING, retry: { initialRetryTime: 50 } });
}

const metadata = (id = 1) => (cluster.driver(id).get(METADATA_GROUP_ID)!.stateMachine as MetadataStateMachine).image;

/** Consumes `count` records as a group, and returns them sorted. */
async function consume(groupId: string, count: number): Promise<string[]> {
  const consumer = client().consumer({ groupId });
  const values: string[] = [];
  await consumer.connect();
  await consumer.subscribe({ topic: 'orders', fromBeginning: true });
  await readEachOnce(consumer, ({ message }) => values.push(`${message.value}`));
  await until(() => values.length >= count);
  await consumer.disconnect();
  return values.sort((a, b) => Number(a) - Number(b));
}

async function send(from: number, count: number, ageMs = 0): Promise<void> {
  const producer = client().producer({ idempotent: true, createPartitioner: Partitioners.DefaultPartitioner });
  await producer.connect();
  const messages = Array.from({ length: count }, (_, i) => ({
    partition: i % PARTITIONS,
    value: `${from + i}`,
    timestamp: `${Date.now() - ageMs}`,
  }));
  await producer.send({ topic: 'orders', messages });
  await producer.disconnect();
}

const numbers = (from: number, to: number) => Array.from({ length: to - from }, (_, i) => `${from + i}`);

beforeAll(async () => {
  cluster = await InspectedCluster.start(1);
  const admin = client().admin();
  await admin.connect();
  const configEntries = [{ name: 'retention.ms', value: '60000' }];
  await admin.createTopics({
    topics: [{ topic: 'orders', numPartitions: PARTITIONS, configEntries }, { topic: 'never-written' }],
  });
  await send(0, 300, AGE_MS);
  expect(await consume('billing', 300)).toEqual(numbers(0, 300));
  await send(300, 30, AGE_MS);
  await admin.disconnect();
  const [first] = metadata().topics.get('orders')!.partitions;
  const { kind } = await new Promise<ProposalOutcome>((resolve) =>
    cluster
      .driver(1)
      .get(first!.groupId)!
      .propose([encodeMoveLogStart(-1, 50)], resolve),
  );
  expect(kind).toBe('applied');
  for (const { groupId } of metadata().topics.get('orders')!.partitions) {
    stored.push((await contentOf(cluster.driver(1), groupId)).batches);
  }
  clusterId = metadata().clusterId;
  const store = await FolderObjectStore.open(folder);
  await writeBackup(cluster.driver(1), { store, startedMs: Date.now() - AGE_MS });
  await cluster.close();
  cluster = await InspectedCluster.start(3, { 'log.retention.check.interval.ms': 300 });
});
afterAll(async () => {
  await cluster.close();
  rmSync(folder, { recursive: true });
});

test('an incomplete backup is detected before anything is created', async () => {
  await expect(flotilla('--dry-run', '--replication-factor', '4')).rejects.toThrow('3 brokers are live');
  expect(await flotilla('--dry-run')).toMatchObject({ clusterId, point: 1, partitions: 7, isRestored: false });
  const data = join(folder, clusterId, 'data', '000000000001');
  const name = readdirSync(data).find((each) => each.startsWith('log-'))!;
  const half = mkdtempSync(join(tmpdir(), 'flotilla-backup-'));
  try {
    cpSync(folder, half, { recursive: true });
    truncateSync(join(half, clusterId, 'data', '000000000001', name), 10);
    await expect(flotilla('--from', `file://${half}`)).rejects.toThrow(/has 10 bytes instead of/);
  } finally {
    rmSync(half, { recursive: true });
  }
  expect(metadata().restored).toBeUndefined();
  expect(metadata().topics.size).toBe(0);
});

test('everything is restored byte for byte, and groups resume from their committed offsets', async () => {
  await expect(flotilla('--point', '99')).rejects.toThrow('has no recovery point 99');
  expect(await flotilla()).toMatchObject({ clusterId, isRestored: true, isEven: true });
  await expect(flotilla('--point', '99')).rejects.toThrow('Restoring point 99 needs a new, empty cluster');
  // A repeated restore does nothing.
  expect(await flotilla()).toMatchObject({ isRepeat: true, isRestored: true });
  const confirmed = await flotillaJson(cluster, 'topics', 'confirm-retention', '--all');
  expect(confirmed.topics).toMatchObject([{ name: 'never-written' }, { name: 'orders' }]);
  const { topics } = metadata();
  expect([...topics.keys()].sort()).toEqual(['__consumer_offsets', 'never-written', 'orders']);
  expect(topics.get('orders')!.configs).toEqual(new Map([['retention.ms', '60000']]));
  for (const { partition, groupId } of topics.get('orders')!.partitions) {
    for (const id of cluster.ids.filter((each) => cluster.driver(each).get(groupId) !== undefined)) {
      const { batches } = await contentOf(cluster.driver(id), groupId);
      expect(Buffer.compare(batches, stored[partition]!)).toBe(0);
    }
  }
  await send(330, 30);
  expect(await consume('billing', 60)).toEqual(numbers(300, 360));
  // No restored record has expired, although retention checks run constantly.
  expect(await consume('audit', 310)).toEqual([
    ...numbers(0, 360).filter((n) => Number(n) % 3 > 0 || Number(n) >= 150),
  ]);
  expect(readdirSync(join(folder, clusterId)).sort()).toEqual(['data', 'points']);
  expect(cluster.failures).toEqual([]);
});
