/** Tiered storage with a temporarily full bucket. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { FROM_SOURCES, withFewThreads } from '../support/broker-process.ts';
import { type ClaimedPorts, claimPorts } from '../support/claim-ports.ts';
import { readAll } from '../support/clients/consume-throughput.ts';
import { fill } from '../support/clients/fill.ts';
import { createTopic } from '../support/clients/raw-client.ts';
import type { ProcessCluster } from '../support/process-cluster.ts';
import { until } from '../support/until.ts';
import { BreakableBucket, BUCKET } from './breakable-bucket.ts';
import { tieredBroker } from './tiered-broker.ts';

const TOPIC = 'events';
const FILLED_BYTES = 30e6;

let claimed: ClaimedPorts;
let bucket: BreakableBucket;
let cluster: ProcessCluster;

beforeAll(async () => {
  claimed = await claimPorts(1);
  bucket = await BreakableBucket.start(claimed.ports[0]!);
  cluster = await tieredBroker(withFewThreads(FROM_SOURCES), bucket.endpoint, BUCKET);
  await cluster.start();
});
afterAll(async () => {
  await cluster.close();
  await bucket.close();
  claimed.release();
});

/** Returns 0 if the metric is absent. */
async function metric(name: string): Promise<number> {
  const text = await cluster.metrics(1);
  const values = text.split('\n').filter((line) => line.startsWith(`flotilla_${name}`));
  return values.reduce((sum, line) => sum + Number(line.slice(line.lastIndexOf(' '))), 0);
}

test('a full bucket is reported, and uploads resume when space is freed', async () => {
  const leaders = await createTopic(cluster.endpoints[0]!, {
    name: TOPIC,
    partitions: 1,
    replicationFactor: 1,
    configs: { 'remote.storage.enable': 'true', 'local.retention.ms': '1', 'segment.bytes': `${2 ** 22}` },
  });
  const write = async (): Promise<number> => (await fill({ ...leaders, topic: TOPIC }, FILLED_BYTES)).get(0)!;
  const isCopied = async (): Promise<boolean> => (await metric('remote_copy_lag_bytes')) === 0;
  let written = await write();
  await until(isCopied);
  bucket.fill();
  written += await write();
  await until(async () => (await metric('remote_storage_full')) === 1);
  expect(cluster.output).toContain('The object store is full or over its quota. Enlarge it');
  expect((await readAll(leaders, TOPIC)).records).toBe(written);

  bucket.makeSpace();
  await until(async () => (await metric('remote_storage_full')) === 0 && (await isCopied()));
  await until(async () => (await metric('remote_copy_held_bytes')) === 0);
  expect(cluster.output).toContain('Uploads of tiered records have resumed');
  expect((await readAll(leaders, TOPIC)).records).toBe(written);
});
