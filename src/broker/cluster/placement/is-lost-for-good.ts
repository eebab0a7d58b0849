import { majority } from '../../../raft/core/quorum.ts';
import type { GroupId } from '../../../std/brands.ts';
import type { MetadataImage, PartitionPlacement } from '../metadata/metadata-image.ts';

/**
 * Whether a leaderless partition has lost a majority of its data directories, and so waits for an operator. One that
 * has lost exactly half is recovered automatically. Replacement replicas do not count, because they vote only after
 * catching up from a leader.
 */
export function isLostForGood(
  { retiredStores }: Pick<MetadataImage, 'retiredStores'>,
  { replicas, removing, movedFrom }: PartitionPlacement,
): boolean {
  const lost = [...replicas, ...removing].filter(({ storeId }) => retiredStores.has(storeId));
  const voters = movedFrom ?? replicas.map(({ brokerId }) => brokerId);
  const gone = voters.filter((broker) => lost.some(({ brokerId }) => brokerId === broker));
  return gone.length >= majority(voters.length);
}

/** The groups for which {@link isLostForGood} holds. Meaningful only for those without a leader. */
export function lostGroups(image: Pick<MetadataImage, 'retiredStores' | 'topics'>): ReadonlySet<GroupId> {
  if (image.retiredStores.size === 0) return new Set();
  const placements = [...image.topics.values()].flatMap(({ partitions }) => partitions);
  return new Set(placements.filter((each) => isLostForGood(image, each)).map(({ groupId }) => groupId));
}
