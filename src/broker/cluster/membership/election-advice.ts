import { allVoters } from '../../../raft/core/membership.ts';
import { majority } from '../../../raft/core/quorum.ts';
import type { Membership } from '../../../raft/core/types.ts';
import type { BrokerId } from '../../../std/brands.ts';

/** Advice for a group without a leader, phrased as the end of a sentence. */
export function electionAdvice(
  membership: Membership,
  isLive: (broker: BrokerId) => boolean,
  retiredStores: ReadonlySet<string>,
): string {
  const absent = absentVoters(membership, isLive);
  const canVote = (broker: BrokerId): boolean =>
    isLive(broker) &&
    allVoters(membership).some((each) => each.brokerId === broker && !retiredStores.has(each.storeId));
  if (absent.length === 0 || hasLiveQuorum(membership, canVote)) return 'wait for the election to finish';
  const which = absent.length === 1 ? `broker ${absent[0]}, which is` : `brokers ${absent.join(', ')}, which are`;
  return `start ${which} offline or unreachable`;
}

export function hasLiveQuorum(membership: Membership, isLive: (broker: BrokerId) => boolean): boolean {
  const hasMajority = (voters: Membership['voters']): boolean =>
    voters.length === 0 || voters.filter((voter) => isLive(voter.brokerId)).length >= majority(voters.length);
  return hasMajority(membership.voters) && hasMajority(membership.votersOutgoing);
}

export function absentVoters(membership: Membership, isLive: (broker: BrokerId) => boolean): BrokerId[] {
  const brokers = new Set(allVoters(membership).map((voter) => voter.brokerId));
  return [...brokers].filter((broker) => !isLive(broker)).sort((a, b) => a - b);
}
