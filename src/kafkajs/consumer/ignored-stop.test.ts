import { expect, it } from 'vitest';
import { clusterWithTopic, SLOW, watchedConsumer } from '../../../test/support/repaired-consumer.ts';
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

it('a consumer that reconnects in its crash listener still restarts', async () => {
  const cluster = await clusterWithTopic();
  await cluster.produce('t', [{ value: 'a' }]);
  const { consumer, run, seen } = await watchedConsumer(cluster, { retry: { retries: 0, initialRetryTime: 300 } });
  consumer.on('consumer.crash', () => consumer.disconnect().then(consumer.connect));
  await run({ eachMessage: () => (seen.restarts.length > 0 ? Promise.resolve() : Promise.reject(new Error('Once'))) });
  await expect.poll(() => seen.values, SLOW).toEqual(['a']);
});
