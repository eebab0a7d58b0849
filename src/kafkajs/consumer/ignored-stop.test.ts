import { expect, it } from 'vitest';
import { clusterWithTopic, SLOW, watchedConsumer } from '../../../test/support/repaired-consumer.ts';
import { until } from '../../../test/support/until.ts';
import { ApiKey } from '../../kafka-protocol/api-keys.ts';

it('a consumer that is stopped while it joins delivers nothing, and leaves', async () => {
  const cluster = await clusterWithTopic();
  await cluster.produce('t', [{ value: 'a' }]);
  const { consumer, run, intercept, seen } = await watchedConsumer(cluster);
  const running = run();
  const sync = await intercept(ApiKey.SyncGroup);
  await consumer.stop();
  sync.send();
  await running;
  const next = await watchedConsumer(cluster);
  await next.run();
  expect([seen.values, next.seen.assignments]).toEqual([[], [[0]]]);
});

it('a consumer that is disconnected while it crashes does not restart', async () => {
  const cluster = await clusterWithTopic();
  await cluster.produce('t', [{ value: 'a' }]);
  const { consumer, run, seen } = await watchedConsumer(cluster, { retry: { retries: 0, initialRetryTime: 1 } });
  consumer.on('consumer.crash', () => consumer.disconnect());
  await run({ eachMessage: () => Promise.reject(new Error('Always')) });
  await until(() => seen.restarts.length > 0);
  await (await watchedConsumer(cluster)).run();
  await cluster.waitForLag('g', 0, SLOW);
  expect(seen.assignments).toHaveLength(1);
});
