/** Copies of a large partition beside a producer: interrupted, for a decommission, and to and from the last release. */

import { execFileSync } from 'node:child_process';
import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import kafkajs from 'kafkajs';
import { expect, test } from 'vitest';
import { readAll } from '../../support/clients/consume-throughput.ts';
import { fill } from '../../support/clients/fill.ts';
import { createTopic, leadersOf } from '../../support/clients/raw-client.ts';
import { metricTotal } from '../../support/metric-total.ts';
import type { ProcessCluster } from '../../support/process-cluster.ts';
import { until } from '../../support/until.ts';
import { GIGABYTE, largeCluster, POLL_MS, programIn } from './large-cluster.ts';

const TOPIC = 'large';
const SENT = 'raft_catch_up_bytes_sent_total';

/** Fills a partition on brokers 1 to 3, and keeps writing. The result stops that, and checks the records. */
async function writeLarge(cluster: ProcessCluster, sizeBytes: number): Promise<() => Promise<void>> {
  const bootstrap = cluster.endpoints[0]!;
  await createTopic(bootstrap, { name: TOPIC, partitions: 1, replicationFactor: 3 });
  let records = (await fill({ ...(await leadersOf(bootstrap, TOPIC)), topic: TOPIC }, sizeBytes)).get(0)!;
  const kafka = new kafkajs.Kafka({ brokers: cluster.bootstrap, logLevel: kafkajs.logLevel.NOTHING });
  const producer = kafka.producer({ idempotent: true });
  await producer.connect();
  let isWriting = true;
  const write = async (): Promise<void> => {
    for (; isWriting; records++, await sleep(10)) await producer.send({ topic: TOPIC, messages: [{ value: 'x' }] });
  };
  const writing = write();
  return async () => {
    isWriting = false;
    await writing;
    await producer.disconnect();
    expect((await readAll(await leadersOf(bootstrap, TOPIC), TOPIC)).records).toBe(records);
  };
}

async function wipe(cluster: ProcessCluster, id: number): Promise<void> {
  await cluster.broker(id).end('SIGKILL');
  rmSync(cluster.dataDirectory(id), { recursive: true });
}

test('a copy to a new disk keeps its progress through ten interruptions, and a broker is decommissioned', async () => {
  const sizeBytes = 2 * GIGABYTE;
  const cluster = await largeCluster(3);
  await cluster.start();
  const finish = await writeLarge(cluster, sizeBytes);
  await cluster.cli('cluster', 'throttle', '50');
  await wipe(cluster, 3);
  const before = await metricTotal(cluster, SENT, [1, 2]);
  const sent = async (): Promise<number> => (await metricTotal(cluster, SENT, [1, 2])) - before;
  cluster.spawn(3);
  const freeze = async (id: number, ms: number): Promise<void> => {
    cluster.broker(id).signal('SIGSTOP');
    await sleep(ms);
    cluster.broker(id).signal('SIGCONT');
  };
  const freezeLeader = async (): Promise<void> => {
    const { port } = (await leadersOf(cluster.endpoints[0]!, TOPIC)).leaders.get(0)!;
    await freeze(cluster.ids.find((id) => cluster.kafkaPort(id) === port)!, 7_000);
  };
  const kill = (): Promise<unknown> =>
    cluster
      .broker(3)
      .end('SIGKILL')
      .then(() => cluster.spawn(3));
  const interruptions = [kill, () => freeze(3, 7_000), freezeLeader];
  for (let count = 0; count < 10; count++) {
    const dueBytes = (await sent()) + sizeBytes / 12;
    await until(async () => (await sent()) >= dueBytes, undefined, POLL_MS);
    await interruptions[count % interruptions.length]!();
  }
  await cluster.untilReady();
  console.log(`The interrupted copy has sent ${((await sent()) / sizeBytes).toFixed(2)}x its size`);
  expect((await sent()) / sizeBytes).toBeLessThanOrEqual(1.3);
  await cluster.cli('cluster', 'throttle', '500');
  await cluster.start([4]);
  await cluster.cli('drain', '2');
  await cluster.broker(2).end('SIGTERM');
  await cluster.cli('decommission', '2');
  await finish();
}, 900_000);

test.each([
  ['from', [1, 2]],
  ['to', [3]],
])('a partition is copied %s the last release, also after an interruption', async (_, releasedIds) => {
  const cluster = await largeCluster(3);
  const root = join(cluster.directory, 'released');
  mkdirSync(root, { recursive: true });
  const tarball = execFileSync('release-2412c208', { encoding: 'utf8' }).trim();
  execFileSync('npm', ['install', '--prefix', root, '--loglevel=error', tarball]);
  const released = programIn(join(root, 'node_modules/flotilla'));
  const spawn = (id: number): unknown => cluster.spawn(id, {}, releasedIds.includes(id) ? released : undefined);
  // The cluster must form at the release's feature level.
  for (const id of cluster.ids) cluster.spawn(id, {}, released);
  await cluster.untilReady();
  for (const id of cluster.ids) {
    await cluster.broker(id).end('SIGTERM');
    spawn(id);
    await cluster.untilReady();
  }
  const finish = await writeLarge(cluster, 0.3 * GIGABYTE);
  await cluster.cli('cluster', 'throttle', '50');
  await wipe(cluster, 3);
  spawn(3);
  await until(async () => (await metricTotal(cluster, SENT, [1, 2])) > 0.1 * GIGABYTE, undefined, POLL_MS);
  cluster.broker(3).signal('SIGSTOP');
  await sleep(7_000);
  cluster.broker(3).signal('SIGCONT');
  await cluster.untilReady();
  await cluster.cli('partitions', 'move', TOPIC, '0', '--to', '3,1,2');
  const isLeader = async () =>
    (await leadersOf(cluster.endpoints[0]!, TOPIC)).leaders.get(0)?.port === cluster.kafkaPort(3);
  await until(isLeader, undefined, POLL_MS);
  await finish();
});
