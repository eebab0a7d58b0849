import { describe, expect, test } from 'vitest';
import { FakeMetadataCluster } from '../../../../test/fakes/fake-metadata-cluster.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { type BrokerId, brokerId, METADATA_GROUP_ID } from '../../../std/brands.ts';
import { FLOOR_LEVEL, HIGHEST_FEATURE_LEVEL } from '../../../std/feature-level.ts';
import type { Outcome } from '../controller/change-outcomes.ts';
import { StoreReplacedError } from '../membership/broker-registrar.ts';
import { refuseStore } from '../membership/store-policy.ts';
import { decodeMetadataCommand } from '../metadata/metadata-command.ts';
import { decodeMetadataState, encodeMetadataState } from '../metadata/metadata-state-codec.ts';

const [OLD, NEW] = [FLOOR_LEVEL, HIGHEST_FEATURE_LEVEL];
const OPTIONS = { validateOnly: false, timeoutMs: 10_000 };

function raise(cluster: FakeMetadataCluster, level: number, at = 2, options = OPTIONS): Promise<Outcome> {
  return cluster.time.settle(cluster.broker(at).controller.raiseFeatureLevel(level, options));
}

function unregister(cluster: FakeMetadataCluster, id: number, at = 2): Promise<Outcome> {
  return cluster.time.settle(cluster.broker(at).controller.unregisterBroker(brokerId(id), { timeoutMs: 10_000 }));
}

function levels(cluster: FakeMetadataCluster): number[] {
  return cluster.brokers.map(({ controller }) => controller.image.featureLevel);
}

/** A cluster formed by the latest release, with some brokers upgraded since. */
async function upgradedCluster(options: { brokers?: number; tasks?: boolean; upgraded: readonly number[] }) {
  const { upgraded, ...rest } = options;
  const cluster = await FakeMetadataCluster.start({ ...rest, levels: new Array(options.brokers ?? 3).fill(OLD) });
  for (const id of upgraded) cluster.upgrade(id);
  return cluster;
}

/** The latest release can decode only data of its own level. */
function expectReleasedForm(cluster: FakeMetadataCluster): void {
  for (const { payload } of cluster.network.sharedGroup(METADATA_GROUP_ID).entries) {
    if (payload !== undefined) decodeMetadataCommand(payload, OLD);
  }
  for (const { controller } of cluster.brokers) decodeMetadataState(encodeMetadataState(controller.image), OLD);
}

describe('The feature level', () => {
  test('of a new cluster is the highest that its voters support', async () => {
    expect(levels(await FakeMetadataCluster.start())).toEqual(new Array(3).fill(HIGHEST_FEATURE_LEVEL));
    expect(levels(await FakeMetadataCluster.start({ levels: [NEW, NEW, OLD] }))).toEqual([OLD, OLD, OLD]);
  });

  test('of an upgraded cluster stays until it is raised, and so does the stored format', async () => {
    const cluster = await upgradedCluster({ upgraded: [1, 2, 3], tasks: true });
    cluster.join(4);
    await cluster.time.runFor(30_000);
    expect(levels(cluster)).toEqual([OLD, OLD, OLD, OLD]);
    expectReleasedForm(cluster);
    expect(await raise(cluster, NEW, 4)).toEqual({ errorCode: ErrorCode.NONE, errorMessage: null });
    expect(levels(cluster)).toEqual([NEW, NEW, NEW, NEW]);
    const { image } = cluster.broker(1).controller;
    expect(() => decodeMetadataState(encodeMetadataState(image), OLD)).toThrow(`is at feature level ${NEW}`);
    const raised = cluster.network.sharedGroup(METADATA_GROUP_ID).entries.at(-1)!.payload!;
    expect(() => decodeMetadataCommand(raised, OLD)).toThrow('start a newer version');
  });

  test('is not raised while a registered broker is too old or offline, and the error names that broker', async () => {
    const cluster = await upgradedCluster({ upgraded: [1, 2] });
    const refusal = { errorCode: ErrorCode.INVALID_UPDATE_VERSION };
    expect(await raise(cluster, NEW)).toMatchObject({
      ...refusal,
      errorMessage: expect.stringContaining('Broker 3 supports'),
    });
    cluster.upgrade(3);
    cluster.network.setLive(brokerId(3), false);
    const away = await raise(cluster, NEW);
    expect(away).toMatchObject({ ...refusal, errorMessage: expect.stringContaining('Broker 3 is not connected') });
    cluster.network.setLive(brokerId(3), true);
    expect(await raise(cluster, NEW, 2, { ...OPTIONS, validateOnly: true })).toMatchObject({
      errorCode: ErrorCode.NONE,
    });
    expect(levels(cluster)).toEqual([OLD, OLD, OLD]);
    expectReleasedForm(cluster);
    expect(await raise(cluster, NEW)).toMatchObject({ errorCode: ErrorCode.NONE });
    expect(await raise(cluster, OLD)).toMatchObject({
      ...refusal,
      errorMessage: expect.stringContaining('cannot be lowered'),
    });
    expect(levels(cluster)).toEqual([NEW, NEW, NEW]);
  });

  test('keeps out brokers that do not support it', async () => {
    const { stateMachine } = (await FakeMetadataCluster.start()).broker(1);
    const peer = { brokerId: brokerId(4), storeId: 'store-4', featureLevel: OLD };
    expect(refuseStore(stateMachine, peer, () => undefined)).toContain('needs a newer version');
    const unraised = { image: stateMachine.image.with({ featureLevel: OLD - 1 }), floorLevel: OLD };
    expect(refuseStore(unraised, { ...peer, featureLevel: OLD - 1 }, () => undefined)).toContain('stop all brokers');
    expect(
      refuseStore(stateMachine, { ...peer, featureLevel: HIGHEST_FEATURE_LEVEL }, () => undefined),
    ).toBeUndefined();
  });
});

