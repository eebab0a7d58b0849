/** Finds out what has become of one job. */
import type { KafkaClient } from '../../kafka-client.ts';
import { unlessRejected } from '../../request-error.ts';
import { nameOf } from '../../topic-partition.ts';
import { askJobs, type JobGroup, jobOf } from './ask-jobs.ts';
import { type DeadJob, findDeadJobs, letterPartitionsOf } from './dead-jobs.ts';
import type { Job, JobState, Place } from './job.ts';
import { markLetters } from './mark-letters.ts';

/** The leader does not remember how these jobs have ended, so each could have a dead letter. */
const ENDED: readonly JobState[] = ['finished', 'deleted', 'discarded', 'resent'];

export interface DescribedJob extends Job {
  /** The search for its dead letter was stopped, or lacked a permission. */
  readonly mayBeDead: boolean;
}

/** `signal` stops only the search for a dead letter, which reads the dead-letter topic. */
export async function describeJob(
  client: KafkaClient,
  jobGroup: JobGroup,
  place: Place,
  signal: AbortSignal,
): Promise<DescribedJob> {
  const { group: groupId, positions } = jobGroup;
  if (!positions.some((each) => nameOf(each) === nameOf(place)))
    throw new Error(`Group ${groupId} does not read ${nameOf(place)}`);
  const [described] = (await askJobs(client, place, { action: 'describe', groupId, offset: place.offset })).jobs;
  if (described === undefined) throw new Error(`${nameOf(place)} ends before offset ${place.offset}`);
  const job = jobOf(place, described);
  if (!ENDED.includes(job.state)) return { ...job, mayBeDead: false };
  const dead = await findLetters(client, jobGroup, place, signal).catch(unlessRejected);
  const latest = dead?.at(-1)?.job;
  if (latest === undefined) return { ...job, mayBeDead: dead === undefined || signal.aborted };
  return { ...latest, content: latest.content ?? job.content, mayBeDead: false };
}

async function findLetters(
  client: KafkaClient,
  jobGroup: JobGroup,
  place: Place,
  signal: AbortSignal,
): Promise<DeadJob[]> {
  const { group } = jobGroup;
  const partitions = await letterPartitionsOf(client, group);
  if (partitions === undefined) return [];
  const dead: DeadJob[] = [];
  const search = { selection: { jobs: [place] }, lookBack: 0, signal };
  for await (const found of findDeadJobs(client, jobGroup, partitions, search)) dead.push(...found.dead);
  // A dry run compares the letters with the record, which may only have taken over their offset.
  const letters = dead.map(({ letter }) => letter);
  const outcomes = await markLetters(client, group, letters, { how: 'retried', isDryRun: true }).catch(unlessRejected);
  return dead.filter(({ letter }) => outcomes?.get(letter) !== 'replaced');
}
