/** Deletion markers. A broker deletes a replica only if it has one. */
import type { PartitionPlacement, ReplicaPlacement, Tombstone } from '../metadata-image.ts';
import type { MetadataState } from '../metadata-state.ts';

/** Skips retired data directories, which could never confirm the deletion. */
export function tombstonesOf(
  state: MetadataState,
  partition: PartitionPlacement,
  replicas: readonly ReplicaPlacement[],
): Tombstone[] {
  return replicas
    .filter((replica) => !state.retiredStores.has(replica.storeId))
    .map((replica) => ({ ...replica, groupId: partition.groupId }));
}

export function withTombstones(state: MetadataState, tombstones: readonly Tombstone[]): MetadataState['tombstones'] {
  return state.tombstones.withChanges(tombstones.map((tombstone) => [tombstone.replicaId, tombstone]));
}
