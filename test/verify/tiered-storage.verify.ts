/** Reads a tiered topic from a real bucket, also across an outage. */
import { mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { BrokerProcess } from '../support/broker-process.ts';
import { type ClaimedPorts, claimPorts } from '../support/claim-ports.ts';
import { readAll } from '../support/clients/consume-throughput.ts';
import { fill } from '../support/clients/fill.ts';
import { createTopic, type TopicLeaders } from '../support/clients/raw-client.ts';
import { until } from '../support/until.ts';
import { startVersitygw, VERSITYGW_KEYS, type Versitygw } from './versitygw.ts';

const MEGABYTES = Number(process.env.TIER_MB ?? 300);
const TOPIC = 'events';
const BUCKET = 'records';

const directory = mkdtempSync(join(tmpdir(), 'flotilla-tier-'));
let server: Versitygw;
let claimed: ClaimedPorts;
let broker: BrokerProcess;
let leaders: TopicLeaders;

beforeAll(async () => {
  server = await startVersitygw();
  server.makeBucket(BUCKET);
  claimed = await claimPorts(3);
  const [kafka = 0, raft = 0, http = 0] = claimed.ports;
  broker = BrokerProcess.start(join(directory, 'broker.properties'), {
    'node.id': 1,
    listeners: `PLAINTEXT://127.0.0.1:${kafka}`,
    'raft.listener': `127.0.0.1:${raft}`,
    'http.listener': `127.0.0.1:${http}`,
    'controller.quorum.voters': `1@127.0.0.1:${raft}`,
    'log.dirs': join(directory, 'data'),
    'remote.storage.url': `s3://${BUCKET}`,
    's3.endpoint': server.endpoint,
    's3.access-key-id': VERSITYGW_KEYS.accessKeyId,
    's3.secret-access-key': VERSITYGW_KEYS.secretAccessKey,
    'remote.log.manager.task.interval.ms': 500,
    'log.retention.check.interval.ms': 500,
    // Backups also read from the bucket.
    'backup.interval.ms': 3_600_000,
  });
  await broker.serves();
  await until(async () => (await fetch(`http://127.0.0.1:${http}/readyz`)).status === 200);
  leaders = await createTopic(
    { host: '127.0.0.1', port: kafka },
    {
      name: TOPIC,
      partitions: 1,
      replicationFactor: 1,
      configs: {
        'remote.storage.enable': 'true',
        'local.retention.ms': '1',
        'segment.bytes': `${2 ** 24}`,
        'segment.ms': '2000',
      },
    },
  );
});
afterAll(async () => {
  server.process.kill('SIGCONT');
  broker.signal('SIGKILL');
  await broker.ended();
  await server.stop();
  claimed.release();
  rmSync(directory, { recursive: true, force: true });
});

function localBytes(): number {
  const topics = join(directory, 'data', 'topics');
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
