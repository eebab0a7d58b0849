import { advise } from '../../../admin-api/finding.ts';
import type { Limit } from '../../../broker/limits/limit.ts';

export const KEPT_JOBS: Limit = {
  name: 'kept-jobs',
  code: 'kept-jobs-at-limit',
  unit: 'bytes that are kept past their retention for jobs and dead letters',
  per: 'broker',
  setBy: 'group.share.retention.hold.bytes',
  cause: 'An unfinished job or an open dead letter keeps all later records of its partition',
  consequence:
    'At the limit, the partitions that keep the most lose their oldest jobs and letters. On a full disk, all do',
  ...advise(
    'Run the jobs, retry or discard the dead ones, and delete the groups that are no longer used. To list the groups',
    'flotilla groups list',
  ),
};
