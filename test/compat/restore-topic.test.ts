/** Restores single topics from the backup of a running cluster. */

import { mkdtempSync, readdirSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { deflateRawSync } from 'node:zlib';
import { type Admin, Kafka, logLevel, Partitioners, type Producer } from 'kafkajs';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { RESTORE } from '../../src/admin-api/restore.ts';
import { CHANGE } from '../../src/broker/cluster/controller/change-client.ts';
import type { MetadataStateMachine } from '../../src/broker/cluster/metadata/metadata-state-machine.ts';
import { decodePartitionState, decodeProducers } from '../../src/broker/partition/partition-checkpoint.ts';
import { parseEndpoints, withClient } from '../../src/cli/connection-options.ts';
import { runCommand } from '../../src/client/admin/run-command.ts';
import type { Hole } from '../../src/modules/backup/restore/repair-point.ts';
import { BackupFolder } from '../../src/modules/bucket/backup-folder.ts';
import { pointKey } from '../../src/modules/bucket/backup-keys.ts';
import { encodePoint } from '../../src/modules/bucket/point.ts';
import { FolderObjectStore } from '../../src/node/disk/folder-object-store.ts';
import { type GroupId, METADATA_GROUP_ID } from '../../src/std/brands.ts';
import { crc32c } from '../../src/std/crc32c.ts';
import { InspectedCluster } from '../support/inspected-cluster.ts';
import { flotillaJson, runFlotilla } from '../support/run-flotilla.ts';
import { until } from '../support/until.ts';
import { contentOf } from '../support/write-backup.ts';

const PARTITIONS = 2;
const place = mkdtempSync(join(tmpdir(), 'flotilla-topic-'));
let cluster: InspectedCluster;
let admin: Admin;
let producer: Producer;

const flotilla = (...args: readonly string[]) => flotillaJson(cluster, ...args);
const image = () => (cluster.driver(1).get(METADATA_GROUP_ID)!.stateMachine as MetadataStateMachine).image;

beforeAll(async () => {
  const properties = { 'remote.storage.url': `file://${place}`, 'log.retention.check.interval.ms': 300 };
  cluster = await InspectedCluster.start(3, { ...properties, 'backup.interval.ms': 60_000 });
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

async function send(topic: string, count: number): Promise<void> {
  const messages = Array.from({ length: count }, (_, i) => ({ partition: i % PARTITIONS, value: `${topic} ${i}` }));
  await producer.send({ topic, messages });
}

interface Stored {
  readonly start: number;
  readonly end: number;
  readonly checksum: number;
  readonly producers: number;
}

/** The contents of each partition, once all its replicas agree. */
async function stored(topic: string): Promise<Stored[]> {
  let partitions: Stored[][] = [];
  await until(async () => {
    partitions = await Promise.all(
      image()
        .topics.get(topic)!
        .partitions.map(({ groupId }) => Promise.all(cluster.ids.map((id) => storedBy(id, groupId)))),
    );
    return partitions.every((replicas) => replicas.every((replica) => isDeepStrictEqual(replica, replicas[0])));
  });
  return partitions.map(([replica]) => replica!);
}

async function storedBy(broker: number, groupId: GroupId): Promise<Stored> {
  const { state, batches } = await contentOf(cluster.driver(broker), groupId);
  const { logStartOffset: start, logEndOffset: end, producers } = decodePartitionState(state);
  return { start, end, checksum: crc32c(batches), producers: decodeProducers(producers).count };
}

/** Starts a restore on its own client, so that several can run concurrently. */
function startRestore(topic: string, as: string): Promise<{ topic: string }> {
  const options = { bootstrapServer: parseEndpoints(cluster.bootstrap.join()), timeout: 15 };
  return withClient(options, (client) => runCommand(client, RESTORE.startTopic, { topic, as }));
}

async function createTopic(topic: string): Promise<void> {
  const configEntries = [{ name: 'retention.ms', value: '600000' }];
  await admin.createTopics({ topics: [{ topic, numPartitions: PARTITIONS, configEntries }], waitForLeaders: true });
}

test('a topic is restored beside the others, byte for byte, and groups resume from their committed offsets', async () => {
  for (const topic of ['orders', 'payments']) {
    await createTopic(topic);
    await send(topic, 100);
  }
  await admin.setOffsets({ groupId: 'billing', topic: 'orders', partitions: [{ partition: 1, offset: '20' }] });
  await flotilla('backup', 'now');
  const before = await stored('orders');

  const copy = await flotilla('restore', '--topic', 'orders', '--as', 'orders-copy');
  expect(copy).toMatchObject({ topic: 'orders-copy', partitions: PARTITIONS, behind: 0, incomplete: 0 });
  expect(await stored('orders-copy')).toEqual(before.map((partition) => ({ ...partition, producers: 0 })));
  // Only a client that does not report the pause itself gets it as a config note.
  expect(copy.configsLeftOut).toEqual([]);
  const paused = [{ name: 'orders-copy', cleanupPolicy: 'delete', retentionMs: 600_000, retentionBytes: -1 }];
  const confirm = (...names: string[]) => flotilla('topics', 'confirm-retention', ...names);
  expect(copy.isRetentionPaused).toBe(true);
  expect(await confirm()).toMatchObject({ topics: paused, isConfirmed: false });
  await expect(confirm('orders-copy', 'misspelled')).rejects.toThrow('misspelled');
  expect(await confirm('orders-copy')).toMatchObject({ topics: paused, isConfirmed: true });
  expect(await confirm('--all')).toMatchObject({ topics: [] });

  await expect(flotilla('restore', '--topic', 'orders')).rejects.toThrow(/Topic orders already exists.*--as/);
  await admin.deleteTopics({ topics: ['orders'] });
  expect(await flotilla('restore', '--topic', 'orders', '--dry-run')).toMatchObject({ isRestored: false });
  expect(image().topics.has('orders')).toBe(false);
  const started = await Promise.all([startRestore('orders', 'orders'), startRestore('payments', 'payments-copy')]);
  expect(started.map(({ topic }) => topic)).toEqual(['orders', 'payments-copy']);
  expect(started[1]).toMatchObject({ isRetentionPaused: true, configsLeftOut: [] });
  expect(started[0]).toMatchObject({ groups: { copied: 1, running: [], problems: [] } });
  expect(await flotilla('restore', '--topic', 'orders')).toMatchObject({ isRepeat: true });
  expect((await stored('orders')).map(({ checksum }) => checksum)).toEqual(before.map(({ checksum }) => checksum));
  const restored = image().topics.get('orders')!;
  expect(restored.configs).toEqual(new Map([['retention.ms', '600000']]));
  const [offsets] = await admin.fetchOffsets({ groupId: 'billing', topics: ['orders'] });
  expect(offsets!.partitions.find(({ partition }) => partition === 1)!.offset).toBe('20');

  // A repeated restore is recognized, and leaves the committed offsets alone.
  await admin.setOffsets({ groupId: 'billing', topic: 'orders', partitions: [{ partition: 1, offset: '30' }] });
  expect(await flotilla('restore', '--topic', 'orders', '--groups')).toMatchObject({ isRepeat: true });
  const [later] = await admin.fetchOffsets({ groupId: 'billing', topics: ['orders'] });
  expect(later!.partitions.find(({ partition }) => partition === 1)!.offset).toBe('30');
  await send('orders', 10);
  expect((await stored('orders')).map(({ end }) => end)).toEqual(before.map(({ end }) => end + 5));
  // The hold on the recovery point lasts until the backup includes the restored topics.
  await flotilla('backup', 'now');
  await until(() => !readdirSync(join(place, image().clusterId)).includes('holds'));
  expect(cluster.failures).toEqual([]);
}, 60_000);

test('an impossible restore is rejected with advice', async () => {
  await expect(flotilla('restore', '--topic', 'nothing')).rejects.toThrow('There was no topic nothing at');
  await expect(flotilla('restore', '--topic', '__consumer_offsets')).rejects.toThrow('is internal');
  await expect(flotilla('restore', '--topic', 'payments', '--as', 'a/b')).rejects.toThrow('is illegal');
  await expect(flotilla('restore')).rejects.toThrow('Specify the backup location with --from');
  await expect(flotilla('restore', '--from', `file://${place}`, '--as', 'a')).rejects.toThrow('require --topic');
});

test('a deleted topic is listed with the command that fully restores it, however soon it was deleted', async () => {
  await createTopic('invoices');
  await send('invoices', 100);
  const before = await stored('invoices');
  await admin.deleteTopics({ topics: ['invoices'] });
  const list = () => flotillaJson<{ name: string; command: string }[]>(cluster, 'backup', 'topics', '--deleted');
  expect((await list()).map(({ name }) => name).sort()).toEqual(['invoices', 'orders']);
  await createTopic('invoices');
  await send('invoices', 4);
  const deleted = await list();
  const { command } = deleted.find(({ name }) => name === 'invoices')!;
  expect(command).toMatch(/^flotilla restore --topic invoices --as-of \S+ --as invoices-restored$/);
  expect(await flotilla(...command.split(' ').slice(1))).toMatchObject({ behind: 0, incomplete: 0 });
  expect((await stored('invoices-restored')).map(({ checksum }) => checksum)).toEqual(
    before.map(({ checksum }) => checksum),
  );
  expect(cluster.failures).toEqual([]);
}, 60_000);

test('a consumer that runs during the restore gets its backlog, unless the offsets are left out', async (t) => {
  await Promise.all(['refunds', 'other'].map(createTopic));
  await send('refunds', 20);
  const partitions = [0, 1].map((partition) => ({ partition, offset: '7' }));
  await admin.setOffsets({ groupId: 'running', topic: 'refunds', partitions });
  await flotilla('backup', 'now');
  const consumer = new Kafka({ brokers: cluster.bootstrap, logLevel: logLevel.NOTHING }).consumer({
    groupId: 'running',
    maxWaitTimeInMs: 100,
  });
  t.onTestFinished(() => consumer.disconnect());
  await consumer.subscribe({ topic: 'other' });
  await consumer.run({ eachMessage: async () => {} });
  await admin.deleteTopics({ topics: ['refunds'] });
  const offsetsIn = async (topic: string) =>
    (await admin.fetchOffsets({ groupId: 'running', topics: [topic] }))[0]!.partitions.map(({ offset }) => offset);

  // The command that started the restore is gone before it could do anything else.
  await startRestore('refunds', 'refunds');
  await stored('refunds');
  expect(await offsetsIn('refunds')).toEqual(['7', '7']);
  await flotilla('backup', 'now');
  await flotilla('restore', '--topic', 'refunds', '--as', 'refunds-bare', '--no-groups');
  expect(await offsetsIn('refunds-bare')).toEqual(['-1', '-1']);
}, 60_000);

test('a consumer that was beyond the restored records skips none of the new ones', async (t) => {
  await createTopic('rolled-back');
  const consumer = new Kafka({ brokers: cluster.bootstrap, logLevel: logLevel.NOTHING }).consumer({
    groupId: 'ahead',
    allowAutoTopicCreation: false,
    heartbeatInterval: 200,
  });
  t.onTestFinished(() => consumer.disconnect());
  const seen = new Set<string>();
  const sendAll = (name: string, length: number) =>
    producer.send({
      topic: 'rolled-back',
      messages: Array.from({ length }, (_, at) => ({ value: `${name}${at}`, partition: 0 })),
    });
  const committed = async () =>
    (await admin.fetchOffsets({ groupId: 'ahead', topics: ['rolled-back'] }))[0]!.partitions.map(
      ({ offset }) => offset,
    );
  await consumer.subscribe({ topic: 'rolled-back', fromBeginning: true });
  await consumer.run({ eachMessage: async ({ message }) => void seen.add(`${message.value}`) });
  await sendAll('kept', 10);
  await expect.poll(committed, { timeout: 30_000 }).toContain('10');
  const { point } = (await flotilla('backup', 'now')) as { point: { number: number } };
  await sendAll('dropped', 20);
  await expect.poll(committed, { timeout: 30_000 }).toContain('30');
  await admin.deleteTopics({ topics: ['rolled-back'] });
  await flotilla('restore', '--topic', 'rolled-back', '--point', `${point.number}`);
  await sendAll('new', 50);
  await expect.poll(() => seen.size, { timeout: 60_000 }).toBe(80);
}, 120_000);

test('the restore does not guess which of two deleted topics with one name is meant', async () => {
  for (const count of [10, 1]) {
    await createTopic('twice');
    await send('twice', count);
    await admin.deleteTopics({ topics: ['twice'] });
    await flotilla('backup', 'now');
  }
  await expect(flotilla('restore', '--topic', 'twice')).rejects.toThrow('several topics named twice');
}, 60_000);

test('a topic whose subject was deleted permanently is restored with its schema', async () => {
  // A registration would start the schema thread, which takes seconds without a build.
  const text = deflateRawSync('"string"').toString('base64');
  const schema = {
    type: 'AVRO',
    text,
    references: [],
    metadata: '',
    ruleSet: '',
    guid: 'g',
    exact: 'e',
    loose: 'l',
  } as const;
  const versions = [{ subject: 'names-value', version: 1, id: 1, isDeleted: false, schema }];
  const request = { kind: 'import', versions, settings: [], nextId: 0, reusesIds: false, isDryRun: false } as const;
  const change = { kind: 'changeSchemas', request } as const;
  const { leader } = cluster.driver(1).leaderOf(METADATA_GROUP_ID)!;
  await CHANGE.call(cluster.driver(1), leader, { change, isRepeat: false, timeoutMs: 10_000 }, 10_000);
  await createTopic('names');
  await producer.send({
    topic: 'names',
    messages: [{ value: Buffer.from([0, 0, 0, 0, 1, 6, ...Buffer.from('Ada')]) }],
  });
  await admin.deleteTopics({ topics: ['names'] });
  await runFlotilla(cluster, 'schemas', 'delete', 'names-value', '--permanent', '--yes');
  const planned = await flotilla('restore', '--topic', 'names', '--dry-run');
  expect([planned.schemas, image().schemas.schemas.size]).toEqual([{ subjects: ['names-value'], leftOut: [] }, 0]);
  await flotilla('restore', '--topic', 'names');
  const { output } = await runFlotilla(cluster, 'consume', 'names', '--decode', '--limit', '1');
  expect(output).toBe('Ada\n');
}, 60_000);

test('--strict rejects a partial point, and names a consistent one that restores', async () => {
  await createTopic('refunds');
  for (const count of [2, 4]) {
    await send('refunds', count);
    await flotilla('backup', 'now');
  }
  const folder = new BackupFolder(await FolderObjectStore.open(place), '', image().clusterId);
  const point = (await folder.readPoint((await folder.pointNumbers()).at(-1)!))!;
  const gaps = [{ topicId: image().topics.get('refunds')!.topicId, partition: 0, completeUntilMs: 0, reason: 'Late' }];
  writeFileSync(join(place, folder.keyOf(pointKey(point.number))), encodePoint({ ...point, gaps }));
  const restore = (as: string, number: number, ...flags: string[]) =>
    runFlotilla(cluster, 'restore', '--topic', 'refunds', '--as', as, '--point', `${number}`, ...flags);

  const advice = `use --point ${point.number - 1}`;
  await expect(restore('refunds-copy', point.number, '--strict')).rejects.toThrow(advice);
  expect(image().topics.has('refunds-copy')).toBe(false);
  expect((await restore('refunds-copy', point.number, '--dry-run')).output).toContain(advice);
  expect((await restore('refunds-copy', point.number - 1, '--strict')).output).toContain('Restored refunds-copy');
}, 60_000);

test('data missing from the backup is skipped and reported, and excluded topics are restored empty', async () => {
  const excluded = [{ name: 'backup.enable', value: 'false' }];
  await admin.createTopics({ topics: [{ topic: 'scratch', numPartitions: 1, configEntries: excluded }] });
  await producer.send({ topic: 'scratch', messages: [{ value: 'x' }] });
  await createTopic('receipts');
  await send('receipts', 100);
  await flotilla('backup', 'now');
  await send('receipts', 100);
  await flotilla('backup', 'now');
  const empty = await flotilla('restore', '--topic', 'scratch', '--as', 'scratch-copy');
  expect(empty).toMatchObject({ isInBackup: false, holes: [] });
  expect(await stored('scratch-copy')).toMatchObject([{ start: 0, end: 0 }]);

  const store = await FolderObjectStore.open(place);
  const folder = new BackupFolder(store, '', image().clusterId);
  const point = (await folder.readPoint((await folder.pointNumbers()).at(-1)!))!;
  const { topicId } = image().topics.get('receipts')!;
  const [first] = point.rows.find((row) => row.topicId === topicId && row.partition === 1)!.extents;
  truncateSync(join(place, folder.keyOf(first!.key)), first!.position + 10);
  const args = ['restore', '--topic', 'receipts', '--as', 'receipts-copy'];
  await expect(flotilla(...args)).rejects.toThrow(/bytes instead of.*--skip-damaged/);
  const { holes } = await flotillaJson<{ holes: Hole[] }>(cluster, ...args, '--skip-damaged');
  expect(holes).toContainEqual(expect.objectContaining({ topic: 'receipts', partition: 1, from: 0, to: first!.next }));
  const [whole, cut] = await stored('receipts-copy');
  expect([whole!.end, cut!.start, cut!.end]).toEqual([100, first!.next, 100]);
  await send('receipts-copy', 2);
  expect(cluster.failures).toEqual([]);
}, 60_000);
