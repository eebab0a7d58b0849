/** Describes a replica whose group has no leader, and makes it the leader without an election. */
import type { Appointment } from '../core/types.ts';
import type { ReplicaReport, SeenSurvivor } from '../raft-group.ts';
import type { DriverContext } from './driver-context.ts';
import type { GroupReplica } from './group-replica.ts';

export function reportReplica({ brokerId, storeId }: DriverContext, replica: GroupReplica): ReplicaReport {
  const { core, replicaId } = replica;
  const member = { replicaId, brokerId, storeId };
  if (replica.damage?.kind === 'identity' && core === undefined) return { kind: 'voteForgotten', member };
  if (core === undefined || core.leaderId !== 0) return { kind: 'busy' };
  if (replica.stateLost !== undefined) return { kind: 'stateLost', member, term: core.term };
  if (replica.frozen || replica.initialState !== undefined) return { kind: 'busy' };
  const { term, commitIndex, lastIndex, quarantined, possibleMemberships: memberships, uncommittedTerms: terms } = core;
  return {
    kind: 'survivor',
    survivor: { ...member, isIntact: !quarantined, term, commitIndex, lastIndex, terms, memberships },
  };
}

/** Within a pass. False if the replica has changed since `seen` was reported. */
export function appointLeader(
  context: DriverContext,
  replica: GroupReplica,
  seen: SeenSurvivor,
  appointment: Appointment,
): boolean {
  const now = reportReplica(context, replica);
  if (now.kind !== 'survivor') return false;
  const { replicaId, term, lastIndex } = now.survivor;
  if (replicaId !== seen.replicaId || term !== seen.term || lastIndex !== seen.lastIndex) return false;
  context.step(replica, { kind: 'appoint', nowMs: context.nowMs, appointment });
  return true;
}
