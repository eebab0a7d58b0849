import type { NamedGroup } from '../../admin-api/cluster-event.ts';
import { type BrokerId, type GroupId, METADATA_GROUP_ID } from '../../std/brands.ts';
import type { MetadataImage } from '../cluster/metadata/metadata-image.ts';

export interface PlacedGroup {
  readonly name: NamedGroup;
  readonly replicas: readonly { readonly brokerId: BrokerId }[];
}

/** Maps Raft group ids to topics and partitions. */
export function placedGroups({ topics, brokers }: MetadataImage): ReadonlyMap<GroupId, PlacedGroup> {
  const groups = new Map<GroupId, PlacedGroup>();
  groups.set(METADATA_GROUP_ID, { name: { topic: null, partition: null }, replicas: [...brokers.values()] });
  for (const { name: topic, partitions } of topics.values()) {
    for (const { groupId, partition, replicas } of partitions)
      groups.set(groupId, { name: { topic, partition }, replicas });
  }
  return groups;
}
