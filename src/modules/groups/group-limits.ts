import { advise } from '../../admin-api/finding.ts';
import type { Limit } from '../../broker/limits/limit.ts';
import { PENDING_OFFSETS_MAX } from './pending-offsets.ts';

const NEW_IDS = 'A program may use a new group id each time. Its offsets stay for offsets.retention.minutes';

export const GROUP_BYTES: Limit = {
  name: 'group-bytes',
  code: 'group-limit',
  unit: 'bytes of groups, members and committed offsets',
  per: 'broker',
  setBy: 'max.group.state.bytes',
  cause: NEW_IDS,
  consequence: "The heaviest users' new groups are rejected. Existing groups keep working, and keep their offsets",
  ...advise(
    'Let that program reuse its group id, or raise max.group.state.bytes. To remove a group that is no longer used',
    'flotilla groups delete GROUP',
  ),
};

export const EMPTY_GROUP_SERIES: Limit = {
  name: 'empty-group-series',
  code: 'group-series-limit',
  unit: 'offsets of groups without members',
  per: 'coordinator',
  setBy: 'metrics.max.empty.group.offsets',
  severity: 'notice',
  cause: NEW_IDS,
  consequence: "The lag and offset metrics leave out the heaviest user's oldest empty groups",
  remedy: 'Delete the groups that are no longer used, or raise metrics.max.empty.group.offsets',
};

export const PENDING_OFFSETS: Limit = {
  name: 'pending-offsets',
  code: 'group-limit',
  unit: 'offsets in open transactions',
  per: 'partition of `__consumer_offsets`',
  setBy: PENDING_OFFSETS_MAX,
  cause: 'Producers add offsets to transactions that stay open',
  consequence: 'Producers retry adding offsets until other transactions have ended',
  remedy: 'Let the producers of that group commit sooner, or lower their transaction timeout',
};

function memberLimit(type: string, property: string): Limit {
  return {
    name: `${type}-group-members`,
    code: 'member-limit',
    unit: 'members',
    per: `${type} group`,
    setBy: property,
    cause: 'The group has grown, or a program starts consumers without closing them',
    consequence: 'New members of that group get GROUP_MAX_SIZE_REACHED',
    remedy: `Close the consumers that are not needed, or raise ${property}`,
  };
}

export const CLASSIC_MEMBERS = memberLimit('classic', 'group.max.size');
export const CONSUMER_MEMBERS = memberLimit('consumer', 'group.consumer.max.size');
export const SHARE_MEMBERS = memberLimit('share', 'group.share.max.size');
