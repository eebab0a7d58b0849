import { EventEmitter, once } from 'node:events';
import { expect, onTestFinished, test } from 'vitest';
import { ShareAdmin, ShareMember } from '../../../test/support/clients/share-member.ts';
import { startMailer } from '../../../test/support/queue-workers.ts';
import { clusterForTest } from '../../../test/support/testing-package.ts';
import { createTopic } from '../../client/topics.ts';

const PATIENTLY = { timeout: '60s' } as const;

test('skipped time shortens the backoffs that began before it, also under a new leader', async () => {
  const cluster = await clusterForTest({ topics: { emails: 1 } });
  const attempts = new EventEmitter();
  let latest = 0;
  await startMailer(cluster, { backoffMs: 600_000 }, ({ attempt }) => {
    latest = attempt;
    attempts.emit(`${attempt}`);
    if (attempt < 3) throw new Error('The server is busy');
  });
  const obstacle = () => cluster.waitForLag('mailer', 0, { timeout: 200 }).catch(({ message }: Error) => message);
  const staysDelayedAfter = async (attempt: number) => {
    await expect
      .poll(obstacle, { timeout: 30_000 })
      .toContain('the lag is 1 record (1 in a backoff that advanceTime can skip); mailer has 1 member');
    expect(latest).toBe(attempt);
  };
  await Promise.all([once(attempts, '1'), cluster.produce('emails', [{ value: 'a' }])]);
  await Promise.all([once(attempts, '2'), cluster.advanceTime('10m')]);
  await cluster.advanceTime('15m');
  await staysDelayedAfter(2);
  await cluster.kill(await cluster.leader('emails'));
  await staysDelayedAfter(2);
  await cluster.waitForLag('mailer', 1, PATIENTLY);
  await cluster.advanceTime('5m');
  await cluster.waitForLag('mailer', 0, PATIENTLY);
  expect(latest).toBe(3);
});

test('a share group can be awaited and its sessions expired, but it has no rebalances', async () => {
  const properties = { 'group.share.heartbeat.interval.ms': 15_000 };
  const cluster = await clusterForTest({ brokers: 1, topics: { emails: 2 }, properties });
  for (const clientId of ['one', 'two']) await startMailer(cluster, { clientId });
  await cluster.waitForGroup('mailer', { members: 2, ...PATIENTLY });
  await expect(cluster.rebalance('mailer')).rejects.toThrow('mailer is a share group');
  await cluster.expireSession('mailer', 'two');
  await expect(cluster.expireSession('mailer', 'two')).rejects.toThrow('only one');

  // A member learns of a new topic only at its next heartbeat.
  const admin = new ShareAdmin([...cluster.brokers], 'mailer');
  const member = new ShareMember(admin, 'three', 'letters');
  for (const { client } of [admin, member]) onTestFinished(() => client.close());
  await member.heartbeat(0);
  await cluster.waitForLag('mailer', 0, PATIENTLY);
  await createTopic(admin.client, 'letters', { partitions: 1 });
  await expect(cluster.waitForLag('mailer', 0, { timeout: 200 })).rejects.toThrow();
});
