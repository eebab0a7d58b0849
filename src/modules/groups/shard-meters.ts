/** The meters of the limits that each group or shard has for itself. */
import { clientName, heaviestOf, type NamedClient, namePattern } from '../../broker/limits/holders.ts';
import type { Limit } from '../../broker/limits/limit.ts';
import { fullest, LimitMeter, type Usage } from '../../broker/limits/limit-meter.ts';
import { shortened } from '../../broker/security/shortened.ts';
import type { Clock } from '../../std/environment.ts';
import type { GroupConfig } from './group-config.ts';
import { CLASSIC_MEMBERS, CONSUMER_MEMBERS, PENDING_OFFSETS, SHARE_MEMBERS } from './group-limits.ts';
import type { GroupSummary } from './group-requests.ts';
import type { GroupShard } from './group-shard.ts';
import type { GroupState } from './group-state.ts';
import { PENDING_OFFSETS_MAX } from './pending-offsets.ts';

type GroupType = GroupSummary['type'];

export type ShardMeters = Readonly<Record<GroupType | 'pending', LimitMeter>>;

export function shardMeters(shards: () => readonly GroupShard[], config: GroupConfig, clock: Clock): ShardMeters {
  const members = (limit: Limit, type: GroupType, max: number): LimitMeter =>
    new LimitMeter(limit, clock, () => fullest(shards().flatMap((shard) => memberUsages(shard, type, max))));
  return {
    classic: members(CLASSIC_MEMBERS, 'classic', config.membersMax),
    consumer: members(CONSUMER_MEMBERS, 'consumer', config.consumerMembersMax),
    share: members(SHARE_MEMBERS, 'share', config.shareProperties['group.share.max.size']),
    pending: new LimitMeter(PENDING_OFFSETS, clock, () => fullest(shards().map(pendingUsage))),
  };
}

function memberUsages(shard: GroupShard, type: GroupType, max: number): Usage[] {
  const groups = type === 'share' ? shard.shares.list() : shard.listActive().filter((group) => group.type === type);
  return groups.map(({ groupId, memberCount }) => ({
    used: memberCount,
    max,
    subject: `Group ${shortened(groupId)}`,
    heaviest: () => heaviestOf(membersOf(shard.state, groupId), memberName),
  }));
}

function membersOf(state: GroupState, groupId: string): readonly NamedClient[] {
  const consumers = state.consumerState(groupId);
  if (consumers !== undefined) return Array.from(consumers.members.values(), ({ profile }) => profile);
  return (state.shareGroups.get(groupId) ?? state.group(groupId))?.members ?? [];
}

function memberName({ clientId, clientHost }: NamedClient): string {
  return clientName({ clientId: namePattern(clientId ?? ''), clientHost: clientHost?.replace(/^\//, '') });
}

function pendingUsage({ state }: GroupShard): Usage {
  return {
    used: state.pendingCount,
    max: PENDING_OFFSETS_MAX,
    subject: 'A partition of __consumer_offsets',
    heaviest: () =>
      heaviestOf(
        state.groups(),
        ({ groupId }) => `group ${shortened(groupId)}`,
        ({ groupId }) => state.pending(groupId).length,
      ),
  };
}
