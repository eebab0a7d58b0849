import { brokersOf, type PartitionPlacement, type ReplicaPlacement } from '../metadata/metadata-image.ts';

/**
 * The replicas that a partition was created with. Its target can change before their brokers have seen it, and the group
 * gets no leader unless they still start as its voters.
 *
 * Undefined unless the pending changes account for the whole version. Any other change may have dropped a first replica,
 * and a wrong set of voters could elect an empty leader.
 */
export function firstReplicasOf(placement: PartitionPlacement): readonly ReplicaPlacement[] | undefined {
  const { replicas, removing, movedFrom, version } = placement;
  if (version !== leastPendingChanges(placement)) return undefined;
  const oldestFirst = [...replicas, ...removing].sort((some, other) => some.replicaId - other.replicaId);
  return oldestFirst.slice(0, (movedFrom ?? replicas).length);
}

/** Never more than the number of changes since the group last reached its target. */
function leastPendingChanges(placement: PartitionPlacement): number {
  const { removing, movedFrom } = placement;
  // Without a reassignment, each outgoing replica is that of one lost data directory.
  if (movedFrom === undefined) return removing.length;
  // A single reassignment leaves one replica on each broker, and removes only from the original ones.
  const brokers = [...brokersOf(placement), ...brokersOf({ replicas: removing })];
  const isSingle =
    new Set(brokers).size === brokers.length && removing.every(({ brokerId }) => movedFrom.includes(brokerId));
  return isSingle ? 1 : 2;
}
