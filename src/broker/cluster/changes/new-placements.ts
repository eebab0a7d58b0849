import { assert } from '../../../std/assert.ts';
import { groupId, replicaId } from '../../../std/brands.ts';
import type { PartitionPlacement, ReplicaPlacement } from '../metadata/metadata-image.ts';
import type { MetadataState } from '../metadata/metadata-state.ts';
import type { PartitionBrokers } from './partition-brokers.ts';

export interface NewPlacements {
  readonly placements: readonly PartitionPlacement[];
  readonly nextGroupId: number;
  readonly nextReplicaId: number;
}

/** Allocates group and replica ids. Returns undefined if a broker is not registered. */
export function newPlacements(
  state: MetadataState,
  firstPartition: number,
  partitions: PartitionBrokers,
): NewPlacements | undefined {
  let { nextGroupId, nextReplicaId } = state;
  const placements: PartitionPlacement[] = [];
  for (const [index, brokers] of partitions.entries()) {
    const replicas: ReplicaPlacement[] = [];
    for (const id of brokers) {
      const broker = state.registrations.get(id);
      if (broker === undefined) return undefined;
      replicas.push({ replicaId: replicaId(nextReplicaId++), brokerId: id, storeId: broker.storeId });
    }
    assert(replicas.length > 0, 'A partition has no replicas');
    assert(new Set(brokers).size === brokers.length, 'A partition is placed twice on one broker');
    placements.push({
      partition: firstPartition + index,
      groupId: groupId(nextGroupId++),
      replicas,
      version: 0,
      removing: [],
    });
  }
  return { placements, nextGroupId, nextReplicaId };
}
