import { expect, test } from 'vitest';
import { FakeMetadataCluster } from '../../../../test/fakes/fake-metadata-cluster.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { brokerId } from '../../../std/brands.ts';
import { FLOOR_LEVEL } from '../../../std/feature-level.ts';
import { SILENT_LOG } from '../../../std/log.ts';
import { floorTask } from './floor.ts';

const OLD_LEVEL = FLOOR_LEVEL - 1;

/** Broker 1 is the controller. The brokers that are not upgraded support the floor, but have not been raised to it. */
async function partlyUpgraded(upgraded: readonly number[]) {
  const cluster = await FakeMetadataCluster.start({ levels: [OLD_LEVEL, OLD_LEVEL, OLD_LEVEL] });
  const stopped: string[] = [];
  for (const { raft } of cluster.brokers) raft.highestFeatureLevel = FLOOR_LEVEL;
  for (const id of upgraded) {
    cluster.upgrade(id);
    const fail = (error: unknown) => stopped.push(`${error}`);
    floorTask({ ...cluster.broker(id), brokerId: brokerId(id), timers: cluster.time, log: SILENT_LOG, fail }).start();
  }
  const level = () => cluster.broker(1).controller.image.featureLevel;
  return { cluster, stopped, level };
}

test.each([1, 2])('broker %i stops beside an older version, and names the step', async (id) => {
  const { cluster, stopped, level } = await partlyUpgraded([id]);
  await cluster.time.runFor(10_000);
  expect(stopped).toEqual([expect.stringContaining('run flotilla cluster raise')]);
  expect(level()).toBe(OLD_LEVEL);
});

test('no change raises the level while an older version is connected', async () => {
  const { cluster, level } = await partlyUpgraded([1, 2]);
  const allocated = await cluster.time.settle(cluster.broker(2).controller.allocateProducerId(1_000));
  expect(allocated.errorCode).not.toBe(ErrorCode.NONE);
  expect(level()).toBe(OLD_LEVEL);
});

test('a quorum raises the level once the older version is gone', async () => {
  const { cluster, stopped, level } = await partlyUpgraded([1, 2]);
  cluster.network.setLive(brokerId(3), false);
  await cluster.time.runFor(10_000);
  expect([level(), stopped]).toEqual([FLOOR_LEVEL, []]);
});
