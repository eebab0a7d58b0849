import { expect, it } from 'vitest';
import { clusterWithTopic, SLOW, watchedConsumer } from '../../../test/support/repaired-consumer.ts';
import { clusterForTest, connected } from '../../../test/support/testing-package.ts';
import { until } from '../../../test/support/until.ts';
import { ApiKey } from '../../kafka-protocol/api-keys.ts';

it('a new group skips no record when its first handler fails', async () => {
  const cluster = await clusterWithTopic();
  await cluster.produce('t', [{ value: 'old' }]);
  const { run, seen } = await watchedConsumer(cluster, { fromBeginning: false, retry: { retries: 0 } });
  await run({
    async eachMessage() {
      if (seen.restarts.length === 0) throw new Error('The handler has failed');
    },
  });
  await until(() => seen.fetches > 0);
  await cluster.produce('t', [{ value: 'new' }]);
  await expect.poll(() => seen.values, SLOW).toEqual(['new']);
});

it.each([
  [{ fromBeginning: false, autoCommit: true }, 1],
  [{ fromBeginning: false, autoCommit: false }, -1],
  [{ fromBeginning: true, autoCommit: true }, -1],
])('with %o, the offset at the first fetch is %i', async ({ fromBeginning, autoCommit }, offset) => {
  const cluster = await clusterWithTopic();
  await cluster.produce('t', [{ value: 'old' }]);
  const { run, intercept, committed } = await watchedConsumer(cluster, { fromBeginning });
  const held = intercept(ApiKey.Fetch);
  await run({ autoCommit });
  const fetch = await held;
  const offsets = await committed();
  fetch.send();
  expect(offsets).toEqual([offset]);
});

it('the admin client still shows that a group is new, until it has handled a record', async () => {
  const cluster = await clusterWithTopic();
  await cluster.produce('t', [{ value: 'old' }]);
  const { kafka, run, seen } = await watchedConsumer(cluster, { fromBeginning: false });
  const admin = await connected(kafka.admin());
  const fetched = async () => (await admin.fetchOffsets({ groupId: 'g', topics: ['t'] }))[0]!.partitions;
  await run();
  await until(() => seen.fetches > 0);
  expect(await fetched()).toEqual([{ partition: 0, offset: '-1', metadata: null }]);
  await cluster.produce('t', [{ value: 'new' }]);
  await expect.poll(fetched, SLOW).toEqual([{ partition: 0, offset: '2', metadata: null }]);
});

it('several fetchers agree on one start, and a seek overrides it', async () => {
  const cluster = await clusterForTest({ brokers: 3, topics: { t: 1 }, productionRouting: true });
  await cluster.produce('t', [{ value: 'old' }]);
  const { consumer, run, seen } = await watchedConsumer(cluster, { fromBeginning: false });
  const requests: string[] = [];
  consumer.on('consumer.network.request', ({ payload }) => void requests.push(payload.apiName));
  await run();
  await until(() => seen.fetches > 3);
  consumer.seek({ topic: 't', partition: 0, offset: '0' });
  await expect.poll(() => seen.values, SLOW).toEqual(['old']);
  expect(requests.filter((name) => name === 'ListOffsets')).toHaveLength(1);
});
