import { expect, it } from 'vitest';
import { clusterWithTopic, watchedConsumer } from '../../../test/support/repaired-consumer.ts';
import { ApiKey } from '../../kafka-protocol/api-keys.ts';

it.each([
  [{}, 500],
  [{ maxWaitTimeInMs: 700 }, 700],
  [{ minBytes: 1000 }, 5000],
])('with %j, a fetch waits for %i ms', async (config, waitMs) => {
  const options = { maxWaitTimeInMs: undefined as never, client: { clientId: 'id' }, ...config };
  const { run, intercept } = await watchedConsumer(await clusterWithTopic(), options);
  await run();
  const { request, send } = await intercept(ApiKey.Fetch);
  send();
  // The header and the replica id come first.
  expect(request.readInt32BE(20)).toBe(waitMs);
});
