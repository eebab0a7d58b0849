import { expect, test } from 'vitest';
import type { KafkaClient } from './kafka-client.ts';
import { askLeaders, forgetLeaders } from './leaders.ts';
import { nameOf } from './topic-partition.ts';

test('a stream of requests looks leaders up again only after an error, after a pause, or for a new partition', async () => {
  const cluster = { leaders: [1], lookups: 0, nowMs: 0 };
  const client = {
    timeoutMs: 30_000,
    clock: { monotonicMs: () => cluster.nowMs },
    async metadata() {
      cluster.lookups++;
      const partitions = cluster.leaders.map((leaderId, partitionIndex) => ({ leaderId, partitionIndex }));
      return { brokers: [{ nodeId: 1 }, { nodeId: 2 }], topics: [{ name: 't', errorCode: 0, partitions }] };
    },
  } as unknown as KafkaClient;
  const send = async (partition: number, afterMs: number) => {
    cluster.nowMs += afterMs;
    const target = { topic: 't', partition };
    const [leader] = await askLeaders(client, [target], {
      reusesLeaders: true,
      ask: async ({ nodeId }) =>
        new Map([[nameOf(target), nodeId === cluster.leaders[partition] ? nodeId : new Error('Not the leader')]]),
    });
    return { leader, lookups: cluster.lookups };
  };

  for (let turn = 0; turn < 5; turn++) expect(await send(0, 600)).toEqual({ leader: 1, lookups: 1 });
  cluster.leaders = [2];
  expect(await send(0, 0)).toEqual({ leader: 2, lookups: 2 });
  expect(await send(0, 2_000)).toEqual({ leader: 2, lookups: 3 });
  cluster.leaders = [2, 1];
  expect(await send(1, 0)).toEqual({ leader: 1, lookups: 4 });
  forgetLeaders(client);
  expect(await send(1, 0)).toEqual({ leader: 1, lookups: 5 });
});
