import { METADATA_GROUP_ID, type ReplicaId } from '../../../std/brands.ts';
import { majority } from '../../core/quorum.ts';
import type { GroupReplica } from '../group-replica.ts';
import { isSpare } from './is-spare.ts';

/**
 * Each urgency has its own slots for snapshot transfers, so that none waits for hours behind a lower one. `metadata`: the
 * follower's broker cannot start without it. `blocking`: the group rejects writes. `spare`: the follower is still being added.
 */
export type Urgency = 'metadata' | 'blocking' | 'ordinary' | 'spare';

export function urgencyOf(replica: GroupReplica, follower: ReplicaId, inSyncCount: number): Urgency {
  if (replica.groupId === METADATA_GROUP_ID) return 'metadata';
  const voters = replica.membership.voters.length;
  const needed = Math.max(majority(voters), Math.min(voters, replica.stateMachine.inSyncMin ?? 1));
  if (inSyncCount < needed) return 'blocking';
  return isSpare(replica, follower) ? 'spare' : 'ordinary';
}