describe('Unregistering a broker', () => {
  const DONE = { errorCode: ErrorCode.NONE, errorMessage: null };
  const refused = (reason: string) => ({
    errorCode: ErrorCode.INVALID_REQUEST,
    errorMessage: expect.stringContaining(reason),
  });

  test('that is gone for good lets the others raise the level, in a form that the latest release reads', async () => {
    const cluster = await upgradedCluster({ brokers: 3, upgraded: [1, 2, 3], tasks: true });
    cluster.join(4);
    await cluster.time.runFor(5_000);
    cluster.network.setLive(brokerId(4), false);
    expect(await raise(cluster, NEW)).toMatchObject({ errorCode: ErrorCode.INVALID_UPDATE_VERSION });
    expect(await unregister(cluster, 4)).toEqual(DONE);
    expect(await unregister(cluster, 4)).toMatchObject({ errorCode: ErrorCode.BROKER_ID_NOT_REGISTERED });
    expectReleasedForm(cluster);
    const { image } = cluster.broker(1).controller;
    expect([...image.brokers.keys()]).toEqual([1, 2, 3]);
    expect([...decodeMetadataState(encodeMetadataState(image)).brokers.keys()]).toEqual([1, 2, 3]);
    await cluster.time.runFor(5_000);
    expect(cluster.network.sharedGroup(METADATA_GROUP_ID).membership.learners).toEqual([]);
    expect(await raise(cluster, NEW)).toEqual(DONE);

    // The old data directory stays retired. An empty one joins as a new broker.
    cluster.network.setLive(brokerId(4), true);
    await cluster.time.runFor(5_000);
    expect(cluster.broker(4).failures[0]).toBeInstanceOf(StoreReplacedError);
    const back = cluster.replaceStore(4, 'empty-store');
    await cluster.time.runFor(5_000);
    expect(back.failures).toEqual([]);
    expect(cluster.broker(1).controller.image.brokers.get(brokerId(4))).toMatchObject({ storeId: 'empty-store' });
    cluster.network.setLive(brokerId(4), false);
    expect(await unregister(cluster, 4)).toEqual(DONE);
  });

  test('is rejected while it is running, is a metadata voter or holds replicas', async () => {
    const cluster = await FakeMetadataCluster.start({ tasks: true });
    cluster.join(4);
    await cluster.time.runFor(5_000);
    const brokerIds = [4, 1, 2].map((id): BrokerId => brokerId(id));
    const topic = { name: 'orders', partitionCount: -1, replicationFactor: -1, configs: [] };
    const assignments = [{ partition: 0, brokerIds }];
    await cluster.time.settle(cluster.broker(1).controller.createTopics([{ ...topic, assignments }], OPTIONS));
    expect(await unregister(cluster, 4)).toMatchObject(refused('is running'));
    expect(await unregister(cluster, 9)).toMatchObject({ errorCode: ErrorCode.BROKER_ID_NOT_REGISTERED });
    cluster.network.setLive(brokerId(4), false);
    expect(await unregister(cluster, 4)).toMatchObject(refused('holds replicas of 1 partitions, such as orders-0'));
    cluster.network.setLive(brokerId(3), false);
    expect(await unregister(cluster, 3)).toMatchObject(refused('flotilla drain 3'));
    expect(cluster.broker(1).controller.image.brokers.size).toBe(4);
  });
});
