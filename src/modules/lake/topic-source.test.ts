import { expect, test } from 'vitest';
import type { Cluster } from '../../broker/cluster/cluster.ts';
import type { RaftGroups } from '../../raft/raft-group.ts';
import { serveTopicSources, TopicSource } from './topic-source.ts';

function sourceOf(cluster: Cluster, topicId: string): TopicSource {
  const handlers = new Map<string, Parameters<RaftGroups['serve']>[1]>();
  serveTopicSources({ serve: (name, handler) => handlers.set(name, handler) }, cluster);
  return new TopicSource({
    cluster,
    raft: { request: (to, name, payload) => handlers.get(name)!(to, payload), leaderOf: () => undefined },
    topic: 'orders',
    topicId,
  });
}

test('a broker that lacks a partition notes the exported offsets of the others', async () => {
  const topicId = 'AAAAAAAAAAAAAAAAAAAAAQ';
  const noted = new Map<number, number>();
  const cluster = {
    image: { topicById: () => ({ name: 'orders', topicId }) },
    liveBrokers: () => [1],
    partition: (_: string, partition: number) =>
      partition === 1 ? undefined : { topicId, noteExported: (offset: number) => noted.set(partition, offset) },
  } as unknown as Cluster;
  await sourceOf(cluster, topicId).noteExported(new Map([10, 11, 12].entries()));
  expect(Object.fromEntries(noted)).toEqual({ 0: 10, 2: 12 });
});

test('the rows of a transaction that the restore aborted are superseded, though compaction has removed it', async () => {
  const topicId = 'AAAAAAAAAAAAAAAAAAAAAQ';
  const log = {
    topicId,
    partition: 0,
    isReady: true,
    logStartOffset: 0,
    restoredEnd: { offset: 9, abortedFrom: 4 },
    endOffsetForEpoch: () => ({ endOffset: 9 }),
    firstAbortedOffsetAt: async () => Number.POSITIVE_INFINITY,
  };
  const restoredTopics = new Map([[topicId, { partitions: 1, origin: { seed: { term: 7 } } }]]);
  const image = { topicById: () => ({ name: 'orders', topicId, partitions: [{ partition: 0 }] }), restoredTopics };
  const cluster = { image, liveBrokers: () => [1], partition: () => log } as unknown as Cluster;
  expect(await sourceOf(cluster, topicId).ownSince()).toEqual(new Map([[0, 4]]));
});
