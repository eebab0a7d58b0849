import { expect, it } from 'vitest';
import { clusterWithTopic, SLOW, watchedConsumer } from '../../../test/support/repaired-consumer.ts';

it.each(['NOT_COORDINATOR', 'REQUEST_TIMED_OUT'] as const)('a retry after %s keeps a newer commit', async (error) => {
  const cluster = await clusterWithTopic();
  const { run, commit, committed } = await watchedConsumer(cluster);
  await run({ autoCommit: false });
  await cluster.waitForGroup('g', SLOW);
  await cluster.fail({ api: 'OffsetCommit' }, error);
  await Promise.all([commit(7), commit(3)]);
  expect(await committed()).toEqual([3]);
});
