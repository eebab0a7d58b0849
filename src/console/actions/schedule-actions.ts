import * as v from 'valibot';
import { runSchedule } from '../../client/admin/schedules.ts';
import { describeRun } from '../../client/operations/describe-run.ts';
import { findSchedules } from '../records/find-schedules.ts';
import { change, logIfUnknown, NAME, question } from './action.ts';

export const SCHEDULE_ACTIONS = {
  schedules: question(v.object({ topic: v.optional(NAME) }), ({ topic }, context) => findSchedules(topic, context)),

  runSchedule: change(v.object({ topic: NAME, id: NAME }), async ({ topic, id }, { client }) => {
    const run = await runSchedule(client, topic, id).catch(logIfUnknown);
    if (run === undefined) throw new Error('The schedule has been deleted');
    if (!run.isAdded) throw new Error(describeRun(run));
    return describeRun(run);
  }),
};
