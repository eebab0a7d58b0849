/** A tiered topic is restored during crashes and bucket outages. Its records must be readable without local copies. */
import { imageOf } from '../cluster/node-image.ts';
import { Violation } from '../raft-oracle.ts';
import { restoreTopic } from './backed-up-stage.ts';
import { RECORDS, readAll, STEP_MS, TOPIC, writeTieredTopic } from './tiered-topic.ts';

export async function restoredTieredTopic(seed: number): Promise<void> {
  const { cluster, backup } = await writeTieredTopic(seed);
  const { nodes, random, time } = cluster;
  const written = await cluster.settle(readAll(cluster), STEP_MS, 'The records cannot be read');
  await cluster.deleteTopic(TOPIC);
  await time.runFor(2_000);
  // Less than the records take, beside disk.free.min.bytes.
  for (const { disk } of nodes) disk.capacityBytes = disk.usedBytes + written.length;
  await restoreTopic(cluster, { topic: TOPIC });

  for (const { disk } of nodes) disk.capacityBytes *= 100;
  let hereBytes = 0;
  const isComplete = (): boolean => {
    const { topicId } = imageOf(nodes[0]!)?.topics.get(TOPIC) ?? {};
    for (const node of nodes) {
      hereBytes = Math.max(hereBytes, cluster.replicaOf(node, TOPIC)?.stateMachine.storedBytes?.() ?? 0);
    }
    return nodes.every((node) => imageOf(node)?.restoredTopics.get(topicId ?? '')?.isComplete === true);
  };
  for (let faults = random.below(3); faults > 0; faults--) {
    backup.bucket.faults.unavailable = random.chance(0.3);
    const node = random.pick(nodes);
    node.crash(random, random.chance(0.5));
    await time.runFor(random.below(1_000));
    node.start();
    isComplete();
  }
  backup.bucket.faults.unavailable = false;
  await cluster.until(isComplete, 2 * STEP_MS, 'The restore does not end');
  if (hereBytes > 0) throw new Violation(`A broker had ${hereBytes} bytes of the restored topic`);
  cluster.oracle.restored(cluster.groupIdOf(TOPIC)!, RECORDS);
  const restored = await cluster.settle(readAll(cluster), STEP_MS, 'The restored records cannot be read');
  if (!restored.equals(written)) throw new Violation('The restored records differ');
}
