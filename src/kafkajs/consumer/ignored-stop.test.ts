import { createRequire } from 'node:module';
import kafkajs from 'kafkajs';
import { expect, it, onTestFinished, vi } from 'vitest';
import { LOOP_TURNS_MAX } from '../../../test/support/end-kafkajs-loop.ts';
import { clusterWithTopic, SLOW, watchedConsumer } from '../../../test/support/repaired-consumer.ts';
import { until } from '../../../test/support/until.ts';
import { ApiKey } from '../../kafka-protocol/api-keys.ts';
import { Kafka } from '../kafkajs.ts';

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

it.each([
  ['a plain consumer loops', kafkajs.Kafka, true],
  ['a repaired consumer ends', Kafka, false],
])('%s if it is stopped while it replaces its fetchers', async (_, Client, loops) => {
  const cluster = await clusterWithTopic();
  let stopped: Promise<void> | undefined;
  let turns = 0;
  const log = ({ log: { message } }: kafkajs.LogEntry) => {
    if (message === 'Rebalancing fetchers...') stopped = consumer.stop();
    if (message === 'consumer not running, exiting') turns++;
  };
  const client = { logLevel: kafkajs.logLevel.DEBUG, logCreator: () => log };
  const { consumer, run } = await watchedConsumer(cluster, { Client, client });
  await run();
  const { prototype } = createRequire(import.meta.url)('kafkajs/src/consumer/consumerGroup');
  const brokerIds = vi.spyOn(prototype, 'getNodeIds').mockReturnValueOnce(['1', '2']);
  onTestFinished(() => brokerIds.mockRestore());
  await until(() => stopped !== undefined);
  await stopped;
  expect(turns >= LOOP_TURNS_MAX).toBe(loops);
});
