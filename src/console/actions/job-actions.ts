import * as v from 'valibot';
import type { KafkaClient } from '../../client/kafka-client.ts';
import { type JobGroup, openJobGroup } from '../../client/operations/jobs/ask-jobs.ts';
import { handleDeadJobs, PartlyHandledError } from '../../client/operations/jobs/handle-dead-jobs.ts';
import { STATES_WITH_LISTS } from '../../client/operations/jobs/job.ts';
import { listJobs } from '../../client/operations/jobs/list-jobs.ts';
import type { Context } from '../context.ts';
import { counted } from '../format.ts';
import { jobRow } from '../records/job-row.ts';
import { change, INDEX, LETTER_ENDS, NAME, OFFSET, PartialChange, question } from './action.ts';

const PAGE_JOBS = 50;
const SEARCH_MS_MAX = 10_000;
const PLACE = v.object({ topic: NAME, partition: INDEX, offset: OFFSET });
const SELECTION = v.object({
  jobs: v.optional(v.pipe(v.array(v.object({ ...PLACE.entries, round: v.optional(INDEX) })), v.nonEmpty())),
  key: v.optional(v.string()),
  reason: v.optional(v.string()),
});
const HANDLING = v.object({ group: NAME, how: v.picklist(['retried', 'discarded']), selection: SELECTION });

export const JOB_ACTIONS = {
  jobs: question(
    v.object({ group: NAME, state: v.picklist(STATES_WITH_LISTS), from: v.optional(PLACE), selection: SELECTION }),
    ({ group, selection: filter, ...page }, context) =>
      inGroup(group, context, async (client, jobGroup) => {
        const request = { ...page, filter, limit: PAGE_JOBS, searchMsMax: SEARCH_MS_MAX, signal: context.signal };
        const { jobs, ...rest } = await listJobs(client, jobGroup, request);
        return { ...rest, jobs: jobs.map(jobRow) };
      }),
  ),

  planDeadJobs: question(HANDLING, ({ group, ...request }, context) =>
    inGroup(group, context, async (client, jobGroup) => {
      const plan = await handleDeadJobs(client, jobGroup, { ...request, isDryRun: true, signal: context.signal });
      return { ...plan, examples: plan.examples.map(jobRow) };
    }),
  ),

  handleDeadJobs: change(
    v.object({ ...HANDLING.entries, until: LETTER_ENDS }),
    ({ group, how, selection, until }, context) =>
      inGroup(group, context, async (client, jobGroup) => {
        const request = { how, selection, until, isDryRun: false, signal: context.signal };
        const { jobs, rejected, problems } = await handleDeadJobs(client, jobGroup, request).catch((error: unknown) => {
          throw error instanceof PartlyHandledError ? new PartialChange(error.message) : error;
        });
        const done = `${how === 'retried' ? 'Retried' : 'Discarded'} ${counted(jobs, 'dead job')} of \`${group}\``;
        if (rejected === 0) return done;
        const rest = `${counted(rejected, 'job')} cannot be ${how}: ${problems[0]}`;
        throw jobs === 0 ? new Error(rest) : new PartialChange(`${done}. ${rest}`);
      }),
  ),
};

/** A leader may read its log before it responds, and must not hold up the shared connection meanwhile. */
async function inGroup<Result>(
  group: string,
  { client }: Context,
  work: (client: KafkaClient, jobGroup: JobGroup) => Promise<Result>,
): Promise<Result> {
  const own = client.fork();
  try {
    return await work(own, await openJobGroup(own, group));
  } finally {
    own.close();
  }
}
