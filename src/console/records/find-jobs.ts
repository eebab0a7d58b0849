/** Searches all queues for the job with a name, or else for the jobs with a key or an id. */
import { JobsById } from '../../client/admin/job-ids.ts';
import { shareSettings } from '../../client/admin/share-settings.ts';
import { describeJob } from '../../client/operations/jobs/describe-job.ts';
import {
  type Place,
  parsePlace,
  placeName,
  STATES_WITH_LISTS,
  type StateWithList,
} from '../../client/operations/jobs/job.ts';
import { listJobs } from '../../client/operations/jobs/list-jobs.ts';
import { LEVEL } from '../../std/feature-level.ts';
import type { Context } from '../context.ts';
import { sentenceOf } from '../sentence-of.ts';
import { queuesIn } from '../views/queues.ts';
import { inGroup } from './in-group.ts';
import { type JobRow, jobRow } from './job-row.ts';

/** What one queue has. */
export interface QueueFinds {
  readonly group: string;
  readonly jobs: readonly (JobRow & { readonly mayBeDead?: boolean })[];
  /** The lists that were not read to their end. */
  readonly unfinished: readonly { readonly state: StateWithList; readonly by: 'key' | 'id' }[];
  readonly problems: readonly string[];
}

interface Sought {
  readonly text: string;
  readonly key: string | undefined;
}

/** One long list must not hold up the other lists and queues. Its own page goes on from there. */
const LIST = { limit: 5, searchMsMax: 3000 };

/** `key` is that of the job whose id is `text`. */
export async function* findJobs(text: string, key: string | undefined, context: Context): AsyncGenerator<QueueFinds> {
  const place = parsePlace(text);
  const queues = queuesIn(context.watch.picture);
  const readers = queues.filter(({ topics }) => topics.some((topic) => topic === place?.topic));
  // A key can look like a name.
  const named = readers.length > 0 ? place : undefined;
  for (const { group, topics } of named ? readers : queues) {
    yield await (named ? byName(group, named, context) : byKeyOrId(group, topics, { text, key }, context)).catch(
      (error: Error) => ({
        group,
        jobs: [],
        unfinished: [],
        problems: [sentenceOf(error)],
      }),
    );
  }
}

function byName(group: string, place: Place, context: Context): Promise<QueueFinds> {
  return inGroup(group, context, async (client, jobGroup) => {
    const job = await describeJob(client, jobGroup, place, context.signal);
    return { group, jobs: [{ ...jobRow(job), mayBeDead: job.mayBeDead }], unfinished: [], problems: [] };
  });
}

function byKeyOrId(
  group: string,
  topics: readonly string[],
  { text, key }: Sought,
  context: Context,
): Promise<QueueFinds> {
  return inGroup(group, context, async (client, jobGroup) => {
    const jobs = new Map<string, JobRow>();
    const unfinished: QueueFinds['unfinished'][number][] = [];
    const problems = new Set<string>();
    async function search(state: StateWithList): Promise<void> {
      if (state === 'dead' && (await shareSettings(client, group)).deadLetterTopic === null) return;
      for (const by of ['id', 'key'] as const) {
        const page = await listJobs(client, jobGroup, {
          ...LIST,
          state,
          filter: { [by]: text },
          signal: context.signal,
        });
        for (const job of page.jobs) jobs.set(placeName(job), jobRow(job));
        for (const problem of page.problems) problems.add(problem);
        if (page.next !== null) unfinished.push({ state, by });
      }
    }
    /** No list has a job that only waits. */
    async function lookUp(topic: string): Promise<void> {
      const name = { id: text, key: key === undefined ? null : Buffer.from(key) };
      const found = await new JobsById(client, topic).get(name, group);
      if (found === undefined || found.state === 'finished') return;
      const place = { topic, partition: found.partition, offset: found.offset };
      jobs.set(placeName(place), jobRow(await describeJob(client, jobGroup, place, context.signal)));
    }
    const note = (error: Error): unknown => problems.add(sentenceOf(error));
    if (jobGroup.featureLevel >= LEVEL.cancelledJobs) for (const topic of topics) await lookUp(topic).catch(note);
    // The dead jobs need other permissions than the rest.
    for (const state of STATES_WITH_LISTS) await search(state).catch(note);
    return { group, jobs: [...jobs.values()], unfinished, problems: [...problems] };
  });
}
