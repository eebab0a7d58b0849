import { METADATA_GROUP_ID, type ReplicaId } from '../../std/brands.ts';
import { isVoter } from '../core/membership.ts';
import type { GroupReplica } from './group-replica.ts';

/** Whether a replica of this group is one that is only being added. Brokers need the metadata also where they do not vote. */
export function isSpare({ groupId, membership }: GroupReplica, replica: ReplicaId): boolean {
  return groupId !== METADATA_GROUP_ID && !isVoter(membership, replica);
}
