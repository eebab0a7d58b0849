import { expect, it } from 'vitest';
import { clusterWithTopic, watchedConsumer } from '../../../test/support/repaired-consumer.ts';
import { ApiKey } from '../../kafka-protocol/api-keys.ts';

it('a commit during a rejoin succeeds for a kept partition, and fails for a lost one', async () => {
  const cluster = await clusterWithTopic(2);
  const { run, commit, committed, intercept, seen } = await watchedConsumer(cluster);
  await run({ autoCommit: false });
  const other = await watchedConsumer(cluster);
  const joined = other.run({ autoCommit: false });
  const sync = await intercept(ApiKey.SyncGroup);
  const outcomes = Promise.allSettled([commit(0, 0), commit(0, 1)]);
  sync.send();
  const succeeded = (await outcomes).map(({ status }) => status === 'fulfilled');
  await joined;
  const kept = [0, 1].map((partition) => seen.assignments[1]!.includes(partition));
  expect(succeeded).toEqual(kept);
  expect(await committed()).toEqual(kept.map((isKept) => (isKept ? 0 : -1)));
});

it('a commit fails if the session has expired, because another member may have had the partition', async () => {
  const cluster = await clusterWithTopic();
  const { run, commit, intercept } = await watchedConsumer(cluster);
  await run({ autoCommit: false });
  const [sync] = await Promise.all([intercept(ApiKey.SyncGroup), cluster.expireSession('g')]);
  const outcome = commit(0);
  sync.send();
  await expect(outcome).rejects.toMatchObject({ name: 'KafkaJSNonRetriableError' });
});
