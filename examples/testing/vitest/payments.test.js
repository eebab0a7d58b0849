import { startBroker } from 'flotilla/testing';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { openPayments } from './payments.js';

let cluster;
beforeEach(async () => {
  cluster = await startBroker({ topics: { charges: 1 } });
});
afterEach(() => cluster.stop());

async function chargeWhileTheNetworkFails(producerOptions) {
  const payments = await openPayments(cluster.brokers, producerOptions);
  // The broker stores the next record, but the connection breaks before the producer hears of it.
  const fault = await cluster.loseAnswer({ api: 'Produce', topic: 'charges' });
  await payments.charge('order-1', 4200);
  await payments.close();
  expect(fault.hits).toBe(1);
  return (await cluster.records('charges')).map(({ key }) => key);
}

test('the bug: with the defaults of kafkajs, the retry charges the customer twice', async () => {
  expect(await chargeWhileTheNetworkFails({})).toEqual(['order-1', 'order-1']);
});

test('the fix: the broker recognizes the retry of an idempotent producer', async () => {
  expect(await chargeWhileTheNetworkFails({ idempotent: true })).toEqual(['order-1']);
});
