/** The bucket acknowledges the first tiered uploads but stores nothing. Their records must stay on the disks. */
import { TIER } from '../../../src/broker/partition/tier/tiered-extent.ts';
import type { SimulatedNode } from '../cluster/simulated-node.ts';
import { readAll, STEP_MS, TOPIC, writeTieredTopic } from './tiered-topic.ts';

/** A quarter of the topic. */
const LOCAL_BYTES_MAX = 50_000;

export async function swallowedUploads(seed: number): Promise<void> {
  let uploads = 0;
  const { cluster } = await writeTieredTopic(seed, ({ bucket }) => {
    bucket.swallows = (key) => key.includes(TIER) && ++uploads <= 2;
  });
  const isRelieved = (node: SimulatedNode): boolean =>
    cluster.replicaOf(node, TOPIC)!.stateMachine.storedBytes!() < LOCAL_BYTES_MAX;
  await cluster.until(() => cluster.nodes.every(isRelieved), STEP_MS, 'The records do not leave the disks');
  await cluster.settle(readAll(cluster), STEP_MS, 'Acknowledged records cannot be read');
}
