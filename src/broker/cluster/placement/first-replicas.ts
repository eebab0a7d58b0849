import type { MetadataImage, PartitionPlacement, ReplicaPlacement } from '../metadata/metadata-image.ts';

/**
 * The replicas that a partition was created with. Its target can change before their brokers have seen it, and the group
 * gets no leader unless they still start as its voters.
 *
 * Undefined unless the pending changes account for the whole version. Any other change may have dropped a first replica,
 * and a wrong set of voters could elect an empty leader.
 */
export function firstReplicasOf(
  { retiredStores }: Pick<MetadataImage, 'retiredStores'>,
  placement: PartitionPlacement,
): readonly ReplicaPlacement[] | undefined {
  const { replicas, removing, movedFrom, version } = placement;
  const oldestFirst = [...replicas, ...removing].sort((some, other) => some.replicaId - other.replicaId);
  // Stored metadata may be from a recovery that appointed a leader without waiting for the outgoing replicas.
  if (movedFrom !== undefined && oldestFirst.some(({ storeId }) => retiredStores.has(storeId))) return undefined;
  if (version !== leastPendingChanges(placement)) return undefined;
  return oldestFirst.slice(0, (movedFrom ?? replicas).length);
}

/** Never more than the number of changes since the group last reached its target. */
function leastPendingChanges({ removing, movedFrom }: PartitionPlacement): number {
  // Without a reassignment, each outgoing replica is that of one lost data directory.
  if (movedFrom === undefined) return removing.length;
  // A single reassignment removes replicas only from the original brokers.
  return removing.every(({ brokerId }) => movedFrom.includes(brokerId)) ? 1 : 2;
}
