/** Searches all queues for the job with a name, or else for the jobs with a key or an id. */

import { JobsById } from '../../client/admin/job-ids.ts';
import { shareSettings } from '../../client/admin/share-settings.ts';
import type { KafkaClient } from '../../client/kafka-client.ts';
import type { JobGroup } from '../../client/operations/jobs/ask-jobs.ts';
import { describeJob } from '../../client/operations/jobs/describe-job.ts';
import {
  type Place,
  parsePlace,
  placeName,
  STATES_WITH_LISTS,
  type StateWithList,
} from '../../client/operations/jobs/job.ts';
import { listJobs } from '../../client/operations/jobs/list-jobs.ts';
import { unlessRejected } from '../../client/request-error.ts';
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
    yield await (named
      ? byName(group, named, { text, key }, context)
      : byKeyOrId(group, topics, { text, key }, context)
    ).catch((error: Error) => ({
      group,
      jobs: [],
      unfinished: [],
      problems: [sentenceOf(error)],
    }));
  }
}

function byName(group: string, place: Place, sought: Sought, context: Context): Promise<QueueFinds> {
  return inGroup(group, context, async (client, jobGroup) => {
    // An id can look like a name too.
    const holder = await holderOf(client, jobGroup, place.topic, sought, context).catch(unlessRejected);
    const jobs: QueueFinds['jobs'][number][] = holder && placeName(holder) !== placeName(place) ? [holder] : [];
    const problems: string[] = [];
    await describeJob(client, jobGroup, place, context.signal).then(
      (job) => jobs.unshift({ ...jobRow(job), mayBeDead: job.mayBeDead }),
      (error: Error) => problems.push(sentenceOf(error)),
    );
    return { group, jobs, unfinished: [], problems };
  });
}

/** The unfinished job that has the id. No list has a job that only waits. */
async function holderOf(
  client: KafkaClient,
  jobGroup: JobGroup,
  topic: string,
  { text, key }: Sought,
  { signal }: Context,
): Promise<JobRow | undefined> {
  if (jobGroup.featureLevel < LEVEL.cancelledJobs) return undefined;
  const name = { id: text, key: key === undefined ? null : Buffer.from(key) };
  const found = await new JobsById(client, topic).get(name, jobGroup.group);
  if (found === undefined || found.state === 'finished') return undefined;
  return jobRow(
    await describeJob(client, jobGroup, { topic, partition: found.partition, offset: found.offset }, signal),
  );
}

function byKeyOrId(group: string, topics: readonly string[], sought: Sought, context: Context): Promise<QueueFinds> {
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
          filter: { [by]: sought.text },
          signal: context.signal,
        });
        for (const job of page.jobs) jobs.set(placeName(job), jobRow(job));
        for (const problem of page.problems) problems.add(problem);
        if (page.next !== null) unfinished.push({ state, by });
      }
    }
    const note = (error: Error): undefined => void problems.add(sentenceOf(error));
    for (const topic of topics) {
      const job = await holderOf(client, jobGroup, topic, sought, context).catch(note);
      if (job !== undefined) jobs.set(placeName(job), job);
    }
    // The dead jobs need other permissions than the rest.
    for (const state of STATES_WITH_LISTS) await search(state).catch(note);
    return { group, jobs: [...jobs.values()], unfinished, problems: [...problems] };
  });
}
