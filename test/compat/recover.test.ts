/** `flotilla recover` on real brokers, with everything that remembers offsets of the lost records. */
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import kafkajs, { type Producer } from 'kafkajs';
import { expect, onTestFinished, test } from 'vitest';
import { FolderCatalog } from '../../src/iceberg/folder-catalog.ts';
import { FolderObjectStore } from '../../src/node/disk/folder-object-store.ts';
import { nodeRandom } from '../../src/node/node-random.ts';
import { nodeClock } from '../../src/node/node-time.ts';
import type { RaftGroup } from '../../src/raft/raft-group.ts';
import { InspectedCluster } from '../support/inspected-cluster.ts';
import { ownFiles } from '../support/own-files.ts';
import { flotillaJson, runFlotilla } from '../support/run-flotilla.ts';
import { until } from '../support/until.ts';

const { Kafka, logLevel, Partitioners } = kafkajs;
const topic = 'orders';

async function startCluster(properties: Record<string, string | number>) {
  const cluster = await InspectedCluster.start(3, { 'transaction.state.log.num.partitions': 1, ...properties });
  onTestFinished(() => cluster.close());
  return cluster;
}

function folder() {
  const path = mkdtempSync(join(tmpdir(), 'flotilla-recover-'));
  onTestFinished(() => rmSync(path, { recursive: true }));
  return path;
}

const kafkaOf = ({ bootstrap }: InspectedCluster) =>
  new Kafka({ brokers: bootstrap, logLevel: logLevel.NOTHING, retry: { initialRetryTime: 50, retries: 10 } });

async function producerOf(cluster: InspectedCluster, options = {}) {
  const producer = kafkaOf(cluster).producer({ createPartitioner: Partitioners.DefaultPartitioner, ...options });
  await producer.connect();
  onTestFinished(() => producer.disconnect());
  return producer;
}

const send = (producer: Pick<Producer, 'send'>, ...values: string[]) =>
  producer.send({ topic, messages: values.map((value) => ({ value })) });
const read = async (cluster: InspectedCluster, name = topic) =>
  (await runFlotilla(cluster, 'consume', name)).output.split('\n').slice(0, -1);

/** Broker 1 has applied everything that the others have. */
function untilReplicated(cluster: InspectedCluster) {
  const has = ({ groupId, lastIndex }: RaftGroup) => (cluster.driver(1).get(groupId)?.appliedIndex ?? 0) >= lastIndex;
  return until(() => cluster.ids.every((id) => [...cluster.driver(id).all()].every(has)));
}

async function loseDisk(cluster: InspectedCluster, id: number) {
  await cluster.stopBroker(id);
  rmSync(cluster.dataDirectory(id), { recursive: true });
}

async function rowsOf(warehouse: string, name: string) {
  const store = await FolderObjectStore.open(warehouse);
  const catalog = new FolderCatalog({ store, warehouse: '', environment: { clock: nodeClock, random: nodeRandom } });
  const rows = [];
  for await (const { content } of ownFiles(catalog, { namespace: ['kafka'], name })) {
    for (const { value } of content.rows()) rows.push(Buffer.from(value as Uint8Array).toString());
  }
  return rows.sort();
}

