import { describe, expect, test } from 'vitest';
import { type FakeBroker, FakeMetadataCluster } from '../../../../test/fakes/fake-metadata-cluster.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { decodeMetadataState, encodeMetadataState } from '../metadata/metadata-state-codec.ts';
import type { PartitionMove } from './move-partitions.ts';

const OPTIONS = { validateOnly: false, timeoutMs: 10_000 };

async function start(options: { levels?: readonly number[] } = {}): Promise<FakeMetadataCluster> {
  const cluster = await FakeMetadataCluster.start({ brokers: 4, tasks: true, ...options });
  const assignments = [
    { partition: 0, brokerIds: [1, 2, 3] },
    { partition: 1, brokerIds: [2, 3, 1] },
  ];
  const topic = { name: 'orders', partitionCount: -1, replicationFactor: -1, assignments, configs: [] };
  await cluster.time.settle(cluster.broker(1).controller.createTopics([topic], OPTIONS));
  return cluster;
}

async function move(
  cluster: FakeMetadataCluster,
  moves: readonly Omit<PartitionMove, 'topic'>[],
  allowsFactorChange = true,
) {
  const changed = await cluster.time.settle(
    cluster
      .broker(2)
      .controller.change<'movePartitions'>(
        { kind: 'movePartitions', moves: moves.map((each) => ({ topic: 'orders', ...each })), allowsFactorChange },
        { timeoutMs: 10_000 },
      ),
  );
  return changed.kind === 'done' ? changed.result : [changed.outcome];
}

const placementAt = (broker: FakeBroker, partition = 0) =>
  broker.controller.image.topics.get('orders')!.partitions[partition]!;
const brokersOf = (cluster: FakeMetadataCluster, partition = 0): number[] =>
  placementAt(cluster.broker(3), partition).replicas.map(({ brokerId }) => brokerId);

describe('partition reassignment', () => {
  test('changes the brokers and the replication factor', async () => {
    const cluster = await start();
    const outcomes = await move(cluster, [
      { partition: 0, brokerIds: [4, 2] },
      { partition: 1, brokerIds: [1, 2, 3, 4] },
    ]);
    expect(outcomes.map(({ errorCode }) => errorCode)).toEqual([ErrorCode.NONE, ErrorCode.NONE]);
    await cluster.time.runFor(10_000);
    for (const [partition, brokerIds] of [
      [0, [4, 2]],
      [1, [1, 2, 3, 4]],
    ] as const) {
      const { groupId, replicas, removing, movedFrom } = placementAt(cluster.broker(3), partition);
      expect(brokersOf(cluster, partition)).toEqual(brokerIds);
      expect({ removing, movedFrom }).toEqual({ removing: [], movedFrom: undefined });
      expect(cluster.network.sharedGroup(groupId).membership.voters).toEqual(replicas);
    }
  });

  test('reverts to the original replicas when cancelled, even after several changes', async () => {
    const cluster = await start();
    const replicas = placementAt(cluster.broker(1)).replicas;
    cluster.network.isMembershipStuck = true;
    await move(cluster, [{ partition: 0, brokerIds: [4, 2, 3] }]);
    await move(cluster, [{ partition: 0, brokerIds: [3, 4] }]);
    const image = cluster.broker(1).controller.image;
    expect(decodeMetadataState(encodeMetadataState(image)).topics.get('orders')!.partitions[0]!.movedFrom).toEqual([
      1, 2, 3,
    ]);
    const [cancelled] = await move(cluster, [{ partition: 0, brokerIds: null }]);
    expect(cancelled).toEqual({ errorCode: ErrorCode.NONE, errorMessage: null });
    cluster.network.isMembershipStuck = false;
    await cluster.time.runFor(10_000);
    expect(placementAt(cluster.broker(3)).replicas).toEqual(replicas);
    const [again] = await move(cluster, [{ partition: 0, brokerIds: null }]);
    expect(again!.errorCode).toBe(ErrorCode.NO_REASSIGNMENT_IN_PROGRESS);
  });

  test.each<[string, Omit<PartitionMove, 'topic'>, ErrorCode]>([
    ['a partition that does not exist', { partition: 2, brokerIds: [1] }, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION],
    ['no broker', { partition: 0, brokerIds: [] }, ErrorCode.INVALID_REPLICA_ASSIGNMENT],
    ['a broker twice', { partition: 0, brokerIds: [1, 1, 2] }, ErrorCode.INVALID_REPLICA_ASSIGNMENT],
    ['an unknown broker', { partition: 0, brokerIds: [1, 2, 9] }, ErrorCode.INVALID_REPLICA_ASSIGNMENT],
    [
      'another number of them, if that is not allowed',
      { partition: 0, brokerIds: [1, 2] },
      ErrorCode.INVALID_REPLICATION_FACTOR,
    ],
  ])('rejects %s, and applies the rest', async (_, wrong, errorCode) => {
    const cluster = await start();
    const outcomes = await move(cluster, [wrong, { partition: 1, brokerIds: [3, 4, 1] }], false);
    expect(outcomes.map((outcome) => outcome.errorCode)).toEqual([errorCode, ErrorCode.NONE]);
    expect(outcomes[0]!.errorMessage).not.toBeNull();
    expect([brokersOf(cluster), brokersOf(cluster, 1)]).toEqual([
      [1, 2, 3],
      [3, 4, 1],
    ]);
  });
});
