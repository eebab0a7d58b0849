/** Lists the jobs of a group that are in one state, in pages. */
import { JOBS_MAX, type ListedState, type ListFilter } from '../../../kafka-protocol/jobs-api.ts';
import { flotillaCommand } from '../../../std/command-text.ts';
import { counted } from '../../../std/counted.ts';
import type { KafkaClient } from '../../kafka-client.ts';
import { byName, nameOf } from '../../topic-partition.ts';
import { askJobs, type JobGroup, jobOf } from './ask-jobs.ts';
import { findDeadJobs, letterPartitionsOf } from './dead-jobs.ts';
import type { Job, Place, StateWithList } from './job.ts';
import { hasFilter, type JobFilter } from './job-filter.ts';

/** A letter and its duplicate are close together, and every page has to read this much. */
const PAGE_LOOK_BACK = 1000;

export interface PageRequest {
  readonly state: StateWithList;
  readonly limit: number;
  /** The `next` of the page before. */
  readonly from?: Place | undefined;
  /** Only the filters that `FILTERS_OF_STATE` has for the state. */
  readonly filter?: JobFilter | undefined;
  /** After this time, the page ends at its next step, even if it has few jobs or none. */
  readonly searchMsMax?: number | undefined;
  readonly signal: AbortSignal;
}

export interface JobPage {
  readonly jobs: readonly Job[];
  /** Where the next page starts. It is null at the end. */
  readonly next: Place | null;
  /** Why jobs may be missing. */
  readonly problems: readonly string[];
}

/** Dead jobs are in the order of their letters, and the others in that of their partitions and offsets. */
export function listJobs(client: KafkaClient, jobGroup: JobGroup, request: PageRequest): Promise<JobPage> {
  const { state, searchMsMax = Number.POSITIVE_INFINITY, signal } = request;
  const deadlineMs = client.clock.monotonicMs() + searchMsMax;
  const isLate = (): boolean => signal.aborted || client.clock.monotonicMs() >= deadlineMs;
  return state === 'dead'
    ? listDead(client, jobGroup, request, isLate)
    : listAtLeaders(client, jobGroup, { ...request, state }, isLate);
}

async function listAtLeaders(
  client: KafkaClient,
  { group: groupId, positions }: JobGroup,
  { state, limit, from, filter = {} }: PageRequest & { readonly state: ListedState },
  isLate: () => boolean,
): Promise<JobPage> {
  const jobs: Job[] = [];
  const problems: string[] = [];
  const request = { action: 'list', groupId, state, ...leaderFilterOf(filter) } as const;
  let hasAsked = false;
  for (const source of positions.filter((each) => from === undefined || byName(each, from) >= 0)) {
    const { topic, partition } = source;
    if (source.isOffline) problems.push(`${nameOf(source)} is offline, so its jobs are missing`);
    if (source.start === null) continue;
    for (let offset = from && byName(source, from) === 0 ? from.offset : 0; offset >= 0; hasAsked = true) {
      if (hasAsked && isLate()) return { jobs, next: { topic, partition, offset }, problems };
      // One more job tells whether there is a next page.
      const wanted = Math.min(limit + 1 - jobs.length, JOBS_MAX);
      const response = await askJobs(client, source, { ...request, offset, limit: wanted });
      if (hasFilter(filter) && !response.isFiltered) {
        problems.push(
          `The leader of ${nameOf(source)} cannot filter jobs until it is upgraded, so its jobs are missing`,
        );
        break;
      }
      jobs.push(...response.jobs.map((each) => jobOf(source, each)));
      if (jobs.length > limit) return { jobs, next: { topic, partition, offset: jobs.pop()!.offset }, problems };
      offset = response.nextOffset;
    }
  }
  return { jobs, next: null, problems };
}

function leaderFilterOf({ key, id, dueFromMs = -1, dueUntilMs = -1 }: JobFilter): ListFilter {
  const bytesOf = (text: string | undefined): Uint8Array | null => (text === undefined ? null : Buffer.from(text));
  return { key: bytesOf(key), id: bytesOf(id), dueFromMs, dueUntilMs };
}

async function listDead(
  client: KafkaClient,
  jobGroup: JobGroup,
  { limit, from, filter: selection = {}, signal }: PageRequest,
  isLate: () => boolean,
): Promise<JobPage> {
  const { group } = jobGroup;
  const partitions = await letterPartitionsOf(client, group);
  if (partitions === undefined) throw new Error(`Group ${group} has no dead-letter topic, so it keeps no dead jobs`);
  if (from !== undefined && from.topic !== partitions[0]!.topic)
    throw new Error(`The cursor of dead jobs must be in the dead-letter topic, ${partitions[0]!.topic}`);
  const jobs: Job[] = [];
  const offline = new Set<string>();
  let resending = 0;
  let next: Place | null = null;
  const search = { selection, from, lookBack: PAGE_LOOK_BACK, signal };
  for await (const found of findDeadJobs(client, jobGroup, partitions, search)) {
    jobs.push(...found.dead.map(({ job }) => job));
    for (const { origin } of found.offline) offline.add(nameOf(origin));
    resending += found.unsent.length;
    next = jobs[limit]?.letter ?? (isLate() ? found.next : null);
    if (next !== null) break;
  }
  const problems = Array.from(offline, (name) => `${name} is offline, so its jobs are missing`);
  if (resending > 0) {
    const command = flotillaCommand('groups', 'resend', { operand: group }, '--execute');
    problems.push(`A resend has taken ${counted(resending, 'further job')}. If it has stopped, finish it: ${command}`);
  }
  return { jobs: jobs.slice(0, limit), next, problems };
}
