/**
 * Quorum arithmetic. In a joint configuration (Raft thesis, section 4.3), a decision needs a majority of the incoming
 * voters and of the outgoing ones. Pure and allocation-free, because it runs for every acknowledgement.
 */

import { assert } from '../../std/assert.ts';
import type { ReplicaId } from '../../std/brands.ts';
import type { Member, Membership } from './types.ts';

export function majority(voters: number): number {
  return (voters >> 1) + 1;
}

/** Largest value that `count` members reached. Quadratic, but groups are small and it avoids sorting a copy. */
export function valueReachedBy(
  members: readonly Member[],
  count: number,
  valueFor: (replica: ReplicaId) => number,
): number {
  let best = Number.NEGATIVE_INFINITY;
  for (const candidate of members) {
    const value = valueFor(candidate.replicaId);
    if (value <= best) continue;
    let reached = 0;
    for (const member of members) if (valueFor(member.replicaId) >= value) reached++;
    if (reached >= count) best = value;
  }
  return best;
}

/**
 * Largest value that `count` voters of one half of the configuration reached. The halves do not add up, because an
 * outgoing voter and its successor may be on one host.
 */
export function valueReachedByVoters(
  { voters, votersOutgoing }: Membership,
  count: number,
  valueFor: (replica: ReplicaId) => number,
): number {
  return Math.max(valueReachedBy(voters, count, valueFor), valueReachedBy(votersOutgoing, count, valueFor));
}

/** Largest value (log index, read round) that a quorum reached. */
export function quorumValue(membership: Membership, valueFor: (replica: ReplicaId) => number): number {
  const { voters, votersOutgoing } = membership;
  assert(voters.length > 0, 'A group has at least one voter');
  const value = valueReachedBy(voters, majority(voters.length), valueFor);
  if (votersOutgoing.length === 0) return value;
  return Math.min(value, valueReachedBy(votersOutgoing, majority(votersOutgoing.length), valueFor));
}

export function isQuorum(membership: Membership, includes: (replica: ReplicaId) => boolean): boolean {
  return (
    isMajority(membership.voters, includes) &&
    (membership.votersOutgoing.length === 0 || isMajority(membership.votersOutgoing, includes))
  );
}

/** An election is lost once the voters that have not rejected it are no longer a quorum. */
export function voteResult(membership: Membership, votes: ReadonlyMap<ReplicaId, boolean>): 'won' | 'lost' | 'pending' {
  if (isQuorum(membership, (replica) => votes.get(replica) === true)) return 'won';
  return isQuorum(membership, (replica) => votes.get(replica) !== false) ? 'pending' : 'lost';
}

function isMajority(members: readonly Member[], includes: (replica: ReplicaId) => boolean): boolean {
  let count = 0;
  for (const member of members) if (includes(member.replicaId)) count++;
  return count >= majority(members.length);
}
