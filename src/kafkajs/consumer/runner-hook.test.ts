import kafkajs from 'kafkajs';
import { expect, it } from 'vitest';
import { clusterWithTopic, SLOW, watchedConsumer } from '../../../test/support/repaired-consumer.ts';

it('leaves a plain consumer in the same process as it is', async () => {
  const cluster = await clusterWithTopic();
  await watchedConsumer(cluster);
  const { run, seen } = await watchedConsumer(cluster, { Client: kafkajs.Kafka });
  await run();
  await cluster.fail({ api: 'Fetch' }, 'NOT_LEADER_OR_FOLLOWER');
  await expect.poll(() => seen.assignments, SLOW).toHaveLength(2);
});
