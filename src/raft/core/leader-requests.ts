/** The driver's requests to a leader. Each is carried out completely or rejected with a reason. */
import { assert } from '../../std/assert.ts';
import { type LogIndex, logIndex, type ReplicaId } from '../../std/brands.ts';
import { ENTRY_KIND } from '../../wal/replica-storage.ts';
import { appendConfiguration, continueTransfer, poll } from './leader.ts';
import { changeProblem, isVoter } from './membership.ts';
import type { Replica } from './replica.ts';
import type { LeaderState } from './roles.ts';
import type { Membership, ProposedEntry } from './types.ts';

/** Returns the role if this replica may append now. Otherwise it sets the refusal. */
function appendingLeader(replica: Replica): LeaderState | undefined {
  const { role, outbox } = replica;
  if (role.kind !== 'leader') outbox.refusal = 'Not the leader';
  else if (role.transferee !== 0) outbox.refusal = 'A leadership transfer is under way';
  else return role;
  return undefined;
}

export function propose(replica: Replica, entries: readonly ProposedEntry[]): void {
  if (appendingLeader(replica) === undefined) return;
  assert(entries.length > 0, 'A proposal has entries');
  const firstIndex = logIndex(replica.log.lastIndex + 1);
  for (const entry of entries) {
    assert(entry.kind !== ENTRY_KIND.configuration, 'A configuration is proposed by changeMembership');
    replica.appendOwn(entry);
  }
  replica.outbox.proposed = { firstIndex, term: replica.currentTerm, count: entries.length };
}

export function changeMembership(replica: Replica, membership: Membership): void {
  const role = appendingLeader(replica);
  if (role === undefined) return;
  replica.outbox.refusal = refusalOfChange(replica, membership);
  if (replica.outbox.refusal !== undefined) return;
  const firstIndex = appendConfiguration(replica, role, membership);
  replica.outbox.proposed = { firstIndex, term: replica.currentTerm, count: 1 };
}

function refusalOfChange(replica: Replica, membership: Membership): string | undefined {
  // Until then, an earlier leader's change may survive elsewhere, which could produce two disjoint majorities.
  if (!replica.ownTermCommitted) return 'No entry of this term is committed yet';
  if (!replica.membershipCommitted) return 'Another membership change is pending';
  return changeProblem(replica.membership, membership);
}

/** Thesis, section 3.10. Blocks proposals. The target has one election timeout to catch up, and one to take over. */
export function transferLeadership(replica: Replica, target: ReplicaId): void {
  const { role, outbox } = replica;
  if (role.kind !== 'leader') outbox.refusal = 'Not the leader';
  else if (target === replica.id) outbox.refusal = 'The target is already the leader';
  else if (!isVoter(replica.membership, target)) outbox.refusal = 'The target is not a voter';
  else if (role.transferee !== 0 && role.transferee !== target)
    outbox.refusal = 'Another leadership transfer is under way';
  else if (role.transferee === 0) {
    role.transferee = target;
    role.transferDeadlineMs = replica.nowMs + replica.options.electionTimeoutMs;
    continueTransfer(replica, role);
  }
}

/** Messages in flight to this peer are lost. A probe finds out which entries it has. */
export function peerReset(replica: Replica, peer: ReplicaId): void {
  const progress = replica.role.kind === 'leader' ? replica.role.progress.get(peer) : undefined;
  if (progress === undefined) return;
  progress.resetRetries();
  // Only `snapshotSent` ends a catch-up, whatever happens to the link.
  if (progress.state !== 'snapshot') progress.probeAgain();
}

/** The peer may have ignored messages, but those in flight will still arrive. */
export function peerReturned(replica: Replica, peer: ReplicaId): void {
  const progress = replica.role.kind === 'leader' ? replica.role.progress.get(peer) : undefined;
  if (progress === undefined || progress.state === 'snapshot') return;
  progress.resetRetries();
  poll(replica, progress);
}

/** A catch-up ended at checkpoint `index`. Undefined means that it failed, and it is retried after a pause. */
export function snapshotSent(replica: Replica, peer: ReplicaId, index: LogIndex | undefined): void {
  const progress = replica.role.kind === 'leader' ? replica.role.progress.get(peer) : undefined;
  if (progress === undefined || progress.state !== 'snapshot') return;
  progress.resetRetries();
  if (index === undefined) {
    progress.becomeProbe();
    progress.pauseUntil(replica.nowMs + replica.limits.snapshotRetryMs);
    return;
  }
  assert(index <= replica.commitIndex, 'A checkpoint holds committed entries only');
  progress.becomeProbe(logIndex(Math.max(index, progress.matchIndex) + 1));
}
