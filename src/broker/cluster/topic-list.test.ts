import { expect, test } from 'vitest';
import { FakeMetadataCluster } from '../../../test/fakes/fake-metadata-cluster.ts';
import type { GroupId } from '../../std/brands.ts';
import { TopicList } from './topic-list.ts';

const OPTIONS = { validateOnly: false, timeoutMs: 10_000 };

test('TopicList omits new partitions without leaders, but only for a while', async () => {
  const cluster = await FakeMetadataCluster.start();
  const { controller, machine } = cluster.broker(1);
  const leaders = new Set<GroupId>();
  const list = new TopicList(controller.image, machine, (groupId) => leaders.has(groupId));
  const listed = () => Object.fromEntries(list.topics().map(({ name, partitions }) => [name, partitions.length]));
  const topics = ['a', 'b'].map((name) => ({
    name,
    partitionCount: 2,
    replicationFactor: 3,
    assignments: [],
    configs: [],
  }));
  await cluster.time.settle(controller.createTopics(topics, OPTIONS));
  list.follow(controller.image);
  const [first, second] = controller.image.topics.get('a')!.partitions;
  leaders.add(first!.groupId);
  expect(listed()).toEqual({});
  leaders.add(second!.groupId);
  expect(listed()).toEqual({ a: 2 });
  // A partition that loses its leader later stays listed.
  leaders.clear();
  await cluster.time.settle(controller.createPartitions([{ name: 'a', count: 5, assignments: null }], OPTIONS));
  list.follow(controller.image);
  expect(listed()).toEqual({ a: 2 });
  await cluster.time.runFor(31_000);
  expect(listed()).toEqual({ a: 5, b: 2 });
});

test('ClusterController lists a topic at every broker once it was created', async () => {
  const cluster = await FakeMetadataCluster.start();
  const topic = { name: 'new', partitionCount: 20, replicationFactor: 3, assignments: [], configs: [] };
  await cluster.time.settle(cluster.broker(2).controller.createTopics([topic], OPTIONS));
  for (const { controller } of cluster.brokers) {
    expect(controller.listedTopics().map(({ name, partitions }) => [name, partitions.length])).toEqual([['new', 20]]);
  }
});

test('ClusterController lists a topic that lost its leaders before the first listing', async () => {
  const cluster = await FakeMetadataCluster.start();
  const topic = { name: 'new', partitionCount: 3, replicationFactor: 3, assignments: [], configs: [] };
  await cluster.time.settle(cluster.broker(1).controller.createTopics([topic], OPTIONS));
  for (const id of [1, 2]) cluster.network.setLive(cluster.broker(id).id, false);
  expect(cluster.broker(3).controller.listedTopics()).toMatchObject([{ name: 'new' }]);
});
