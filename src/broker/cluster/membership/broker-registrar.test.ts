import { expect, test } from 'vitest';
import { FakeMetadataCluster } from '../../../../test/fakes/fake-metadata-cluster.ts';
import { HIGHEST_FEATURE_LEVEL } from '../../../std/feature-level.ts';

test('a broker that is too old for the cluster says so once, and registers after its upgrade', async () => {
  const levels = [0, 0, 0, 1].map((behind) => HIGHEST_FEATURE_LEVEL - behind);
  const cluster = await FakeMetadataCluster.start({ tasks: true, levels });
  const { id } = cluster.join(4);
  await cluster.time.runFor(20_000);
  expect(cluster.broker(1).controller.image.brokers.has(id)).toBe(false);
  expect(cluster.warnings).toEqual([
    expect.stringContaining(`Broker 4 does not support feature level ${HIGHEST_FEATURE_LEVEL}`),
  ]);
  cluster.upgrade(id);
  await cluster.time.runFor(1_000);
  expect(cluster.broker(1).controller.image.brokers.has(id)).toBe(true);
});
