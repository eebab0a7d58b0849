import { expect, it } from 'vitest';
import { clusterWithTopic, watchedConsumer } from '../../../test/support/repaired-consumer.ts';
import { until } from '../../../test/support/until.ts';

const retry = { retries: 2, initialRetryTime: 10, restartOnFailure: async (): Promise<boolean> => false };

it('survives more errors than it has retries, if it succeeds between them', async () => {
  const cluster = await clusterWithTopic();
  const { run, seen } = await watchedConsumer(cluster, { retry });
  let calls = 0;
  await run({ eachMessage: () => (calls++ % 2 === 0 ? Promise.reject(new Error('Once')) : Promise.resolve()) });
  for (let count = 1; count <= 4; count++) {
    await cluster.produce('t', [{ value: 'a' }]);
    await until(() => seen.values.length === count || seen.restarts.length > 0);
    expect(seen.restarts).toEqual([]);
  }
});

it('crashes on a record that always fails, whatever succeeds meanwhile', async () => {
  const cluster = await clusterWithTopic(2);
  const { consumer, run, seen } = await watchedConsumer(cluster, { retry });
  let failures = 0;
  await run({
    async eachMessage({ partition, pause }) {
      if (partition === 1) return;
      failures++;
      pause();
      throw new Error('Always');
    },
  });
  await cluster.produce('t', [{ value: 'bad', partition: 0 }]);
  for (let count = 1; count <= 2; count++) {
    await until(() => failures === count);
    await cluster.produce('t', [{ value: 'good', partition: 1 }]);
    await until(() => seen.commits === count);
    consumer.resume([{ topic: 't', partitions: [0] }]);
  }
  await until(() => seen.restarts.length > 0);
  expect(failures).toBe(3);
});
