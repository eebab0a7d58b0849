/** The Cluster page while brokers fail, return and catch up. */

import type { Page } from 'playwright-core';
import { expect, it } from 'vitest';
import { Producer } from '../../../src/client/producer.ts';
import { createTopic } from '../../../src/client/topics.ts';
import { alterPartitionReassignmentsApi } from '../../../src/kafka-protocol/messages/alter-partition-reassignments.ts';
import { lookOver } from './look-over.ts';
import { Stage, sees } from './stage.ts';

// With a small WAL, a new replica needs a snapshot transfer, which can be throttled.
const stage = new Stage(`wal.segment.bytes=${2 ** 22}`, `wal.max.bytes=${2 ** 25}`);

/** Disables animation, because a new log line fades in with the colours of the theme in which it appeared. */
async function lookWhenStill(page: Page, name: string): Promise<void> {
  await page.emulateMedia({ reducedMotion: 'reduce' });
  await lookOver(page, name);
}

it('reports the failure and return of the broker whose events it is showing', async () => {
  for (const [name, partitions] of [
    ['orders.placed', 24],
    ['payments.settled', 12],
    ['sensor.readings', 36],
  ] as const) {
    await createTopic(stage.client, name, { partitions });
  }
  const page = await stage.open('/');
  await sees(page, 'Cluster');
  await page.keyboard.type('gc');
  await sees(page, /All 72 partitions have a leader[\s\S]*As broker/);
  const broker = /As broker (\d)/.exec(await page.locator('main').innerText())![1]!;
  await stage.cluster('kill', broker);
  await sees(page, 'All 72 partitions have a leader, one broker offline');
  await sees(page, /takes? over \d+ partitions/);
  await page.getByRole('slider').press('ArrowRight');
  await page.keyboard.press('ArrowRight');
  await sees(page, new RegExp(`orders.placed, partition 1: .*${broker} is offline`));
  await lookWhenStill(page, 'cluster-gone');
  await stage.cluster('restart', broker);
  await sees(page, `Broker ${broker} is back after`);
  await sees(page, `Broker ${broker} has caught up in`);
  await expect.poll(() => page.locator('.raft :is(.d, .c)').count(), { timeout: 45_000 }).toBe(0);
});

it('shows the progress of a snapshot transfer', async () => {
  await createTopic(stage.client, 'audit.log', { partitions: 1, replicationFactor: 1 });
  const producer = await Producer.open(stage.client, 'audit.log');
  for (let i = 0; i < 300; i++) await producer.send([{ value: Buffer.alloc(200_000), timestamp: Date.now() }]);
  const leader = `${(await stage.client.metadata(['audit.log'])).topics[0]!.partitions[0]!.leaderId}`;
  await stage.flotilla('configs', 'set', '--broker', leader, 'leader.replication.throttled.rate=500000');
  const topics = [{ name: 'audit.log', partitions: [{ partitionIndex: 0, replicas: [1, 2, 3] }] }];
  await stage.client.askController({ api: alterPartitionReassignmentsApi, body: { timeoutMs: 30_000, topics } });
  const page = await stage.open('/cluster');
  await sees(page, /2 replicas catching up[\s\S]*[kM]B sent/);
  await lookWhenStill(page, 'cluster-catching-up');
  await stage.flotilla('configs', 'reset', '--broker', leader, 'leader.replication.throttled.rate');
  await sees(page, 'No replica is catching up');
});

it('stays live while a majority is frozen', async () => {
  const page = await stage.open('/cluster');
  await sees(page, 'have a leader');
  await stage.cluster('pause', '1', '2');
  try {
    await sees(page, /partitions have no leader, two brokers offline\s+there is no controller/);
    await lookWhenStill(page, 'cluster-no-quorum');
  } finally {
    await stage.cluster('resume', '1', '2');
  }
  await sees(page, /have a leader\n/);
});
