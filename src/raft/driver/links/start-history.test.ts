import { expect, test } from 'vitest';
import { StartHistory } from './start-history.ts';

test('StartHistory counts restarts, including unobserved ones, but not reconnects', () => {
  const history = new StartHistory();
  const linkUp = (session: number, nowMs: number, storeId = 'a') => history.linkUp({ storeId, session }, nowMs);
  expect(history.since(0)).toBe(0);
  linkUp(7, 1_000);
  linkUp(7, 2_000);
  expect(history.since(0)).toBe(0);
  linkUp(8, 3_000);
  linkUp(11, 4_000);
  expect(history.since(0)).toBe(4);
  expect(history.since(3_500)).toBe(3);
  expect(history.since(5_000)).toBe(0);
  linkUp(1, 6_000, 'b');
  expect(history.since(0)).toBe(0);
});

test('StartHistory keeps only the latest starts of a broker in a crash loop', () => {
  const history = new StartHistory();
  for (let session = 1; session <= 100; session++) history.linkUp({ storeId: 'a', session }, session);
  expect(history.since(0)).toBe(15);
});
