/** One partition gets the aborted transactions of a year at one a minute, and is then tiered, backed up and restored. */

import { expect, onTestFinished, test } from 'vitest';
import { listOffsetsApi } from '../../../src/kafka-protocol/messages/list-offsets.ts';
import { readCommitted } from '../../support/clients/committed-records.ts';
import { createTopic, openConnection } from '../../support/clients/raw-client.ts';
import { Router } from '../../support/clients/router.ts';
import { TransactionalProducer } from '../../support/clients/transactional-producer.ts';
import { metricTotal } from '../../support/metric-total.ts';
import type { ProcessCluster } from '../../support/process-cluster.ts';
import { until } from '../../support/until.ts';
import { largeCluster, POLL_MS } from './large-cluster.ts';

const ABORTS = 365 * 24 * 60;
const PRODUCERS = 100;
const COMMIT_EVERY = 20;
const EARLIEST_LOCAL = -4;
const TOPIC = 'payments';

function routerTo({ endpoints }: ProcessCluster): Router {
  const router = new Router({ bootstrap: endpoints, requestTimeoutMs: 30_000, deliveryTimeoutMs: 120_000 });
  onTestFinished(() => router.close());
  return router;
}

test('a year of aborted transactions adds little to a backup round, and stays hidden', async () => {
  const cluster = await largeCluster(1, (directory) => ({
    'remote.storage.url': `file://${directory}/bucket`,
    'log.retention.check.interval.ms': 500,
    'transaction.state.log.replication.factor': 1,
  }));
  await cluster.start();
  await createTopic(cluster.endpoints[0]!, { name: TOPIC, partitions: 1, replicationFactor: 1 });
  const producers = Array.from(
    { length: PRODUCERS },
    (_, at) =>
      new TransactionalProducer(routerTo(cluster), { transactionalId: `${at}`, timeoutMs: 60_000, protocol: 2 }),
  );
  const committed: number[] = [];
  const transact = async (producer: TransactionalProducer, decision: 'commit' | 'abort') => {
    const offset = await producer.send(TOPIC, 0, [{ timestamp: Date.now(), value: Buffer.from(decision) }]);
    await producer.end(decision);
    if (decision === 'commit') committed.push(offset);
  };
  /** The median, because a round now and then merges earlier objects. Each has only one small transaction. */
  const roundBytes = async () => {
    const sizes: number[] = [];
    for (let count = 0; count < 7; count++) {
      const before = await metricTotal(cluster, 'backup_store_bytes_total');
      await transact(producers[0]!, 'commit');
      await cluster.cli('backup', 'now');
      sizes.push((await metricTotal(cluster, 'backup_store_bytes_total')) - before);
    }
    return sizes.sort((a, b) => a - b)[3]!;
  };
  const expectCommitted = async (topic: string, place: string) => {
    const beganMs = performance.now();
    const { records } = await readCommitted(routerTo(cluster), { topic, partition: 0 });
    console.log(`Read from ${place} in ${((performance.now() - beganMs) / 1000).toFixed(1)} s`);
    expect(records.map(([offset]) => offset)).toEqual(committed.sort((a, b) => a - b));
  };

  await Promise.all(producers.map((producer) => producer.init().then(() => transact(producer, 'commit'))));
  const youngBytes = await roundBytes();
  await Promise.all(
    producers.map(async (producer) => {
      for (let count = 0; count < ABORTS / PRODUCERS; count++) {
        await transact(producer, 'abort');
        if (count % COMMIT_EVERY === 0) await transact(producer, 'commit');
      }
    }),
  );
  const oldBytes = await roundBytes();
  console.log(`A backup round moves ${youngBytes} bytes without aborts, and ${oldBytes} after ${ABORTS}`);
  expect.soft(oldBytes).toBeLessThanOrEqual(1.5 * youngBytes);

  await cluster.broker(1).end('SIGKILL');
  await cluster.start();
  await expectCommitted(TOPIC, 'the disk');
  await cluster.cli('restore', '--topic', TOPIC, '--as', 'restored', '--replication-factor', '1');
  await expectCommitted('restored', 'a restored topic');

  await cluster.cli('topics', 'alter', TOPIC, 'remote.storage.enable=true', 'local.retention.ms=1', 'segment.ms=1000');
  const total = (name: string) => metricTotal(cluster, `remote_${name}`);
  const admin = await openConnection(cluster.endpoints[0]!);
  const topics = [{ name: TOPIC, partitions: [{ partitionIndex: 0, timestamp: EARLIEST_LOCAL }] }];
  const isTiered = async () =>
    (await admin.request(listOffsetsApi, 8, { replicaId: -1, topics })).topics[0]!.partitions[0]!.offset > ABORTS;
  await until(isTiered, undefined, POLL_MS);
  const tieredBytes = await total('copy_bytes_total');
  admin.close();
  await cluster.broker(1).end('SIGTERM');
  await cluster.start();
  await expectCommitted(TOPIC, 'the bucket');
  const downloaded = (await total('fetch_bytes_total')) / tieredBytes;
  console.log(`${downloaded.toFixed(2)}x downloaded`);
  expect(downloaded).toBeGreaterThan(0.9);
  expect(downloaded).toBeLessThanOrEqual(1.3);
}, 1_800_000);
