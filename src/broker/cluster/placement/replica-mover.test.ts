import { describe, expect, test } from 'vitest';
import { callCommand } from '../../../../test/fakes/call-command.ts';
import { FakeMetadataCluster } from '../../../../test/fakes/fake-metadata-cluster.ts';
import { brokerId, METADATA_GROUP_ID } from '../../../std/brands.ts';
import { loadOf } from './placement.ts';

async function createTopic(
  cluster: FakeMetadataCluster,
  assignments: readonly (readonly number[])[],
  name = 'orders',
): Promise<void> {
  const topic = {
    name,
    partitionCount: -1,
    replicationFactor: -1,
    assignments: assignments.map((brokerIds, partition) => ({ partition, brokerIds })),
    configs: [],
  };
  const options = { validateOnly: false, timeoutMs: 10_000 };
  await cluster.time.settle(cluster.broker(1).controller.createTopics([topic], options));
}

const ask = (cluster: FakeMetadataCluster, name: string, options: object = {}) =>
  cluster.time.settle(callCommand(cluster.broker(1).services.mover, name, JSON.stringify(options)));
const held = (cluster: FakeMetadataCluster): number[] =>
  cluster.brokers.map(({ id }) => loadOf(cluster.broker(1).controller.image).replicas.get(id) ?? 0);
const voters = (cluster: FakeMetadataCluster): number[] =>
  cluster.network.sharedGroup(METADATA_GROUP_ID).membership.voters.map((voter) => voter.brokerId);

