import * as v from 'valibot';
import { handleDeadJobs, PartlyHandledError } from '../../client/operations/jobs/handle-dead-jobs.ts';
import { STATES_WITH_LISTS } from '../../client/operations/jobs/job.ts';
import { listJobs } from '../../client/operations/jobs/list-jobs.ts';
import { readJobRecord } from '../../client/operations/jobs/read-job-record.ts';
import { priorityIn } from '../../kafka-protocol/job-kinds.ts';
import { counted } from '../format.ts';
import { goneMeanwhile } from '../job-texts.ts';
import { inGroup } from '../records/in-group.ts';
import { jobRow } from '../records/job-row.ts';
import { change, INDEX, LETTER_ENDS, NAME, OFFSET, PartialChange, PLACE, question, TIME } from './action.ts';

const PAGE_JOBS = 50;
const SEARCH_MS_MAX = 10_000;
const DEAD_FILTER = v.object({
  key: v.optional(v.string()),
  id: v.optional(v.string()),
  reason: v.optional(v.string()),
  reasonLike: v.optional(v.string()),
});
const FILTER = v.pipe(
  v.object({ ...DEAD_FILTER.entries, dueFromMs: v.optional(TIME), dueUntilMs: v.optional(TIME) }),
  v.forward(
    v.check(
      ({ dueFromMs = -1, dueUntilMs }) => dueUntilMs === undefined || dueUntilMs > dueFromMs,
      'Enter a time after the start',
    ),
    ['dueUntilMs'],
  ),
);
const SELECTION = v.object({
  ...DEAD_FILTER.entries,
  jobs: v.optional(v.pipe(v.array(v.object({ ...PLACE.entries, round: v.optional(INDEX) })), v.nonEmpty())),
});
const HANDLING = v.object({ group: NAME, how: v.picklist(['retried', 'discarded']), selection: SELECTION });

export const JOB_ACTIONS = {
  jobs: question(
    v.object({ group: NAME, state: v.picklist(STATES_WITH_LISTS), from: v.optional(PLACE), filter: FILTER }),
    ({ group, ...page }, context) =>
      inGroup(group, context, async (client, jobGroup) => {
        const request = { ...page, limit: PAGE_JOBS, searchMsMax: SEARCH_MS_MAX, signal: context.signal };
        const { jobs, ...rest } = await listJobs(client, jobGroup, request);
        return { ...rest, jobs: jobs.map(jobRow) };
      }),
  ),

  /** Leaders do not list it, so this reads the record. */
  jobPriority: question(v.object({ job: PLACE, letter: v.nullable(PLACE) }), async ({ job, letter }, { client }) => {
    const stored = await readJobRecord(client, job, letter);
    return stored === undefined ? null : priorityIn(stored.record.headers);
  }),

  planDeadJobs: question(HANDLING, ({ group, ...request }, context) =>
    inGroup(group, context, async (client, jobGroup) => {
      const plan = await handleDeadJobs(client, jobGroup, { ...request, isDryRun: true, signal: context.signal });
      return { ...plan, examples: plan.examples.map(jobRow) };
    }),
  ),

  /** `planned` is the number of jobs that the dry run has counted. */
  handleDeadJobs: change(
    v.object({ ...HANDLING.entries, until: LETTER_ENDS, planned: OFFSET }),
    ({ group, how, selection, until, planned }, context) =>
      inGroup(group, context, async (client, jobGroup) => {
        const request = { how, selection, until, isDryRun: false, signal: context.signal };
        const { jobs, rejected, problems } = await handleDeadJobs(client, jobGroup, request).catch((error: unknown) => {
          throw error instanceof PartlyHandledError ? new PartialChange(error.message) : error;
        });
        const done = `${how === 'retried' ? 'Retried' : 'Discarded'} ${counted(jobs, 'dead job')} of \`${group}\``;
        if (rejected === 0) return jobs < planned ? `${done}. ${goneMeanwhile(planned - jobs)}` : done;
        const rest = `${counted(rejected, 'job')} cannot be ${how}: ${problems[0]}`;
        throw jobs === 0 ? new Error(rest) : new PartialChange(`${done}. ${rest}`);
      }),
  ),
};
