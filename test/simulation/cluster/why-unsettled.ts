import { PartitionStateMachine } from '../../../src/broker/partition/partition-state-machine.ts';
import { METADATA_GROUP_ID } from '../../../src/std/brands.ts';
import { imageOf } from './node-image.ts';
import type { SimulatedNode } from './simulated-node.ts';

export const NOT_COMPACTED = 'is not compacted';

/** Why these nodes are not settled with each other, undefined if they are. */
export function whyUnsettled(nodes: readonly SimulatedNode[], brokerCount = nodes.length): string | undefined {
  const isWhole = nodes.length === brokerCount;
  for (const { brokerId, state } of nodes) if (state !== 'running') return `broker ${brokerId} is ${state}`;
  const images = nodes.map((node) => imageOf(node));
  const image = images[0];
  if (image === undefined) return `broker ${nodes[0]?.brokerId} has no metadata`;
  for (const [at, other] of images.entries()) {
    if (other === undefined) return `broker ${nodes[at]!.brokerId} has no metadata`;
    if (other.topics.size !== image.topics.size) return 'brokers know different topics';
    // A broker that stays broken may never have registered.
    if (isWhole && other.brokers.size !== brokerCount) return `broker ${nodes[at]!.brokerId} knows too few brokers`;
    const store = nodes[at]!.driver?.storeId;
    if (other.brokers.get(nodes[at]!.driver!.brokerId)?.storeId !== store)
      return `broker ${nodes[at]!.brokerId} is not registered with its store`;
    if (isWhole && other.deletionMarkers.size > 0) return `${other.deletionMarkers.size} removed replicas still exist`;
  }
  const metadata = nodes.map(({ driver }) => driver?.get(METADATA_GROUP_ID)).find((group) => group?.role === 'leader');
  if (metadata === undefined) return 'the metadata has no leader';
  for (const { brokerId, storeId } of metadata.membership.voters) {
    const node = nodes.find((each) => each.brokerId === brokerId);
    // Until its replacement is a voter, a lost data directory counts as an offline voter.
    if (node !== undefined && node.driver?.storeId !== storeId) return `a voter of broker ${brokerId} is gone`;
  }
  const groups = [...image.topics.values()].flatMap(({ name, partitions }) =>
    partitions.map((placement) => ({ name: `${name}/${placement.partition}`, ...placement })),
  );
  for (const { name, groupId, replicas, removing } of groups) {
    if (isWhole && removing.length > 0) return `${name} still changes its replicas`;
    const leader = nodes.map(({ driver }) => driver?.get(groupId)).find((group) => group?.role === 'leader');
    if (leader === undefined) return `${name} (group ${groupId}) has no leader`;
    if (!leader.isReady) return `the leader of ${name} (group ${groupId}) is not ready`;
    if (isWhole && leader.inSyncBrokers.length !== replicas.length) {
      return `${name} (group ${groupId}) has ${leader.inSyncBrokers.length} of ${replicas.length} replicas in sync`;
    }
    for (const { brokerId, replicaId } of replicas) {
      const node = nodes.find((each) => each.brokerId === brokerId);
      if (node === undefined) continue;
      const replica = node.driver?.get(groupId);
      if (replica?.replicaId !== replicaId) return `replica ${replicaId} of ${name} is not on broker ${brokerId}`;
      const { stateMachine } = replica;
      if (stateMachine instanceof PartitionStateMachine && stateMachine.hasAllRecords && !stateMachine.isCompacted)
        return `replica ${replicaId} of ${name} ${NOT_COMPACTED}`;
      if (replica.appliedIndex !== leader.lastIndex)
        return `replica ${replicaId} of ${name} is at ${replica.appliedIndex} of ${leader.lastIndex}`;
    }
  }
  return undefined;
}
