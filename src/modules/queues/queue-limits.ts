import { advise } from '../../admin-api/finding.ts';
import type { Limit } from '../../broker/limits/limit.ts';
import { SHARE_GROUPS_PER_PARTITION_MAX } from '../../broker/partition/shares/partition-shares.ts';

export const SHARE_SESSIONS: Limit = {
  name: 'share-sessions',
  code: 'share-sessions-at-limit',
  unit: 'share sessions',
  per: 'broker',
  setBy: 'group.share.max.share.sessions',
  cause: 'Each member of a share group has a session with every broker that it fetches from',
  consequence: "The heaviest user's sessions without locks make room for others. Its new members get no records here",
  remedy: 'Run fewer workers with more concurrency, or raise the property and restart the broker',
};

export const SHARE_SESSION_PARTITIONS = {
  name: 'share-session-partitions',
  code: 'queue-limit',
  unit: 'partitions in share sessions',
  per: 'broker',
  setBy: 500_000,
  cause: 'Many members of share groups each fetch many partitions',
  consequence: "The heaviest user's sessions without locks make room for others. Its growing sessions are closed",
  remedy: 'Run fewer workers with more concurrency',
} satisfies Limit;

export const SHARE_GROUPS: Limit = {
  name: 'share-groups',
  code: 'share-groups-at-limit',
  unit: 'share groups',
  per: 'partition',
  setBy: SHARE_GROUPS_PER_PARTITION_MAX,
  cause: "A partition keeps a share group's progress until the group is deleted",
  consequence: 'A new group gets no records from that partition',
  ...advise('Delete the groups that are no longer used. To list them', 'flotilla groups list'),
};

export const RECORD_LOCKS: Limit = {
  name: 'record-locks',
  code: 'queue-limit',
  unit: 'locked records',
  per: 'share group and partition',
  setBy: 'share.partition.max.record.locks',
  severity: 'notice',
  cause: 'The workers hold many records at once',
  consequence: 'The group gets more records from that partition as these are acknowledged or their locks expire',
  remedy: 'If other workers are idle, fetch fewer records at a time, or raise share.partition.max.record.locks',
};

export const WAITING_RECORDS: Limit = {
  name: 'waiting-records',
  code: 'queue-limit',
  unit: 'records that wait for a retry or a dead letter',
  per: 'share group and partition',
  setBy: 'group.share.partition.max.waiting.records',
  cause:
    'Many records have failed. The limit is below the property while many wait for dead letters, or elsewhere on the broker',
  consequence:
    'The group gets new records from that partition only as these succeed or are archived. Jobs that wait for their keys use up the same limit, and have the finding queue-held-up-by-key',
  remedy: "Fix what makes them fail. The group's description and the workers' logs have the reasons",
};