describe('ReplicaMover', () => {
  test('drains a broker of its replicas and its vote, assigns it nothing new, and undrains it', async () => {
    const cluster = await FakeMetadataCluster.start({ brokers: 3, tasks: true, rebalances: true });
    cluster.join(4);
    await cluster.time.runFor(2_000);
    await createTopic(cluster, new Array(12).fill([1, 2, 3]));
    expect(await ask(cluster, 'drain', { broker: 3 })).toMatchObject({ kind: 'done', result: { isMoving: true } });
    await cluster.time.runFor(30_000);
    expect(held(cluster)).toEqual([12, 12, 0, 12]);
    expect(voters(cluster)).toEqual([1, 2, 4]);
    expect(await ask(cluster, 'status')).toMatchObject({
      kind: 'done',
      result: { isMoving: false, moving: 0, stuck: 0 },
    });
    await ask(cluster, 'undrain', { broker: 3 });
    await cluster.time.runFor(120_000);
    expect(held(cluster)).toEqual([9, 9, 9, 9]);
    for (const { failures } of cluster.brokers) expect(failures).toEqual([]);
  });

  test('replaces a long-offline broker if others can take its replicas', async () => {
    const cluster = await FakeMetadataCluster.start({ brokers: 3, tasks: true, replaceAfterMs: 60_000 });
    cluster.join(4);
    await cluster.time.runFor(2_000);
    await createTopic(cluster, [[1, 2, 3]]);
    await createTopic(cluster, [[1, 2, 3, 4]], 'everywhere');
    cluster.network.setLive(brokerId(3), false);
    await cluster.time.runFor(50_000);
    expect(held(cluster)).toEqual([2, 2, 2, 1]);
    await cluster.time.runFor(30_000);
    expect(held(cluster)).toEqual([2, 2, 1, 2]);
    expect(voters(cluster)).toEqual([1, 2, 4]);
    expect(await ask(cluster, 'status')).toMatchObject({ kind: 'done', result: { stuck: 1 } });
  });

  test('gives a new broker its share after a delay, unless rebalancing is disabled', async () => {
    for (const rebalances of [true, false]) {
      const cluster = await FakeMetadataCluster.start({ brokers: 3, tasks: true, rebalances });
      await createTopic(cluster, [
        ...new Array(4).fill([1, 2, 3]),
        ...new Array(4).fill([2, 3, 1]),
        ...new Array(4).fill([3, 1, 2]),
      ]);
      cluster.join(4);
      await cluster.time.runFor(50_000);
      expect(held(cluster)).toEqual([12, 12, 12, 0]);
      await cluster.time.runFor(60_000);
      expect(held(cluster)).toEqual(rebalances ? [9, 9, 9, 9] : [12, 12, 12, 0]);
      await ask(cluster, 'rebalance');
      await cluster.time.runFor(60_000);
      expect(held(cluster)).toEqual([9, 9, 9, 9]);
      const { leaders } = loadOf(cluster.broker(1).controller.image);
      expect(leaders.get(brokerId(4))).toBeGreaterThanOrEqual(3);
    }
  });

  test('grows a single-voter quorum to three once there are three brokers', async () => {
    const cluster = await FakeMetadataCluster.start({ brokers: 1, tasks: true });
    cluster.join(2);
    await cluster.time.runFor(10_000);
    expect(voters(cluster)).toEqual([1]);
    cluster.join(3);
    await cluster.time.runFor(10_000);
    expect(voters(cluster)).toEqual([1, 2, 3]);
  });

  test('shrinks five voters to three but no further, and grows again when brokers return', async () => {
    const cluster = await FakeMetadataCluster.start({ brokers: 5, tasks: true });
    for (const broker of [5, 4, 3]) {
      await ask(cluster, 'drain', { broker });
      await cluster.time.runFor(5_000);
      expect(voters(cluster)).toEqual([1, 2, 3]);
    }
    expect(await ask(cluster, 'status')).toMatchObject({
      result: { brokers: expect.arrayContaining([expect.objectContaining({ broker: 3, keepsVote: true })]) },
    });
    for (const broker of [3, 4, 5]) await ask(cluster, 'undrain', { broker });
    await cluster.time.runFor(5_000);
    expect(voters(cluster)).toEqual([1, 2, 3, 4, 5]);
  });

  test('lets an initial voter join that lost its vote before it registered', async () => {
    const cluster = await FakeMetadataCluster.start({ brokers: 5, absent: 5, tasks: true, replaceAfterMs: 1_000 });
    cluster.network.setLive(brokerId(4), false);
    await cluster.time.runFor(10_000);
    expect(voters(cluster)).toEqual([1, 2, 3]);
    for (const id of [4, 5]) cluster.network.setLive(brokerId(id), true);
    cluster.broker(5).services.start();
    await cluster.time.runFor(10_000);
    expect(cluster.broker(5).controller.image.brokers.get(brokerId(5))).toMatchObject({ metadataReplicaId: 5 });
    expect(voters(cluster)).toEqual([1, 2, 3, 4, 5]);
  });

  test('does not fill a broker that an operator left empty', async () => {
    const cluster = await FakeMetadataCluster.start({ brokers: 3, tasks: true, rebalances: true });
    await cluster.time.runFor(5_000);
    await createTopic(cluster, new Array(12).fill([1, 2]));
    await cluster.time.runFor(120_000);
    expect(held(cluster)).toEqual([12, 12, 0]);
  });

  test('finishes rebalancing across a controller change', async () => {
    const cluster = await FakeMetadataCluster.start({ brokers: 3, tasks: true, rebalances: true });
    await createTopic(cluster, new Array(60).fill([1, 2, 3]));
    cluster.join(4);
    await cluster.time.runUntilTrue(() => held(cluster)[3]! > 23, 120_000);
    cluster.network.elect(METADATA_GROUP_ID, brokerId(2));
    await cluster.time.runFor(60_000);
    expect(held(cluster)[3]).toBeGreaterThan(40);
  });

  test('rejects options without a valid broker', async () => {
    const cluster = await FakeMetadataCluster.start({ tasks: true });
    for (const options of ['', 'null', '{"broker":"1"}']) {
      const answer = await callCommand(cluster.broker(1).services.mover, 'drain', options);
      expect(answer).toMatchObject({ kind: 'refused', message: expect.stringContaining('"broker"') });
    }
  });

  test('serves commands only on the controller', async () => {
    const cluster = await FakeMetadataCluster.start({ tasks: true });
    expect(await callCommand(cluster.broker(2).services.mover, 'status', '{}')).toEqual({ kind: 'elsewhere' });
    expect(await ask(cluster, 'drain', { broker: 9 })).toMatchObject({ kind: 'refused' });
  });
});
