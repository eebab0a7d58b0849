import { expect, it } from 'vitest';
import { clusterWithTopic, SLOW, watchedConsumer } from '../../../test/support/repaired-consumer.ts';
import { until } from '../../../test/support/until.ts';

it.each([
  ['ILLEGAL_GENERATION', []],
  ['REBALANCE_IN_PROGRESS', []],
  ['UNKNOWN_MEMBER_ID', []],
  ['UNKNOWN_SERVER_ERROR', [true]],
  ['GROUP_AUTHORIZATION_FAILED', [false]],
] as const)("after %s in a handler's commit, the restarts are %j", async (error, restarts) => {
  const cluster = await clusterWithTopic();
  const { run, commit, seen } = await watchedConsumer(cluster, { rebalanceTimeout: 300 });
  await cluster.fail({ api: 'OffsetCommit' }, error);
  await cluster.produce('t', [{ value: 'a' }]);
  await run({ autoCommit: false, eachMessage: () => commit(1) });
  await until(() => seen.values.length > 0 || seen.restarts.includes(false));
  expect(seen.restarts).toEqual(restarts);
});

it('restarts until a total outage is over, and returns as the same member', async () => {
  const cluster = await clusterWithTopic();
  const retry = { retries: 1, initialRetryTime: 20 };
  const { consumer, run, seen } = await watchedConsumer(cluster, { retry, client: { retry } });
  const memberIds = new Set();
  consumer.on('consumer.group_join', ({ payload }) => void memberIds.add(payload.memberId));
  await run();
  await cluster.kill(1);
  await until(() => seen.restarts.length > 2);
  await cluster.restart(1);
  await cluster.produce('t', [{ value: 'a' }]);
  await expect.poll(() => seen.values, SLOW).toEqual(['a']);
  expect(memberIds.size).toBe(1);
});

it("does not crash in an outage that outlasts only the client's retries", async () => {
  const cluster = await clusterWithTopic();
  const retry = { retries: 1000, initialRetryTime: 20, maxRetryTime: 50 };
  const { run, seen } = await watchedConsumer(cluster, { retry, client: { retry: { retries: 0 } } });
  await run();
  await cluster.kill(1);
  const { fetches } = seen;
  await until(() => seen.fetches > fetches || seen.restarts.length > 0);
  await cluster.restart(1);
  await cluster.produce('t', [{ value: 'a' }]);
  await expect.poll(() => seen.values, SLOW).toEqual(['a']);
  expect(seen.restarts).toEqual([]);
});
