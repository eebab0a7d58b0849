import * as v from 'valibot';
import { queuesIn } from '../views/queues.ts';
import { question } from './action.ts';
import { BROKER_ACTIONS } from './broker-actions.ts';
import { EMPTY_ACTIONS } from './empty-actions.ts';
import { GROUP_ACTIONS } from './group-actions.ts';
import { JOB_ACTIONS } from './job-actions.ts';
import { JOB_ID_ACTIONS } from './job-id-actions.ts';
import { LAKE_ACTIONS } from './lake-actions.ts';
import { RECORD_ACTIONS } from './record-actions.ts';
import { SCHEDULE_ACTIONS } from './schedule-actions.ts';
import { SETTING_ACTIONS } from './setting-actions.ts';
import { TOPIC_ACTIONS } from './topic-actions.ts';
import { TRANSACTION_ACTIONS } from './transaction-actions.ts';

/** Calls with a single response, unlike STREAMS. */
export const ACTIONS = {
  names: question(v.object({}), (_, { watch: { picture } }) => ({
    topics: [...(picture?.look.topics.keys() ?? [])],
    groups: [...(picture?.history.groups.keys() ?? [])],
    queues: queuesIn(picture),
    brokers: picture?.look.brokers.map(({ id }) => id) ?? [],
  })),
  ...BROKER_ACTIONS,
  ...EMPTY_ACTIONS,
  ...GROUP_ACTIONS,
  ...JOB_ACTIONS,
  ...JOB_ID_ACTIONS,
  ...LAKE_ACTIONS,
  ...RECORD_ACTIONS,
  ...SCHEDULE_ACTIONS,
  ...SETTING_ACTIONS,
  ...TOPIC_ACTIONS,
  ...TRANSACTION_ACTIONS,
};
