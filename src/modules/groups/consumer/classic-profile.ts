import type { ClassicSubscription } from '../consumer-subscription.ts';
import type { JoinRequest } from '../group-requests.ts';
import type { ConsumerMember } from './consumer-state.ts';
import { sortedNames } from './membership.ts';

type ClassicMember = Pick<
  JoinRequest,
  'groupInstanceId' | 'clientId' | 'clientHost' | 'rebalanceTimeoutMs' | 'sessionTimeoutMs' | 'protocols'
>;

/** The profile that a member of the classic protocol has in a KIP-848 group. */
export function classicProfile(
  { groupInstanceId, clientId, clientHost, rebalanceTimeoutMs, sessionTimeoutMs, protocols }: ClassicMember,
  { rackId, topics }: ClassicSubscription,
): ConsumerMember['profile'] {
  return {
    instanceId: groupInstanceId,
    rackId,
    clientId,
    clientHost,
    principal: '',
    rebalanceTimeoutMs: Math.max(0, rebalanceTimeoutMs),
    topicNames: sortedNames(topics),
    regex: '',
    assignor: null,
    classic: { sessionTimeoutMs, protocols },
  };
}
