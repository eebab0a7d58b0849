import { expect, it } from 'vitest';
import { clusterWithTopic, watchedConsumer } from '../../../test/support/repaired-consumer.ts';
import { until } from '../../../test/support/until.ts';
import { ApiKey } from '../../kafka-protocol/api-keys.ts';

it('keeps its place through a leader move, although it has committed nothing', async () => {
  const cluster = await clusterWithTopic();
  const { run, intercept, seen } = await watchedConsumer(cluster, { fromBeginning: false });
  await run();
  const fetch = await intercept(ApiKey.Fetch);
  await cluster.fail({ api: 'Fetch' }, 'NOT_LEADER_OR_FOLLOWER');
  await cluster.produce('t', [{ value: 'a' }]);
  fetch.send();
  await until(() => seen.values.length > 0);
  expect(seen.assignments).toHaveLength(1);
});

it('does not back off after a broken connection', async () => {
  const cluster = await clusterWithTopic();
  const { run, intercept, seen } = await watchedConsumer(cluster, { retry: { retries: 0 } });
  await run();
  (await intercept(ApiKey.Fetch)).socket.destroy(new Error('Reset'));
  await cluster.produce('t', [{ value: 'a' }]);
  await until(() => seen.values.length > 0);
  expect(seen.restarts).toEqual([]);
});
