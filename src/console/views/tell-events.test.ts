import { expect, it } from 'vitest';
import type { ClusterChange } from '../../admin-api/cluster-event.ts';
import { tellEvents } from './tell-events.ts';

it("summarizes a broker's failure and return in a few sentences", () => {
  const elected = { kind: 'elected', topic: 'orders', previous: 3, term: 2 } as const;
  const changes: [number, ClusterChange][] = [
    [0, { kind: 'brokerGone', broker: 3 }],
    [10, { ...elected, partition: 0, broker: 1, leaderlessMs: 10 }],
    [10, { kind: 'fellBehind', topic: 'orders', partition: 0, broker: 3 }],
    [20, { ...elected, topic: null, partition: null, broker: 2, leaderlessMs: 20 }],
    [20, { kind: 'fellBehind', topic: null, partition: null, broker: 3 }],
    [40, { ...elected, partition: 1, broker: 2, leaderlessMs: 40 }],
    [9000, { kind: 'brokerBack', broker: 3, goneMs: 9000 }],
    [9490, { kind: 'fellBehind', topic: 'orders', partition: 1, broker: 3 }],
    [9500, { kind: 'caughtUp', topic: 'orders', partition: 1, broker: 3, behindMs: 10 }],
    [9500, { ...elected, partition: 1, broker: 3, previous: 2, leaderlessMs: 0 }],
  ];
  const told = tellEvents(changes.map(([timeMs, change], number) => ({ number, timeMs, ...change })));
  expect(told.map(({ text }) => text).reverse()).toEqual([
    'Broker 3 is offline',
    'New leaders take over 2 partitions from broker 3, the slowest elected in 40 ms',
    'Broker 3 is out of sync in partition 0 of `orders` and the metadata',
    'Broker 2 takes over the metadata from broker 3, elected in 20 ms',
    'Broker 3 is back after 9 s',
    'Broker 3 takes over partition 1 of `orders` from broker 2',
  ]);
});
