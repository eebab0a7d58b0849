import { expect, it } from 'vitest';
import { clusterWithTopic, watchedConsumer } from '../../../test/support/repaired-consumer.ts';

it('a handler that is running at a disconnect still commits', async () => {
  const cluster = await clusterWithTopic();
  await cluster.produce('t', [{ value: 'a' }]);
  const { consumer, run, commit, committed } = await watchedConsumer(cluster);
  await new Promise((resolve) => {
    void run({
      autoCommit: false,
      async eachMessage() {
        resolve(consumer.disconnect());
        await commit(1);
      },
    });
  });
  expect(await committed()).toEqual([1]);
});
