/** A cluster takes over from a lost one, which later returns with all its data. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Kafka, logLevel, Partitioners } from 'kafkajs';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { InspectedCluster } from '../support/inspected-cluster.ts';
import { readEachOnce } from '../support/read-each-once.ts';
import { flotillaJson, runFlotilla } from '../support/run-flotilla.ts';
import { until } from '../support/until.ts';

const place = mkdtempSync(join(tmpdir(), 'flotilla-backup-'));
const BACKUP = { 'remote.storage.url': `file://${place}`, 'backup.interval.ms': 1000 };
let old: InspectedCluster;
let heir: InspectedCluster;

const clientOf = ({ bootstrap: brokers }: InspectedCluster): Kafka =>
  new Kafka({ brokers, logLevel: logLevel.NOTHING, retry: { initialRetryTime: 50 } });

async function send(cluster: InspectedCluster, ...values: readonly string[]): Promise<void> {
  const producer = clientOf(cluster).producer({
    idempotent: true,
    createPartitioner: Partitioners.DefaultPartitioner,
  });
  await producer.connect();
  await producer
    .send({ topic: 'orders', messages: values.map((value) => ({ value })) })
    .finally(() => producer.disconnect());
}

async function valuesIn(cluster: InspectedCluster, count: number): Promise<string[]> {
  const consumer = clientOf(cluster).consumer({ groupId: 'audit' });
  const values: string[] = [];
  await consumer.connect();
  await consumer.subscribe({ topic: 'orders', fromBeginning: true });
  await readEachOnce(consumer, ({ message }) => values.push(`${message.value}`));
  await until(() => values.length >= count);
  await consumer.disconnect();
  return values;
}

beforeAll(async () => {
  old = await InspectedCluster.start(1, BACKUP);
  await send(old, 'one', 'two');
  await runFlotilla(old, 'backup', 'now');
  await old.stopBroker(1);
  heir = await InspectedCluster.start(1, { ...BACKUP, 'restore.expected': true });
});
afterAll(async () => {
  await Promise.all([old.close(), heir.close()]);
  rmSync(place, { recursive: true });
});

test('a cluster that expects a restore rejects new topics, and then takes over from the lost one', async () => {
  const admin = clientOf(heir).admin();
  await admin.connect();
  const { bootstrap } = heir;
  await expect(runFlotilla({ bootstrap }, 'topics', 'create', 'orders', '--replication-factor', '1')).rejects.toThrow(
    'is waiting for a restore (restore.expected)',
  );
  expect(await admin.listTopics()).toEqual([]);
  await admin.disconnect();
  const restored = await flotillaJson(heir, 'restore', '--from', `file://${place}`, '--take-over');
  expect(restored).toMatchObject({ isRestored: true });
  await send(heir, 'three');
  expect(await valuesIn(heir, 3)).toEqual(['one', 'two', 'three']);
  const { takenOver } = await flotillaJson(heir, 'backup', 'status');
  expect(takenOver).toMatchObject([{ clusterId: restored.clusterId }]);
});

test('the lost cluster returns: it serves consumers, and rejects producers until it is reopened', async () => {
  await old.startBroker(1);
  await old.untilReady(1);
  await expect(send(old, 'late')).rejects.toMatchObject({ type: 'POLICY_VIOLATION' });
  expect(await valuesIn(old, 2)).toEqual(['one', 'two']);
  const { output, code } = await runFlotilla(old, 'backup', 'status');
  expect(code).toBe(1);
  expect(output).toMatch(/Cluster \S+ took over from this one at .*: flotilla backup reopen/);
  expect(await old.total('backup_taken_over')).toBe(1);
  expect(old.lines.filter((line) => line.includes('took over'))).toHaveLength(1);

  await runFlotilla(old, 'backup', 'reopen');
  await send(old, 'late');
  expect(await valuesIn(old, 1)).toEqual(['late']);
  expect((await runFlotilla(old, 'backup', 'now')).output).toMatch(/Recovery point 20000000\d\d has everything/);
  expect([...old.failures, ...heir.failures]).toEqual([]);
});
