/** Random reassignments, changes of the preferred leader, and draining or undraining of brokers. */
import { encodeMetadataCommand } from '../../../src/broker/cluster/metadata/metadata-command.ts';
import { METADATA_GROUP_ID } from '../../../src/std/brands.ts';
import type { SeededRandom } from '../../../src/std/seeded-random.ts';
import { imageOf } from './node-image.ts';
import type { SimulatedNode } from './simulated-node.ts';

const DRAINS = 0.3;

/** Proposes a reassignment at the controller. Returns false if there is no controller or nothing to move. */
export function reassign(nodes: readonly SimulatedNode[], random: SeededRandom, log: (line: string) => void): boolean {
  const controller = nodes.find(({ driver }) => driver?.get(METADATA_GROUP_ID)?.role === 'leader');
  const image = controller === undefined ? undefined : imageOf(controller);
  const group = controller?.driver?.get(METADATA_GROUP_ID);
  if (image === undefined || group?.isReady !== true || image.topics.size === 0) return false;
  if (random.chance(DRAINS)) {
    const brokerId = random.pick([...image.brokers.keys()]);
    const isDrained = !image.drained.has(brokerId);
    log(`broker ${brokerId} is ${isDrained ? 'drained' : 'undrained'}`);
    group.propose(
      encodeMetadataCommand({ kind: 'drainBroker', brokerId, isDrained }, image.featureLevel),
      () => undefined,
    );
    return true;
  }
  const topic = random.pick([...image.topics.values()]);
  const placement = random.pick(topic.partitions);
  const held = placement.replicas.map(({ brokerId }) => brokerId);
  const others = [...image.brokers.keys()].filter((brokerId) => !held.includes(brokerId));
  // A partition often returns to a broker that has not deleted its old replica yet.
  const target = random.shuffle(held);
  if (others.length > 0) target[random.below(target.length)] = random.pick(others);
  log(`reassign ${topic.name}/${placement.partition} from ${held} to ${target}`);
  const partitions = [
    { topicId: topic.topicId, partition: placement.partition, version: placement.version, brokerIds: target },
  ];
  group.propose(encodeMetadataCommand({ kind: 'setReplicas', partitions }, image.featureLevel), () => undefined);
  return true;
}
