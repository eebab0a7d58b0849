/**
 * The only replica of a tiered topic is lost, and a recovery starts it empty. Its new state names none of its objects,
 * but earlier recovery points do. They are the only copy of the lost records, so they have to stay.
 */

import { isTiered } from '../../../src/modules/bucket/backup-keys.ts';
import { decodePoint } from '../../../src/modules/bucket/point.ts';
import { expandPoint } from '../../support/expand-point.ts';
import { recover } from '../cluster/recovery-operator.ts';
import { FAILED_UPLOADS_MS } from '../cluster/simulated-backup.ts';
import { Violation } from '../raft-oracle.ts';
import type { SimulatedBucket } from '../simulated-object-store.ts';
import { formBackedUpCluster } from './backed-up-stage.ts';
import type { StoryCluster } from './story-cluster.ts';
import { fillTieredTopic, STEP_MS, TIERED_CONFIGS, TOPIC } from './tiered-topic.ts';

/** Longer than a new leader waits before it deletes the objects of earlier ones. */
const SWEPT_MS = FAILED_UPLOADS_MS + 28_000;
/** More than the simulated backup keeps without thinning them out. */
const LATER_POINTS = 10;
const POINT = /^(.*\/)points\/0*[1-9]/;

export async function recoveredTieredTopic(seed: number): Promise<void> {
  const { cluster, backup } = await formBackedUpCluster(seed);
  const { random, time, client, oracle } = cluster;
  const victim = random.pick(cluster.nodes);
  await cluster.createTopic(TOPIC, TIERED_CONFIGS, [victim.brokerId]);
  await fillTieredTopic(cluster);
  victim.wipe(random);
  victim.start();
  await time.runFor(10_000);

  oracle.rewound(cluster.groupIdOf(TOPIC)!, 0, 0);
  await cluster.settle(recover(client, []), STEP_MS, 'The recovery does not end');
  const lastWithRecords = await lastPointWithTieredKeys(cluster, backup.bucket);
  for (let point = 0; point < LATER_POINTS; point++) {
    await cluster.append(TOPIC, random.bytes(100), STEP_MS, 'The empty partition accepts no record');
    await time.runFor(500);
  }
  await time.runFor(SWEPT_MS);

  if (backup.bucket.contentOf(lastWithRecords) === undefined)
    throw new Violation('The last recovery point that has the lost records was thinned out');
  const named = backup.bucket.keys().flatMap((key) => tieredKeysOf(backup.bucket, key));
  const missing = named.find((key) => backup.bucket.contentOf(key) === undefined);
  if (missing !== undefined) throw new Violation(`A recovery point lacks ${missing}`);
}

/** Waits until a newer recovery point names no tiered object. */
async function lastPointWithTieredKeys(cluster: StoryCluster, bucket: SimulatedBucket): Promise<string> {
  const points = (): string[] =>
    bucket
      .keys()
      .filter((key) => POINT.test(key))
      .sort();
  const hasTieredKeys = (key: string): boolean => tieredKeysOf(bucket, key).length > 0;
  await cluster.until(() => !hasTieredKeys(points().at(-1)!), STEP_MS, 'The backup does not follow the recovery');
  const last = points().findLast(hasTieredKeys);
  if (last === undefined) throw new Violation('No recovery point has the lost records');
  return last;
}

/** Empty unless `key` is that of a recovery point. */
function tieredKeysOf(bucket: SimulatedBucket, key: string): string[] {
  const folder = POINT.exec(key)?.[1];
  if (folder === undefined) return [];
  const { objects } = expandPoint(decodePoint(bucket.contentOf(key)!), (name) => bucket.contentOf(folder + name));
  return [...objects.keys()].filter(isTiered).map((name) => folder + name);
}
