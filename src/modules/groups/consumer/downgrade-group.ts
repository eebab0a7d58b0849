import { selectProtocol } from '../classic/select-protocol.ts';
import { CONSUMER_PROTOCOL_TYPE, encodeAssignment } from '../consumer-subscription.ts';
import type { DurableGroup, DurableMember } from '../group-command.ts';
import { namedPartitions } from './describe-consumer-group.ts';
import type { Membership } from './membership.ts';
import { partitionsOf } from './reconcile.ts';

/**
 * Whether only classic members are left, and they can form one generation. A member with another epoch would get
 * ILLEGAL_GENERATION and lose its partitions without a commit, so the group first lets it catch up.
 */
export function canDowngrade({ draft, host }: Membership): boolean {
  const { migrationPolicy, membersMax } = host.config;
  const { members, header } = draft;
  if (members.size === 0 || draft.classicCount < members.size || members.size > membersMax) return false;
  if (migrationPolicy !== 'bidirectional' && migrationPolicy !== 'downgrade') return false;
  return [...members.values()].every(({ current }) => current.epoch === header.assignmentEpoch);
}

/** The classic form of the group. It has no leader, so it starts with a rebalance, which elects one. */
export function downgradeGroup(membership: Membership): DurableGroup {
  const { groupId, draft, host } = membership;
  const members = [...draft.members.values()];
  const protocol = selectProtocol(members.map(({ profile }) => profile.classic!))!;
  return {
    groupId,
    protocolType: CONSUMER_PROTOCOL_TYPE,
    generation: draft.header.assignmentEpoch,
    protocol,
    leader: null,
    stateTimestampMs: host.timestampMs(),
    members: members.map(({ memberId, profile, current }): DurableMember => {
      const { instanceId: groupInstanceId, clientId, clientHost, rebalanceTimeoutMs, classic } = profile;
      const { sessionTimeoutMs, protocols } = classic!;
      const subscription = protocols.find(({ name }) => name === protocol)!.metadata;
      const assignment = encodeAssignment(namedPartitions(partitionsOf(current.assigned), membership), subscription);
      const timeouts = { rebalanceTimeoutMs, sessionTimeoutMs };
      return { memberId, groupInstanceId, clientId, clientHost, ...timeouts, subscription, assignment };
    }),
  };
}
