import { EventEmitter, once } from 'node:events';
import { expect, onTestFinished, test } from 'vitest';
import { ShareAdmin, ShareMember } from '../../../test/support/clients/share-member.ts';
import { startMailer } from '../../../test/support/queue-workers.ts';
import { clusterForTest, connected, kafkaOf } from '../../../test/support/testing-package.ts';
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

test.each([1, 3])('skipped time makes the jobs due that were stored before it, on %i brokers', async (brokers) => {
  const emails = { partitions: 1, configs: { 'delayed.delivery.enable': 'true' } };
  const cluster = await clusterForTest({ brokers, topics: { emails } });
  const producer = await connected(kafkaOf(cluster).producer());
  const add = (daysByName: Record<string, number>) => {
    const messages = Object.entries(daysByName).map(([value, days]) => ({
      value,
      headers: { 'flotilla-run-at': `${Date.now() + days * 86_400_000}` },
    }));
    return producer.send({ topic: 'emails', messages });
  };
  const done: string[] = [];
  const doneAfter = async (days: number) => {
    if (days > 0) await cluster.advanceTime(`${days}d`);
    await cluster.waitForLag('mailer', 0, PATIENTLY);
    return done.splice(0);
  };
  await add({ 'day 20': 20, 'day 3': 3, now: 0 });
  await startMailer(cluster, {}, ({ value }) => void done.push(`${value}`));
  expect(await doneAfter(0)).toEqual(['now']);
  // This passes the retention of a week.
  expect(await doneAfter(10)).toEqual(['day 3']);
  await add({ 'day 12': 2, 'day 25': 15 });
  expect(await doneAfter(1)).toEqual([]);
  await cluster.restart(await cluster.leader('emails'));
  expect(await doneAfter(0)).toEqual([]);
  expect(await doneAfter(1)).toEqual(['day 12']);
  expect(await doneAfter(8)).toEqual(['day 20']);
  expect(await doneAfter(100)).toEqual(['day 25']);
  await cluster.advanceTime('1d');
  const admin = await connected(kafkaOf(cluster).admin());
  expect(await admin.fetchTopicOffsets('emails')).toMatchObject([{ low: '5', high: '5' }]);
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
