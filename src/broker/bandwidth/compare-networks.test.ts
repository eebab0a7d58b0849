import { expect, test } from 'vitest';
import { brokerId } from '../../std/brands.ts';
import { findSlowNetwork, type NetworkReport, type SlowNetwork } from './compare-networks.ts';

const IDS = [1, 2, 3].map(brokerId);

/** The verdict on broker 1. */
function judge(
  rate: (from: number, to: number) => number,
  wasFull: boolean,
  before?: SlowNetwork,
  clients: Partial<NetworkReport> = {},
) {
  const [own, ...others] = IDS.map((broker) => ({
    broker,
    links: IDS.filter((to) => to !== broker).map((to) => ({ to, wasFull, bytesPerSecond: rate(broker, to) })),
    clientBytesInPerSecond: 0,
    clientBytesOutPerSecond: 0,
  }));
  return findSlowNetwork({ ...own!, ...clients }, others, before);
}

const slowOut = (from: number) => (from === 1 ? 5 : 100);
const slowIn = (_: number, to: number) => (to === 1 ? 5 : 100);

test('a network is slow if either direction is', () => {
  for (const rate of [slowOut, slowIn]) expect(judge(rate, true)).toMatchObject({ bytesPerSecond: 10, faster: [2, 3] });
});

test('a network that its clients fill is not slow', () => {
  expect(judge(slowOut, true, undefined, { clientBytesOutPerSecond: 90 })).toBeUndefined();
  expect(judge(slowIn, true, undefined, { clientBytesInPerSecond: 90 })).toBeUndefined();
});

test('a broker is not blamed for equal links, one slow link or slow peers', () => {
  expect(judge(() => 5, true)).toBeUndefined();
  expect(judge((from, to) => (from + to === 3 ? 5 : 100), true)).toBeUndefined();
  expect(judge((_, to) => (to === 1 ? 100 : 5), true)).toBeUndefined();
});

test('a slower network counts from when it is full until it has become much faster', () => {
  const slow = judge(slowOut, true);
  expect(judge(slowOut, false)).toBeUndefined();
  expect(judge(slowOut, false, slow)).toEqual(slow);
  expect(judge((from) => 10 * slowOut(from), false, slow)).toBeUndefined();
});
