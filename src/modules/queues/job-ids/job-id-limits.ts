import { advise } from '../../../admin-api/finding.ts';
import type { Limit } from '../../../broker/limits/limit.ts';

export const JOB_IDS: Limit = {
  name: 'job-ids',
  code: 'job-ids-at-limit',
  unit: 'job ids',
  per: 'broker',
  setBy: 'max.job.ids',
  cause:
    'A job keeps its id while it is unfinished, and until its idWindowMs has passed. A cancelled job counts until all groups have passed it',
  consequence: 'Adding a job with a new id fails, except in partitions with few ids. No stored job is affected',
  ...advise(
    'Let the workers catch up, shorten idWindowMs, or raise the property and restart the broker. To see the backlogs',
    'flotilla groups list',
  ),
};
