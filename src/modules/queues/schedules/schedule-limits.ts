import type { Limit } from '../../../broker/limits/limit.ts';
import { SCHEDULES_MAX } from '../../../broker/partition/jobs/partition-schedules.ts';

const COMMON = {
  code: 'schedules-at-limit',
  per: 'topic',
  cause: 'A schedule stays until it is removed, even if no program declares it any more',
  consequence: 'A new or larger schedule is rejected. The others go on',
  remedy: 'Remove the schedules that are no longer needed, or divide them among several topics',
};

export const SCHEDULES: Limit = { ...COMMON, name: 'schedules', unit: 'schedules', setBy: SCHEDULES_MAX.count };

export const SCHEDULE_BYTES: Limit = {
  ...COMMON,
  name: 'schedule-bytes',
  unit: 'bytes of schedules',
  setBy: SCHEDULES_MAX.bytes,
};
