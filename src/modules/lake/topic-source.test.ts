import { expect, test } from 'vitest';
import type { Cluster } from '../../broker/cluster/cluster.ts';
import type { RaftGroups } from '../../raft/raft-group.ts';
import { serveTopicSources, TopicSource } from './topic-source.ts';

test('a broker that lacks a partition notes the exported offsets of the others', async () => {
  const topicId = 'AAAAAAAAAAAAAAAAAAAAAQ';
  const noted = new Map<number, number>();
  const cluster = {
    image: { topicById: () => ({ name: 'orders', topicId }) },
    liveBrokers: () => [1],
    partition: (_: string, partition: number) =>
      partition === 1 ? undefined : { topicId, noteExported: (offset: number) => noted.set(partition, offset) },
  } as unknown as Cluster;
  const handlers = new Map<string, Parameters<RaftGroups['serve']>[1]>();
  serveTopicSources({ serve: (name, handler) => handlers.set(name, handler) }, cluster);
  const source = new TopicSource({
    cluster,
    raft: { request: (to, name, payload) => handlers.get(name)!(to, payload), leaderOf: () => undefined },
    topic: 'orders',
    topicId,
  });
  await source.noteExported(new Map([10, 11, 12].entries()));
  expect(Object.fromEntries(noted)).toEqual({ 0: 10, 2: 12 });
});
