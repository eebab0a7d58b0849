import { expect, it } from 'vitest';
import { clusterWithTopic, SLOW, watchedConsumer } from '../../../test/support/repaired-consumer.ts';
import { until } from '../../../test/support/until.ts';

it.each([true, false])('commits at a new coordinator without a rejoin (autoCommit: %s)', async (autoCommit) => {
  const cluster = await clusterWithTopic(1, 3);
  const { run, commit, seen } = await watchedConsumer(cluster);
  await run({
    autoCommit,
    async eachMessage() {
      await cluster.kill(await cluster.coordinator('g'));
      if (!autoCommit) await commit(1);
    },
  });
  await cluster.produce('t', [{ value: 'a' }]);
  await until(() => seen.commits > 0);
  await cluster.waitForLag('g', 0, SLOW);
  expect(seen).toMatchObject({ values: ['a'], assignments: [[0]], restarts: [] });
});

it('gives up a commit when its retries are used up', async () => {
  const cluster = await clusterWithTopic();
  const { run, commit } = await watchedConsumer(cluster, { retry: { retries: 2, initialRetryTime: 100 } });
  await run();
  await cluster.fail({ api: 'OffsetCommit', times: Infinity }, 'COORDINATOR_NOT_AVAILABLE');
  await expect(commit(1)).rejects.toMatchObject({ name: 'KafkaJSNumberOfRetriesExceeded' });
});
