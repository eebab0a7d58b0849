import { expect, it } from 'vitest';
import { clusterWithTopic, watchedConsumer } from '../../../test/support/repaired-consumer.ts';
import { until } from '../../../test/support/until.ts';
import { ApiKey } from '../../kafka-protocol/api-keys.ts';

it('discards the partial response of a broken connection', async () => {
  const cluster = await clusterWithTopic();
  const { run, intercept, seen } = await watchedConsumer(cluster);
  await run();
  const { socket } = await intercept(ApiKey.Fetch);
  socket.emit('data', Buffer.of(0, 16, 0, 0, 0));
  socket.destroy(new Error('Reset'));
  await cluster.produce('t', [{ value: 'a' }]);
  await until(() => seen.values.length > 0);
  expect(seen.restarts).toEqual([]);
});