test('recovers from one of three brokers that lacks the last records, and table, backup and groups follow', async () => {
  const warehouse = folder();
  const cluster = await startCluster({ 'iceberg.warehouse': warehouse, 'remote.storage.url': `file://${folder()}` });
  await runFlotilla(cluster, 'topics', 'create', topic);
  await runFlotilla(cluster, 'topics', 'alter', topic, 'iceberg.enable=true', 'iceberg.commit.interval.ms=100');
  const before = await producerOf(cluster);
  await send(before, 'kept-1', 'kept-2');
  const admin = kafkaOf(cluster).admin();
  await admin.connect();
  // The group's committed offset can be past the end of the surviving replica.
  await admin.setOffsets({ groupId: 'billing', topic, partitions: [{ partition: 0, offset: '4' }] });
  await admin.disconnect();
  const transactional = await producerOf(cluster, { transactionalId: 'billing' });
  await (await transactional.transaction()).abort();
  await runFlotilla(cluster, 'backup', 'now');
  await untilReplicated(cluster);
  await cluster.stopBroker(1);
  await send(before, 'lost-1', 'lost-2');
  await until(async () => (await rowsOf(warehouse, topic)).length === 4);
  await runFlotilla(cluster, 'backup', 'now');
  await Promise.all([loseDisk(cluster, 2), loseDisk(cluster, 3)]);
  await cluster.startBroker(1);

  const blocked = await runFlotilla(cluster, 'recover', '--execute');
  expect(blocked).toMatchObject({ code: 1, output: expect.stringContaining('flotilla recover --lost 2,3') });
  expect(blocked.output).not.toContain('--execute');
  await expect(runFlotilla(cluster, 'recover', '--lost', '1')).rejects.toThrow('Broker 1 is running');
  const dryRun = await runFlotilla(cluster, 'recover', '--lost', '2', '--lost', '3');
  expect(dryRun.output).toMatch(/orders-0 +continues from broker 1 +offsets from 2, written after 2\d{3}-/);
  expect(dryRun.output).toContain('flotilla topics confirm-retention --all');
  expect(dryRun.output).toContain('New records reuse the offsets that may be lost');
  expect(await flotillaJson(cluster, 'recover', '--lost', '2,3', '--execute')).toMatchObject({
    isDone: true,
    metadata: { action: 'continue', broker: 1 },
    groups: [{ group: 'billing', partitions: [{ topic, partition: 0, offset: 2 }], isRewound: true }],
  });

  await send(await producerOf(cluster), 'new-1', 'new-2', 'new-3');
  const expected = ['kept-1', 'kept-2', 'new-1', 'new-2', 'new-3'];
  expect(await read(cluster)).toEqual(expected);
  // A consumer without a group had reached offset 4, and moves back as the plan advises.
  expect((await runFlotilla(cluster, 'consume', topic, '--from', '2')).output).toBe('new-1\nnew-2\nnew-3\n');
  await expect(send(await transactional.transaction(), 'zombie')).rejects.toThrow(/fenced|epoch/i);
  await until(async () => (await rowsOf(warehouse, topic)).includes('new-3'));
  expect(await rowsOf(warehouse, topic)).toEqual(expected);
  expect(await rowsOf(warehouse, `${topic}__superseded`)).toEqual(['lost-1', 'lost-2']);

  await Promise.all([2, 3].map((id) => cluster.startBroker(id)));
  await Promise.all(cluster.ids.map((id) => cluster.untilReady(id)));
  await runFlotilla(cluster, 'backup', 'now');
  await runFlotilla(cluster, 'restore', '--topic', topic, '--as', 'copy');
  expect(await read(cluster, 'copy')).toEqual(expected);
  expect((await runFlotilla(cluster, 'recover')).output).toContain('Nothing to recover');
}, 120_000);

test('a coordinator whose only disk is lost: brokers stay ready, and its open transaction ends', async () => {
  const cluster = await startCluster({ 'transaction.state.log.replication.factor': 1 });
  await runFlotilla(cluster, 'topics', 'create', topic);
  const transactional = await producerOf(cluster, { transactionalId: 'billing' });
  await send(await transactional.transaction(), 'open');
  await send(await producerOf(cluster), 'later');
  const { coordinator } = await flotillaJson<{ coordinator: number }>(cluster, 'transactions', 'describe', 'billing');
  await loseDisk(cluster, coordinator);
  await cluster.startBroker(coordinator);
  await Promise.all(cluster.ids.map((id) => cluster.untilReady(id)));

  expect((await runFlotilla(cluster, 'doctor')).output).toMatch(
    /for good: __transaction_state-0[\s\S]*flotilla recover/,
  );
  await expect(runFlotilla(cluster, 'transactions', 'abort', 'billing')).rejects.toThrow('may be offline');
  expect(await read(cluster)).toEqual([]);
  expect((await runFlotilla(cluster, 'recover')).output).toMatch(/__transaction_state-0 +starts empty +everything/);
  expect(await flotillaJson(cluster, 'recover', '--execute')).toMatchObject({ isDone: true, endedTransactions: 1 });
  expect(await read(cluster)).toEqual(['later']);
}, 60_000);

