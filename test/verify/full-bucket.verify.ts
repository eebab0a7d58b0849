/** Tiered storage with a temporarily full bucket. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { BrokerProcess } from '../support/broker-process.ts';
import { type ClaimedPorts, claimPorts } from '../support/claim-ports.ts';
import { readAll } from '../support/clients/consume-throughput.ts';
import { fill } from '../support/clients/fill.ts';
import { createTopic } from '../support/clients/raw-client.ts';
import { until } from '../support/until.ts';
import { BreakableBucket, BUCKET } from './breakable-bucket.ts';
import { VERSITYGW_KEYS } from './versitygw.ts';

const TOPIC = 'events';
const FILLED_BYTES = 30e6;

const directory = mkdtempSync(join(tmpdir(), 'flotilla-full-'));
let claimed: ClaimedPorts;
let bucket: BreakableBucket;
let broker: BrokerProcess;

beforeAll(async () => {
  claimed = await claimPorts(4);
  const [kafka = 0, raft = 0, http = 0, s3 = 0] = claimed.ports;
  bucket = await BreakableBucket.start(s3);
  broker = BrokerProcess.start(join(directory, 'broker.properties'), {
    'node.id': 1,
    listeners: `PLAINTEXT://127.0.0.1:${kafka}`,
    'raft.listener': `127.0.0.1:${raft}`,
    'http.listener': `127.0.0.1:${http}`,
    'controller.quorum.voters': `1@127.0.0.1:${raft}`,
    'log.dirs': join(directory, 'data'),
    'remote.storage.url': `s3://${BUCKET}`,
    's3.endpoint': bucket.endpoint,
    's3.access-key-id': VERSITYGW_KEYS.accessKeyId,
    's3.secret-access-key': VERSITYGW_KEYS.secretAccessKey,
    'remote.log.manager.task.interval.ms': 500,
    'log.retention.check.interval.ms': 500,
  });
  await broker.serves();
  await until(async () => (await fetch(`http://127.0.0.1:${http}/readyz`)).status === 200);
});
afterAll(async () => {
  broker.signal('SIGKILL');
  await broker.ended();
  await bucket.close();
  claimed.release();
  rmSync(directory, { recursive: true, force: true });
});

/** Returns 0 if the metric is absent. */
async function metric(name: string): Promise<number> {
  const text = await (await fetch(`http://127.0.0.1:${claimed.ports[2]}/metrics`)).text();
  const values = text.split('\n').filter((line) => line.startsWith(`flotilla_${name}`));
  return values.reduce((sum, line) => sum + Number(line.slice(line.lastIndexOf(' '))), 0);
}

test('a full bucket is reported, and uploads resume when space is freed', async () => {
  const leaders = await createTopic(
    { host: '127.0.0.1', port: claimed.ports[0]! },
    {
      name: TOPIC,
      partitions: 1,
      replicationFactor: 1,
      configs: { 'remote.storage.enable': 'true', 'local.retention.ms': '1', 'segment.bytes': `${2 ** 22}` },
    },
  );
  const write = async (): Promise<number> => (await fill({ ...leaders, topic: TOPIC }, FILLED_BYTES)).get(0)!;
  const isCopied = async (): Promise<boolean> => (await metric('remote_copy_lag_bytes')) === 0;
  let written = await write();
  await until(isCopied);
  bucket.fill();
  written += await write();
  await until(async () => (await metric('remote_storage_full')) === 1);
  expect(broker.output).toContain('The object store is full or over its quota. Enlarge it');
  expect((await readAll(leaders, TOPIC)).records).toBe(written);

  bucket.makeSpace();
  await until(async () => (await metric('remote_storage_full')) === 0 && (await isCopied()));
  await until(async () => (await metric('remote_copy_held_bytes')) === 0);
  expect(broker.output).toContain('Uploads of tiered records have resumed');
  expect((await readAll(leaders, TOPIC)).records).toBe(written);
});
