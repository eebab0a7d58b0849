import { expect, it } from 'vitest';
import { clusterWithTopic, SLOW, watchedConsumer } from '../../../test/support/repaired-consumer.ts';
import { until } from '../../../test/support/until.ts';
import { ApiKey } from '../../kafka-protocol/api-keys.ts';

async function withBacklog(partitions: number): ReturnType<typeof watchedConsumer> {
  const cluster = await clusterWithTopic(partitions);
  await cluster.produce(
    't',
    Array.from({ length: partitions }, (_, partition) => ({ partition, value: 'a' })),
  );
  return watchedConsumer(cluster);
}

it('quick batches share commits, which come before the next fetch', async () => {
  const { run, intercept, committed, seen } = await withBacklog(20);
  await run();
  (await intercept(ApiKey.Fetch)).send();
  const next = await intercept(ApiKey.Fetch);
  const { commits } = seen;
  expect(await committed()).toEqual(Array(20).fill(1));
  next.send();
  expect(commits).toBe(seen.commits);
  expect(commits).toBeLessThan(10);
});

it('a slow handler does not hold up the commit of the batch before it', async () => {
  const { run, seen } = await withBacklog(2);
  await run({ eachMessage: () => until(() => seen.commits === seen.values.length) });
  await expect.poll(() => seen.commits, SLOW).toBe(2);
});

it('a shared commit leaves out what a running eachBatch has resolved', async () => {
  const { consumer, committed, seen } = await withBacklog(2);
  let batches = 0;
  const during = await new Promise<number[]>((resolve) => {
    void consumer.run({
      async eachBatch({ batch, resolveOffset }) {
        resolveOffset(batch.lastOffset());
        if (++batches === 2) resolve(await until(() => seen.commits > 0).then(committed));
      },
    });
  });
  expect(during.sort()).toEqual([-1, 1]);
  await expect.poll(committed, SLOW).toEqual([1, 1]);
});

it('what a failed handler has resolved is committed before the next batch', async () => {
  const { consumer, seen } = await withBacklog(2);
  let batches = 0;
  const commits = await new Promise<number>((resolve) => {
    void consumer.run({
      async eachBatch({ batch, resolveOffset }) {
        if (++batches > 1) return resolve(seen.commits);
        resolveOffset(batch.lastOffset());
        throw new Error('The handler has failed');
      },
    });
  });
  expect(commits).toBe(1);
});

it('a stop commits what was handled, and nothing else', async () => {
  const { consumer, run, committed } = await withBacklog(3);
  await new Promise((resolve) => void run({ eachMessage: async () => resolve(consumer.stop()) }));
  expect((await committed()).sort()).toEqual([-1, -1, 1]);
});

it('a commit does not undo a seek', async () => {
  const { consumer, run, seen } = await withBacklog(2);
  await run({
    async eachMessage({ topic, partition }) {
      if (seen.values.length === 0) consumer.seek({ topic, partition, offset: '0' });
    },
  });
  await expect.poll(() => seen.values, SLOW).toHaveLength(3);
});
