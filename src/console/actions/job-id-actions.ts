/** Changes to one job with an id. Each names the job's place, so it never hits a newer job with that id. */
import * as v from 'valibot';
import { textOf } from '../../client/bytes-as-text.ts';
import { cancelJob, describeCancellation, PartlyChangedError } from '../../client/operations/jobs/cancel-job.ts';
import { targetAt, unfinishedJob } from '../../client/operations/jobs/job-by-id.ts';
import { describeReplacement, planReplacement, replaceJob } from '../../client/operations/jobs/replace-job.ts';
import { ID_WINDOW_MS_MAX } from '../../kafka-protocol/id-claims.ts';
import { DURATION } from '../../std/quantities.ts';
import { change, PartialChange, PLACE, question, TEXT, TIME } from './action.ts';

export const JOB_ID_ACTIONS = {
  /** The id and the key are whole. The key is undefined if it is not text. */
  unfinishedJob: question(PLACE, async (place, { client }) => {
    const target = await targetAt(client, place);
    const { state, nextMs } = await unfinishedJob(client, target);
    return { id: target.id, key: target.key && textOf(target.key), state, nextMs };
  }),

  cancelJob: change(PLACE, async (place, { client }) => {
    const target = await targetAt(client, place);
    const job = await unfinishedJob(client, target);
    return describeCancellation(job, await cancelJob(client, target, job).catch(logIfPartial));
  }),

  /** Without a time, the job is due at once. */
  moveJob: change(
    v.object({ job: PLACE, time: v.optional(TIME), idWindow: v.optional(TEXT) }),
    async ({ job, time, idWindow }, { client }) => {
      const moved = {
        due: time ?? ('now' as const),
        idWindowMs: idWindow === undefined ? undefined : windowMsOf(idWindow),
      };
      const plan = await planReplacement(client, await targetAt(client, job), moved);
      return describeReplacement(plan, await replaceJob(client, plan).catch(logIfPartial));
    },
  ),
};

function windowMsOf(text: string): number {
  const windowMs = Number(DURATION.parse(text));
  if (windowMs <= ID_WINDOW_MS_MAX) return windowMs;
  throw new Error(`Id window: Enter a duration such as ${DURATION.examples}, of at most 366 days`);
}

function logIfPartial(error: Error): never {
  throw error instanceof PartlyChangedError ? new PartialChange(error.message) : error;
}
