import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startBroker } from 'flotilla/testing';
import { followPrices } from './prices.js';

test('the cache is right when it is rebuilt after compaction', async (t) => {
  const cluster = await startBroker({ topics: { prices: { configs: { 'cleanup.policy': 'compact' } } } });
  t.after(() => cluster.stop());
  await cluster.produce('prices', [
    { key: 'kettle', value: '30' },
    { key: 'teapot', value: '20' },
    { key: 'teapot', value: null },
    { key: 'kettle', value: '35' },
  ]);
  await cluster.advanceTime('1h');
  assert.equal((await cluster.records('prices')).length, 2);

  const { prices, close } = await followPrices(cluster.brokers, 'cache');
  await cluster.waitForLag('cache').finally(close);
  assert.deepEqual(prices, new Map([['kettle', 35]]));
});
