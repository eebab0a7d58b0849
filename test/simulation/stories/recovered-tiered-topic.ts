/**
 * The only replica of a tiered topic is lost, and a recovery starts it empty. Its new state names none of its objects,
 * but earlier recovery points do. They are the only copy of the lost records, so they have to stay.
 */
import { isTiered } from '../../../src/backup/backup-keys.ts';
import { decodePoint } from '../../../src/backup/point.ts';
import { recover } from '../cluster/recovery-operator.ts';
import { Violation } from '../raft-oracle.ts';
import { LATE_MS, type SimulatedBucket } from '../simulated-object-store.ts';
import { formBackedUpCluster } from './backed-up-stage.ts';
import { fillTieredTopic, STEP_MS, TIERED_CONFIGS, TOPIC } from './tiered-topic.ts';

/** Longer than a new leader waits before it deletes the objects of earlier ones. */
const SWEPT_MS = 1.5 * LATE_MS;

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
  await cluster.append(TOPIC, random.bytes(100), STEP_MS, 'The empty partition takes no record');
  await time.runFor(SWEPT_MS);

  const named = tieredKeysOfPoints(backup.bucket);
  if (named.length === 0) throw new Violation('No recovery point has the lost records');
  const missing = named.find((key) => backup.bucket.contentOf(key) === undefined);
  if (missing !== undefined) throw new Violation(`A recovery point lacks ${missing}`);
}

function tieredKeysOfPoints(bucket: SimulatedBucket): string[] {
  return bucket.keys().flatMap((key) => {
    const folder = /^(.*\/)points\/0*[1-9]/.exec(key)?.[1];
    if (folder === undefined) return [];
    const { objects } = decodePoint(bucket.contentOf(key)!);
    return [...objects.keys()].filter(isTiered).map((name) => folder + name);
  });
}
