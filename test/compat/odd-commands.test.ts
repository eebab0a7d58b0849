/** Admin commands with names and options that `flotilla` never sends must get a response, and not crash the broker. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { backupApi, placementApi, recoveryApi, restoreApi } from '../../src/kafka-protocol/command-api.ts';
import { openConnection } from '../support/clients/raw-client.ts';
import { InspectedCluster } from '../support/inspected-cluster.ts';
import { runFlotilla } from '../support/run-flotilla.ts';

const FIELDS = [
  'broker',
  'point',
  'as',
  'topicId',
  'asOfMs',
  'replicationFactor',
  'clusterId',
  'insteadOf',
  'brokers',
  'directoryIds',
];
const VALUES: unknown[] = [null, -1, 0, 1.5, '../x', {}, { toString: 0 }, [null], [1.5]];
const OPTIONS = [
  ...['', '{', 'null', '7', '[]', '{}'],
  ...FIELDS.flatMap((field) =>
    VALUES.map((value) => JSON.stringify({ topic: 'orders', as: `copy-${field}`, [field]: value })),
  ),
];

const folder = mkdtempSync(join(tmpdir(), 'flotilla-commands-'));
let cluster: InspectedCluster;

beforeAll(async () => {
  cluster = await InspectedCluster.start(1, { 'remote.storage.url': `file://${folder}` });
  await runFlotilla(cluster, 'topics', 'create', 'orders');
  await runFlotilla(cluster, 'backup', 'now');
});
afterAll(async () => {
  await cluster.close();
  rmSync(folder, { recursive: true });
});

test.each([
  { api: placementApi, commands: ['undrain'] },
  { api: backupApi, commands: ['verify', 'deletedTopics'] },
  { api: recoveryApi, commands: ['plan', 'step', 'endTransactions', 'confirmRetention'] },
  { api: restoreApi, commands: ['start', 'takeOver', 'startTopic', 'topicStatus', 'topicGroups'] },
])('$api.name', async ({ api, commands }) => {
  const connection = await openConnection({ host: '127.0.0.1', port: cluster.kafkaPort(1) });
  for (const command of ['constructor', '__proto__', ...commands]) {
    for (const options of OPTIONS) {
      const asked = connection.request(api, 0, { command, options: Buffer.from(options) }, 10_000);
      const errorCode = await asked.then((answer) => answer.errorCode, String);
      expect([errorCode, cluster.failures], `${command} ${options}`).toEqual([expect.any(Number), []]);
    }
  }
  connection.close();
});
