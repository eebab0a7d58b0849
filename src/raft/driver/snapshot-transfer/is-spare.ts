import { METADATA_GROUP_ID, type ReplicaId } from '../../../std/brands.ts';
import { isVoter } from '../../core/membership.ts';
import type { GroupReplica } from '../group-replica.ts';

/** True for a replica that is still being added. Never for the metadata, which non-voters need too. */
export function isSpare({ groupId, membership }: GroupReplica, replica: ReplicaId): boolean {
  return groupId !== METADATA_GROUP_ID && !isVoter(membership, replica);
}
