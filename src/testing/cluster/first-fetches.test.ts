import { expect, test } from 'vitest';
import { FirstFetches } from './first-fetches.ts';

const ORDERS = { topic: 'orders', partition: 0 };

test('the fetches of one group do not count for another group with the same client id', () => {
  const fetches = new FirstFetches({ monotonicMs: () => 0, wallMs: () => 0 });
  const [billing, shipping] = [1, 2].map(() => ({ clientId: 'kafkajs', connection: {} }));
  fetches.assigned('billing', 'b', 'kafkajs', [ORDERS]);
  fetches.fetched(billing!, ORDERS, 0);
  fetches.assigned('shipping', 's', 'kafkajs', [ORDERS]);
  fetches.fetched(billing!, ORDERS, 3);
  fetches.fetched({ clientId: 'other', connection: {} }, ORDERS, 4);
  expect([fetches.unfetched('b'), fetches.unfetched('s')]).toEqual([[], ['orders-0']]);
  fetches.fetched(shipping!, ORDERS, 7);
  expect(fetches.unfetched('s')).toEqual([]);
  expect([fetches.startOf('billing', ORDERS), fetches.startOf('shipping', ORDERS)]).toEqual([0, 7]);
});
