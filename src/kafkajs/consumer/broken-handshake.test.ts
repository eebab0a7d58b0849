import { expect, it } from 'vitest';
import { clusterWithTopic, SLOW, watchedConsumer } from '../../../test/support/repaired-consumer.ts';
import { clusterForTest } from '../../../test/support/testing-package.ts';
import { until } from '../../../test/support/until.ts';
import { ApiKey } from '../../kafka-protocol/api-keys.ts';

it('tells a connection that breaks during the login from a wrong password', async () => {
  const cluster = await clusterForTest({ brokers: 1, topics: { t: 1 }, users: { app: 'secret' } });
  const sasl = { mechanism: 'plain' as const, username: 'app', password: 'secret' };
  const { run, intercept, seen } = await watchedConsumer(cluster, { client: { sasl } });
  await run();
  (await intercept(ApiKey.SaslAuthenticate)).socket.destroy(new Error('Reset'));
  await cluster.produce('t', [{ value: 'a' }]);
  await until(() => seen.values.length + seen.restarts.length > 0);
  expect(seen.restarts).toEqual([]);
  sasl.password = 'wrong';
  (await intercept(ApiKey.Fetch)).socket.destroy(new Error('Reset'));
  await expect.poll(() => seen.restarts, SLOW).toEqual([false]);
});

it('starts although its first request gets no response', async () => {
  const cluster = await clusterWithTopic();
  const client = { requestTimeout: 500, connectionTimeout: 500 };
  const { consumer, run, intercept, seen } = await watchedConsumer(cluster, { client });
  await consumer.disconnect();
  await cluster.kill(1);
  const connecting = consumer.connect();
  void intercept(ApiKey.ApiVersions);
  await cluster.restart(1);
  await connecting;
  await run();
  await until(() => seen.assignments.length > 0);
});
