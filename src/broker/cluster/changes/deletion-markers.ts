/** Deletion markers. A broker deletes a replica only if it has one. */
import type { DeletionMarker, PartitionPlacement, ReplicaPlacement } from '../metadata/metadata-image.ts';
import type { MetadataState } from '../metadata/metadata-state.ts';

/** Skips retired data directories, which could never confirm the deletion. */
export function deletionMarkersOf(
  state: MetadataState,
  partition: PartitionPlacement,
  replicas: readonly ReplicaPlacement[],
): DeletionMarker[] {
  return replicas
    .filter((replica) => !state.retiredStores.has(replica.storeId))
    .map((replica) => ({ ...replica, groupId: partition.groupId }));
}

export function withDeletionMarkers(
  state: MetadataState,
  deletionMarkers: readonly DeletionMarker[],
): MetadataState['deletionMarkers'] {
  return state.deletionMarkers.withChanges(deletionMarkers.map((marker) => [marker.replicaId, marker]));
}
