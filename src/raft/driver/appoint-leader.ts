/** Describes a replica whose group has no leader, and makes it the leader without an election. */
import { logIndex } from '../../std/brands.ts';
import { ENTRY_KIND } from '../../wal/replica-storage.ts';
import type { Appointment } from '../core/types.ts';
import type { ReplicaReport, SeenSurvivor } from '../raft-group.ts';
import type { AppliedEntry } from '../state-machine.ts';
import type { DriverContext } from './driver-context.ts';
import type { GroupReplica } from './group-replica.ts';

const READ_BYTES = 2 ** 20;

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

export async function* unappliedCommands(context: DriverContext, replica: GroupReplica): AsyncGenerator<AppliedEntry> {
  const { storage } = context;
  const { replicaId, appliedIndex, lastIndex } = replica;
  const lastTerm = storage.termAt(replicaId, lastIndex);
  const isSameLog = (): boolean => !replica.removed && storage.termAt(replicaId, lastIndex) === lastTerm;
  try {
    for (let next = appliedIndex + 1; next <= lastIndex && isSameLog() && next >= storage.firstIndex(replicaId);) {
      const entries = await storage.readEntries(replicaId, logIndex(next), lastIndex, READ_BYTES);
      if (!isSameLog()) return;
      for (const { kind, index, term, payload } of entries) {
        if (kind === ENTRY_KIND.command) yield { index, term, payload: Buffer.concat(payload) };
      }
      next += entries.length;
    }
  } catch (error) {
    if (isSameLog()) context.fail(error);
  }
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
