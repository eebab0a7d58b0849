/** A new cluster has a controller before all its voters have registered, so a topic may have to wait for the others. */
import { allVoters } from '../../../raft/core/membership.ts';
import type { BrokerId } from '../../../std/brands.ts';
import type { NewTopic } from '../controller/change-requests.ts';
import { hostCount } from '../placement/hosts.ts';
import type { PlanContext } from './plan.ts';

/** The unregistered voters, if one of the topics can be placed only with them. */
export function awaitedVoters(
  { state, membership, defaults }: Pick<PlanContext, 'state' | 'membership' | 'defaults'>,
  topics: readonly NewTopic[],
): BrokerId[] {
  const missing = allVoters(membership)
    .map(({ brokerId }) => brokerId)
    .filter((broker) => !state.brokers.has(broker));
  if (missing.length === 0) return [];
  const hosts = hostCount(state);
  const needsThem = ({ assignments, replicationFactor }: NewTopic): boolean => {
    if (assignments.length > 0)
      return assignments.some(({ brokerIds }) => missing.some((id) => brokerIds.includes(id)));
    const factor = replicationFactor === -1 ? defaults.replicationFactor : replicationFactor;
    return factor > hosts && factor <= hosts + missing.length;
  };
  return topics.some(needsThem) ? missing : [];
}