test('a topic whose only disk is lost holds up neither the backup nor a restart', async () => {
  const cluster = await startCluster({ 'remote.storage.url': `file://${folder()}` });
  await runFlotilla(cluster, 'topics', 'create', topic, '--replication-factor', '1');
  await send(await producerOf(cluster), 'saved');
  await runFlotilla(cluster, 'backup', 'now');
  const { groupId } = [...cluster.ids.flatMap((id) => [...cluster.driver(id).all()])].find((each) => each.groupId > 0)!;
  const holder = cluster.ids.find((id) => cluster.driver(id).get(groupId) !== undefined)!;
  await loseDisk(cluster, holder);
  await cluster.startBroker(holder);
  await Promise.all(cluster.ids.map((id) => cluster.untilReady(id)));
  expect(await flotillaJson(cluster, 'backup', 'now')).toMatchObject({
    point: { isEven: true },
    behind: [],
    lost: [{ topic, partition: 0 }],
  });
  await runFlotilla(cluster, 'restore', '--topic', topic, '--as', 'copy');
  expect(await read(cluster, 'copy')).toEqual(['saved']);
}, 60_000);

test('a broker that rejects clients because its ACLs are stale recovers the metadata through a property', async () => {
  const cluster = await startCluster({
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:ANONYMOUS',
  });
  await runFlotilla(cluster, 'topics', 'create', topic);
  await send(await producerOf(cluster), 'kept');
  await untilReplicated(cluster);
  const lost = [2, 3].map(
    (id) =>
      /directory\.id ?= ?(\S+)/.exec(readFileSync(join(cluster.dataDirectory(id), 'meta.properties'), 'utf8'))![1],
  );
  await cluster.stopBroker(1);
  await Promise.all([loseDisk(cluster, 2), loseDisk(cluster, 3)]);
  await cluster.startBroker(1, { 'recovery.lost.directory.ids': lost.join() });
  expect(await flotillaJson(cluster, 'recover', '--execute')).toMatchObject({ isDone: true, metadata: null });
  expect(await read(cluster)).toEqual(['kept']);
}, 60_000);

test('a broker restored from a disk snapshot of its last run is rejected, and rejoins once it is empty', async () => {
  const cluster = await startCluster({});
  await runFlotilla(cluster, 'topics', 'create', topic);
  const producer = await producerOf(cluster);
  await send(producer, 'before');
  await untilReplicated(cluster);
  const snapshot = folder();
  cpSync(cluster.dataDirectory(1), snapshot, { recursive: true });
  await send(producer, 'after');
  await untilReplicated(cluster);
  const { metrics } = cluster.driver(1);
  const { heartbeatsSent } = metrics;
  await until(() => metrics.heartbeatsSent > heartbeatsSent + 2);
  await loseDisk(cluster, 1);
  cpSync(snapshot, cluster.dataDirectory(1), { recursive: true });

  await cluster.startBroker(1);
  await until(() => cluster.failures.length > 0);
  expect(String(cluster.failures[0])).toMatch(/restored from a snapshot/);
  expect(cluster.failures[0]).toMatchObject({ lastResort: 'replace' });
  await loseDisk(cluster, 1);
  await cluster.startBroker(1);
  await cluster.untilReady(1);
  expect(await read(cluster)).toEqual(['before', 'after']);
});

