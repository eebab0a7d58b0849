import type { RaftGroup, RaftGroups } from '../../../raft/raft-group.ts';
import { type GroupId, METADATA_GROUP_ID } from '../../../std/brands.ts';
import type { Cluster } from '../cluster.ts';
import { isLostForGood } from './is-lost-for-good.ts';

/**
 * A group in which this broker replaces its own lost replica, and has not yet taken over its vote. It is found in the
 * metadata, because a new replica knows no members until its leader has begun to fill it.
 */
export function unfilledSuccessor(
  { image, brokerId }: Pick<Cluster, 'image' | 'brokerId'>,
  raft: Pick<RaftGroups, 'get' | 'leaderOf'>,
): GroupId | undefined {
  const isOwn = (replica: { readonly brokerId: number }): boolean => replica.brokerId === brokerId;
  const hasPredecessor = ({ membership: { voters, votersOutgoing }, replicaId }: RaftGroup): boolean =>
    [...voters, ...votersOutgoing].some((voter) => isOwn(voter) && voter.replicaId !== replicaId);
  const metadata = raft.get(METADATA_GROUP_ID);
  if (metadata !== undefined && hasPredecessor(metadata)) return METADATA_GROUP_ID;
  for (const { partitions } of image.topics.values()) {
    for (const placement of partitions) {
      const { groupId, replicas, removing } = placement;
      const successor = removing.some(isOwn) ? replicas.find(isOwn) : undefined;
      if (successor === undefined) continue;
      if (raft.leaderOf(groupId) === undefined && isLostForGood(image, placement)) continue;
      // Until the replacement is recorded, the next lost disk would look like a lost majority. With another broker's
      // retired directory in the target it stays open, so the vote has to do.
      if (replicas.every(({ storeId }) => !image.retiredStores.has(storeId))) return groupId;
      const group = raft.get(groupId);
      const votes = group?.membership.voters.some(({ replicaId }) => replicaId === successor.replicaId);
      if (group === undefined || !votes || hasPredecessor(group)) return groupId;
    }
  }
  return undefined;
}
