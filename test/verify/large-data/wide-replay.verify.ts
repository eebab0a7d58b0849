/** Consumers replay far more tiered partitions of one broker than its cache has chunks. */

import { expect, test } from 'vitest';
import { readAll } from '../../support/clients/consume-throughput.ts';
import { fill } from '../../support/clients/fill.ts';
import { createTopic, type TopicLeaders } from '../../support/clients/raw-client.ts';
import { metricTotal } from '../../support/metric-total.ts';
import type { ProcessCluster } from '../../support/process-cluster.ts';
import { until } from '../../support/until.ts';
import { GIGABYTE, largeCluster, POLL_MS } from './large-cluster.ts';

const SIZE_BYTES = 2 * GIGABYTE;
/** These only make the records leave the disk soon. */
const CONFIGS = { 'remote.storage.enable': 'true', 'local.retention.ms': '1', 'backup.enable': 'false' };
const SOON = { 'remote.log.manager.task.interval.ms': 500, 'log.retention.check.interval.ms': 500 };
/** What a broker chooses in a container of 1 GiB. */
const SMALL_BUDGETS = { 'remote.fetch.cache.bytes': 27 * 2 ** 20, 'fetch.max.buffered.bytes': 110 * 2 ** 20 };

interface TieredTopic extends TopicLeaders {
  readonly topic: string;
  readonly records: number;
}

async function tieredTopic(cluster: ProcessCluster, topic: string, partitions: number): Promise<TieredTopic> {
  const leaders = await createTopic(cluster.endpoints[0]!, { name: topic, partitions, replicationFactor: 1 });
  const counts = await fill({ ...leaders, topic }, SIZE_BYTES);
  const before = await metricTotal(cluster, 'remote_copy_bytes_total');
  const configs = Object.entries({ ...CONFIGS, 'segment.ms': '1000' }).map(([name, value]) => `${name}=${value}`);
  await cluster.cli('topics', 'alter', topic, ...configs);
  const isTiered = async (): Promise<boolean> =>
    (await metricTotal(cluster, 'remote_copy_bytes_total')) - before >= SIZE_BYTES &&
    (await metricTotal(cluster, 'remote_copy_held_bytes')) === 0;
  await until(isTiered, undefined, POLL_MS);
  return { ...leaders, topic, records: [...counts.values()].reduce((sum, count) => sum + count) };
}

/** Prints the rate, and checks the bytes that were downloaded. */
async function replay(cluster: ProcessCluster, { leaders, topic, records }: TieredTopic, consumers: number) {
  const before = await metricTotal(cluster, 'remote_fetch_bytes_total');
  const beganMs = performance.now();
  const shareOf = (consumer: number) => new Map([...leaders].filter(([at]) => at % consumers === consumer));
  const reads = await Promise.all(
    Array.from({ length: consumers }, (_, consumer) => readAll({ leaders: shareOf(consumer) }, topic)),
  );
  const bytes = reads.reduce((sum, read) => sum + read.bytes, 0);
  const rate = bytes / 1000 / (performance.now() - beganMs);
  const downloaded = ((await metricTotal(cluster, 'remote_fetch_bytes_total')) - before) / bytes;
  console.log(
    `${leaders.size} partitions, ${consumers} consumers: ${rate.toFixed(0)} MB/s, ${downloaded.toFixed(2)}x downloaded`,
  );
  expect(reads.reduce((sum, read) => sum + read.records, 0)).toBe(records);
  expect(downloaded).toBeGreaterThan(0.9);
  expect(downloaded).toBeLessThanOrEqual(1.3);
}

test('100 tiered partitions are replayed to their ends, also with the budgets of a small container', async () => {
  const cluster = await largeCluster(1, (directory) => ({
    'remote.storage.url': `file://${directory}/bucket`,
    ...SOON,
  }));
  await cluster.start();
  const narrow = await tieredTopic(cluster, 'narrow', 1);
  const wide = await tieredTopic(cluster, 'wide', 100);
  for (const budgets of [{}, SMALL_BUDGETS]) {
    await cluster.broker(1).end('SIGTERM');
    cluster.spawn(1, budgets);
    await cluster.untilReady();
    await replay(cluster, narrow, 1);
    for (const consumers of [1, 4]) await replay(cluster, wide, consumers);
  }
}, 900_000);
