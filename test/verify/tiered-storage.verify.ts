/** Reads a tiered topic from a real bucket, also across an outage. */
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { FROM_SOURCES, withFewThreads } from '../support/broker-process.ts';
import { readAll } from '../support/clients/consume-throughput.ts';
import { fill } from '../support/clients/fill.ts';
import { createTopic, type TopicLeaders } from '../support/clients/raw-client.ts';
import type { ProcessCluster } from '../support/process-cluster.ts';
import { until } from '../support/until.ts';
import { tieredBroker } from './tiered-broker.ts';
import { startVersitygw, type Versitygw } from './versitygw.ts';

const MEGABYTES = Number(process.env.TIER_MB ?? 300);
const TOPIC = 'events';
const BUCKET = 'records';

let server: Versitygw;
let cluster: ProcessCluster;
let leaders: TopicLeaders;

beforeAll(async () => {
  server = await startVersitygw();
  server.makeBucket(BUCKET);
  // Backups also read from the bucket.
  const noBackups = { 'backup.interval.ms': 3_600_000 };
  cluster = await tieredBroker(withFewThreads(FROM_SOURCES), server.endpoint, BUCKET, noBackups);
  await cluster.start();
  leaders = await createTopic(cluster.endpoints[0]!, {
    name: TOPIC,
    partitions: 1,
    replicationFactor: 1,
    configs: {
      'remote.storage.enable': 'true',
      'local.retention.ms': '1',
      'segment.bytes': `${2 ** 24}`,
      'segment.ms': '2000',
    },
  });
});
afterAll(async () => {
  server.process.kill('SIGCONT');
  await cluster.close();
  await server.stop();
});

function localBytes(): number {
  const topics = join(cluster.dataDirectory(1), 'topics');
  const folder = readdirSync(topics).find((name) => name.startsWith(`${TOPIC}-0`));
  if (folder === undefined) return 0;
  return readdirSync(join(topics, folder)).reduce((sum, name) => sum + statSync(join(topics, folder, name)).size, 0);
}

test('every record is read from the bucket', async () => {
  const filled = await fill({ ...leaders, topic: TOPIC }, MEGABYTES * 1e6);
  await until(() => localBytes() < 2 ** 24);
  expect((await readAll(leaders, TOPIC)).records).toBe(filled.get(0));
});

test('a hanging bucket does not affect producers, and consumers resume afterwards', async () => {
  const before = await readAll(leaders, TOPIC);
  server.process.kill('SIGSTOP');
  const filled = await fill({ ...leaders, topic: TOPIC }, 50e6);
  const reading = readAll(leaders, TOPIC);
  await new Promise((resolve) => setTimeout(resolve, 5_000));
  server.process.kill('SIGCONT');
  expect((await reading).records).toBe(before.records + filled.get(0)!);
  await until(() => localBytes() < 2 ** 24);
  expect((await readAll(leaders, TOPIC)).records).toBe(before.records + filled.get(0)!);
});
