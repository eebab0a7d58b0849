import { allVoters } from '../../raft/core/membership.ts';
import { majority } from '../../raft/core/quorum.ts';
import type { Membership } from '../../raft/core/types.ts';
import type { BrokerId } from '../../std/brands.ts';

/** What helps a group that has no leader, as the end of a sentence for people. */
export function whatElects(membership: Membership, isLive: (broker: BrokerId) => boolean): string {
  const absent = absentVoters(membership, isLive);
  const hasMajority = (voters: Membership['voters']): boolean =>
    voters.length === 0 || voters.filter((voter) => isLive(voter.brokerId)).length >= majority(voters.length);
  if (hasMajority(membership.voters) && hasMajority(membership.votersOutgoing))
    return 'one is being elected, wait for it';
  const which = absent.length === 1 ? `broker ${absent[0]}, which does` : `brokers ${absent.join(', ')}, which do`;
  return `start ${which} not run or cannot be reached`;
}

export function absentVoters(membership: Membership, isLive: (broker: BrokerId) => boolean): BrokerId[] {
  const brokers = new Set(allVoters(membership).map((voter) => voter.brokerId));
  return [...brokers].filter((broker) => !isLive(broker)).sort((a, b) => a - b);
}
