import { describe, expect, test } from 'vitest';
import { FakeMetadataCluster } from '../../../../test/fakes/fake-metadata-cluster.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { brokerId, type GroupId } from '../../../std/brands.ts';

async function start(): Promise<{ cluster: FakeMetadataCluster; groupIds: readonly GroupId[] }> {
  const cluster = await FakeMetadataCluster.start();
  const assignments = [
    [1, 2, 3],
    [2, 3, 1],
    [3, 1, 2],
  ].map((brokerIds, partition) => ({ partition, brokerIds }));
  const topic = { name: 'orders', partitionCount: -1, replicationFactor: -1, assignments, configs: [] };
  const options = { validateOnly: false, timeoutMs: 10_000 };
  await cluster.time.settle(cluster.broker(1).controller.createTopics([topic], options));
  const groupIds = cluster
    .broker(1)
    .controller.image.topics.get('orders')!
    .partitions.map(({ groupId }) => groupId);
  for (const groupId of groupIds) cluster.network.elect(groupId, brokerId(2));
  await cluster.time.runFor(1_000);
  return { cluster, groupIds };
}

describe('PreferredLeaders', () => {
  test('forward to each leader and return a result per partition', async () => {
    const { cluster, groupIds } = await start();
    cluster.network.setLive(brokerId(3), false);
    const codes = await cluster.time.settle(cluster.broker(1).services.elections.elect(groupIds, 5_000));
    expect(groupIds.map((groupId) => codes.get(groupId))).toEqual([
      ErrorCode.NONE,
      ErrorCode.ELECTION_NOT_NEEDED,
      ErrorCode.PREFERRED_LEADER_NOT_AVAILABLE,
    ]);
    expect(groupIds.map((groupId) => cluster.broker(1).raft.leaderOf(groupId)?.leader)).toEqual([1, 2, 2]);
  });

  test('do not wait for a leader that does not answer', async () => {
    const { cluster, groupIds } = await start();
    cluster.network.loses = (_, to) => to === 2;
    const codes = await cluster.time.settle(cluster.broker(1).services.elections.elect(groupIds.slice(0, 1), 5_000));
    expect([...codes.values()]).toEqual([ErrorCode.REQUEST_TIMED_OUT]);
  });
});
