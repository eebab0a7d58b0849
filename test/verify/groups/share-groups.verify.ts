/**
 * Share groups with unchanged clients. Each program reads the topic NAME in the group NAME, prints every value with its
 * delivery count, and acknowledges it as the value's first word says.
 */

import { expect, onTestFinished, test } from 'vitest';
import { openQueue } from '../../../src/queue/queue.ts';
import { ShareAdmin } from '../../support/clients/share-member.ts';
import { installedLibraries } from '../install-programs.ts';
import { KillableCluster, PATIENTLY } from '../killable-cluster.ts';
import { RunningProgram } from '../running-program.ts';
import { SHARE_LIBRARIES } from './libraries.ts';

const cluster = new KillableCluster({ 'errors.deadletterqueue.auto.create.topics.enable': 'true' });

test.each(installedLibraries('share', SHARE_LIBRARIES))(
  '%s finishes every record, also through crashes',
  async (name) => {
    const admin = new ShareAdmin(cluster.bootstrap.split(','), name);
    onTestFinished(() => admin.client.close());
    await cluster.createTopics(2, name);
    await admin.configure({
      'share.auto.offset.reset': 'earliest',
      'share.isolation.level': 'read_committed',
      'share.record.lock.duration.ms': 7000,
      'share.retry.backoff.ms': 50,
      'errors.deadletterqueue.topic.name': `dlq.${name}`,
      'errors.deadletterqueue.copy.record.enable': true,
    });
    const written: string[] = [];
    const write = async (): Promise<void> => {
      for (const partition of [0, 1]) {
        const values = Array.from(
          { length: 400 },
          (_, at) => `${['release', 'reject'][at % 100] ?? 'accept'}-${written.length + at}`,
        );
        written.push(...values);
        await cluster.write(
          name,
          partition,
          values.map((value) => [value, value]),
        );
      }
    };
    const lines: string[] = [];
    const start = (): RunningProgram => {
      const program = new RunningProgram(`share-${name}`, [cluster.bootstrap, name]);
      (async () => {
        for (;;) lines.push(await program.nextLine());
      })().catch(() => undefined);
      return program;
    };
    const untilDone = () =>
      expect.poll(async () => (await admin.offsets()).map(({ lag }) => lag), PATIENTLY).toEqual([0, 0]);

    const [first] = [start(), start(), start()];
    await write();
    await untilDone();
    const expected = written.flatMap((value) =>
      (value.startsWith('release') ? [1, 2, 3, 4, 5] : [1]).map((count) => `${value} ${count}`),
    );
    expect(lines.splice(0).sort()).toEqual(expected.sort());
    if (name === 'java') {
      await cluster.write(name, 0, [['long', 'renew']]);
      await untilDone();
      expect(lines.splice(0)).toEqual(['renew 1']);
    }

    const finished = written.length;
    await first.kill();
    for (const victims of [[1], [2], [1, 2, 3]]) {
      await write();
      await cluster.crash(victims);
    }
    await untilDone();
    expect(new Set(lines.map((line) => line.split(' ')[0]))).toEqual(new Set(written.slice(finished)));
    expect(new Set(await cluster.values(`dlq.${name}`))).toEqual(
      new Set(written.filter((value) => !value.startsWith('accept'))),
    );
  },
);

test.each(installedLibraries('share', SHARE_LIBRARIES))('%s obeys delays and the order of a key', async (library) => {
  const [name, brokers] = [`${library}-later`, cluster.bootstrap.split(',')];
  const admin = new ShareAdmin(brokers, name);
  onTestFinished(() => admin.client.close());
  const queue = await openQueue({ brokers, topic: name });
  onTestFinished(queue.close);
  await admin.configure({
    'share.auto.offset.reset': 'earliest',
    'share.delivery.count.limit': 2,
    'share.key.ordering.enable': true,
  });
  const program = new RunningProgram(`share-${library}`, [cluster.bootstrap, name]);
  await queue.add({ value: 'accept-0' });
  expect(await program.nextLine()).toBe('accept-0 1');

  const runAt = new Date(Date.now() + 8000);
  await queue.add([
    { key: 'user', value: 'release-1' },
    { key: 'user', value: 'accept-2', runAt },
    { key: 'user', value: 'accept-3' },
  ]);
  for (const line of ['release-1 1', 'release-1 2', 'accept-3 1', 'accept-2 1'])
    expect(await program.nextLine()).toBe(line);
  expect(Date.now()).toBeGreaterThanOrEqual(+runAt);
});
