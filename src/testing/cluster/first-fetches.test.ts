import { expect, test } from 'vitest';
import { FirstFetches } from './first-fetches.ts';

const ORDERS = { topic: 'orders', partition: 0 };

test('the fetches of one group do not count for another group with the same client id', () => {
  const fetches = new FirstFetches({ monotonicMs: () => 0, wallMs: () => 0 }, () => false);
  const [billing, shipping] = [1, 2].map(() => ({ clientId: 'kafkajs', connection: {} }));
  fetches.assigned('billing', 'b', 'kafkajs', [ORDERS]);
  fetches.fetched(billing!, ORDERS, 0);
  fetches.assigned('shipping', 's', 'kafkajs', [ORDERS]);
  fetches.fetched(billing!, ORDERS, 3);
  fetches.fetched({ clientId: 'other', connection: {} }, ORDERS, 4);
  expect([fetches.unfetched('b'), fetches.unfetched('s')]).toEqual([[], ['orders-0']]);
  fetches.fetched(shipping!, ORDERS, 7);
  expect(fetches.unfetched('s')).toEqual([]);
  expect(['billing', 'shipping'].map((group) => fetches.positionOf(group, ORDERS)?.start)).toEqual([0, 7]);
});

test.each([
  [false, [{ from: 3, to: 5 }]],
  [true, []],
])('a member that joins again skips records unless its group has committed (%s)', (hasCommit, skipped) => {
  const fetches = new FirstFetches({ monotonicMs: () => 0, wallMs: () => 0 }, () => hasCommit);
  const member = { clientId: 'kafkajs', connection: {} };
  for (const offsets of [
    [2, 3],
    [5, 6],
  ]) {
    fetches.assigned('billing', 'b', 'kafkajs', [ORDERS]);
    for (const offset of offsets) fetches.fetched(member, ORDERS, offset);
  }
  expect(fetches.positionOf('billing', ORDERS)).toEqual({ start: 2, skipped });
  fetches.fetched(member, ORDERS, 0);
  expect(fetches.positionOf('billing', ORDERS)).toEqual({ start: 0, skipped: [] });
});
