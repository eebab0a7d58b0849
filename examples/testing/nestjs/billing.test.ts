import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startCluster } from 'flotilla/testing';
import { startBilling } from './billing.js';

test('an order gets one invoice, although the first write is rejected', async () => {
  await using cluster = await startCluster({ topics: { orders: 3, invoices: 3 } });
  const app = await startBilling(cluster.brokers);
  try {
    // NestJS appends "-server" to the group id.
    await cluster.waitForGroup('billing-server');
    const fault = await cluster.fail({ api: 'Produce', topic: 'invoices' }, 'NOT_ENOUGH_REPLICAS');
    await cluster.produce('orders', [{ value: JSON.stringify({ id: 'order-1', prices: [30, 12] }) }]);
    await cluster.waitForLag('billing-server');

    const invoices = await cluster.records('invoices', { decode: (bytes) => JSON.parse(bytes.toString()) });
    assert.deepEqual(
      invoices.map(({ key, value }) => [key, value]),
      [['order-1', { total: 42 }]],
    );
    assert.equal(fault.hits, 1);
  } finally {
    await app.close();
  }
});