test('copies the committed records of bare partition files once, and never after other records', async () => {
  const cluster = await startCluster({});
  await runFlotilla(cluster, 'topics', 'create', topic);
  const [plain, transactional] = [await producerOf(cluster), await producerOf(cluster, { transactionalId: 'billing' })];
  await send(plain, 'first');
  await untilReplicated(cluster);
  const [short, long] = [folder(), folder()];
  const copyFiles = async (to: string, names = ['topics']) => {
    await cluster.stopBroker(1);
    for (const name of names) cpSync(join(cluster.dataDirectory(1), name), join(to, name), { recursive: true });
    await cluster.startBroker(1);
  };
  await copyFiles(short);
  for (const end of ['abort', 'commit', undefined] as const) {
    const transaction = await transactional.transaction();
    await send(transaction, end ?? 'open');
    if (end !== undefined) await transaction[end]();
  }
  await untilReplicated(cluster);
  await copyFiles(long);

  const copy = (...words: string[]) => runFlotilla(cluster, 'recover', '--from-files', ...words);
  expect((await copy(short, long)).output).toMatch(
    /orders-0 +offsets 0 to 5 +offsets from 6, and open transactions from offset 5/,
  );
  expect((await copy(short, '--prefix', 'old-', '--execute')).output).toContain('1 record');
  expect((await copy(long, short, '--prefix', 'old-', '--execute')).output).toContain('1 record');
  expect((await copy(short, '--prefix', 'old-', '--execute')).output).toContain('0 records');
  expect(await read(cluster, 'old-orders')).toEqual(['first', 'commit']);
  await plain.send({ topic: 'used-orders', messages: [{ value: 'other' }] });
  expect(await copy(long, '--prefix', 'used-', '--execute')).toMatchObject({ code: 1 });
  expect(await read(cluster, 'used-orders')).toEqual(['other']);

  await runFlotilla(cluster, 'topics', 'trim', topic, '--before-offset', '1');
  await untilReplicated(cluster);
  const trimmed = folder();
  await copyFiles(trimmed, ['topics', 'deletions']);
  expect((await copy(long)).output).toContain('may reappear');
  expect((await copy(trimmed, '--topic', topic, '--include-deleted')).output).toContain('offsets 0 to');
  await copy(trimmed, '--topic', topic, '--prefix', 'trimmed-', '--execute');
  expect(await read(cluster, 'trimmed-orders')).toEqual(['commit']);
  mkdirSync(`${long}/topics/${'a'.repeat(200)}-0.99`);
  await expect(copy(long)).rejects.toThrow("only the start of its topic's name");
}, 60_000);

test('delayed jobs from bare partition files go on waiting', async () => {
  const cluster = await startCluster({});
  const flotilla = async (words: string) => (await runFlotilla(cluster, ...words.split(' '))).output;
  for (const name of [topic, 'mixed', 'plain-orders']) await flotilla(`topics create ${name}`);
  const producer = await producerOf(cluster);
  const jobAt = (time: unknown) => ({ value: 'job', headers: { 'flotilla-run-at': `${time}` } });
  const later = jobAt(Date.now() + 100 * 86_400_000);
  await producer.send({ topic, messages: [later, jobAt(Date.now())] });
  await producer.send({ topic: 'mixed', messages: [jobAt('soon'), later] });
  await untilReplicated(cluster);
  await cluster.stopBroker(1);
  const files = folder();
  cpSync(join(cluster.dataDirectory(1), 'topics'), join(files, 'topics'), { recursive: true });
  await cluster.startBroker(1);

  const copy = (prefix: string) =>
    runFlotilla(cluster, 'recover', '--from-files', files, '--prefix', prefix, '--execute');
  await expect(copy('plain-')).rejects.toThrow('topics alter plain-orders delayed.delivery.max.ms=');
  const { output } = await copy('old-');
  expect(output).toContain('orders has 1 delayed job that is not due');
  for (const name of ['old-orders', 'old-mixed']) {
    expect(await flotilla(`configs describe --topic ${name}`)).toMatch(/delayed.delivery.max.ms.*(120d|10368000000)/);
    expect(await read(cluster, name)).toHaveLength(2);
  }
}, 60_000);
