/** Changes to one job with an id. Each names the job's place, so it never hits a newer job with that id. */
import * as v from 'valibot';
import { cancelJob, describeCancellation } from '../../client/operations/jobs/cancel-job.ts';
import { keyWords, predecessorWarning, targetAt, unfinishedJob } from '../../client/operations/jobs/job-by-id.ts';
import { describeReplacement, planReplacement, replaceJob } from '../../client/operations/jobs/replace-job.ts';
import { change, logIfUnknown, PLACE, question, TIME } from './action.ts';

export const JOB_ID_ACTIONS = {
  /** The id and the key are whole. */
  unfinishedJob: question(PLACE, async (place, { client }) => {
    const target = await targetAt(client, place);
    const job = await unfinishedJob(client, target);
    const { state, nextMs } = job;
    return { id: target.id, keyWords: keyWords(target.key), state, nextMs, warning: predecessorWarning(job) };
  }),

  cancelJob: change(PLACE, async (place, { client }) => {
    const target = await targetAt(client, place);
    const job = await unfinishedJob(client, target);
    return describeCancellation(job, await cancelJob(client, target, job).catch(logIfUnknown));
  }),

  /** Without a time, the job is due at once. */
  moveJob: change(v.object({ job: PLACE, time: v.optional(TIME) }), async ({ job, time }, { client }) => {
    const due = time ?? Math.floor(client.clock.wallMs());
    const plan = await planReplacement(client, await targetAt(client, job), { due });
    return describeReplacement(plan, await replaceJob(plan).catch(logIfUnknown));
  }),
};
