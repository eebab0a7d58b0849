/** The output of `flotilla jobs list` and `jobs show`. */
import type { KafkaClient } from '../../../client/kafka-client.ts';
import { openJobGroup } from '../../../client/operations/jobs/ask-jobs.ts';
import { type DescribedJob, describeJob } from '../../../client/operations/jobs/describe-job.ts';
import { type JobState, type Place, placeName, type StateWithList } from '../../../client/operations/jobs/job.ts';
import { hasFilter } from '../../../client/operations/jobs/job-filter.ts';
import { listJobs } from '../../../client/operations/jobs/list-jobs.ts';
import { readJobRecord } from '../../../client/operations/jobs/read-job-record.ts';
import { flotillaCommand } from '../../../std/command-text.ts';
import { counted } from '../../../std/counted.ts';
import type { ConnectionOptions } from '../../connection-options.ts';
import { print, printable, printProblem, progress } from '../../terminal.ts';
import { readable } from '../record-line.ts';
import { type FilterOptions, filterOf } from './filter-options.ts';
import { type Facts, printJob, withRecord } from './job-facts.ts';
import { type JobName, placeOf } from './job-names.ts';
import { jobJson, jobTable, timeText } from './job-table.ts';

export interface ShowOptions extends ConnectionOptions {
  readonly json: boolean;
}

export interface ListOptions extends ShowOptions, FilterOptions {
  readonly state: StateWithList;
  readonly limit: number;
  readonly from?: Place;
}

const SINCE: Partial<Record<JobState, string>> = { running: 'Started', retrying: 'Failed', dead: 'Died' };
const NEVER = new AbortController().signal;

export async function showJobs(client: KafkaClient, group: string, options: ListOptions): Promise<void> {
  const { state, limit, from, json } = options;
  const filter = filterOf(state, options);
  const jobGroup = await openJobGroup(client, group);
  progress(`Searching for ${state} jobs`);
  const page = { state, limit, from, filter, signal: NEVER };
  const { jobs, next, problems } = await listJobs(client, jobGroup, page);
  const sought = `${from ? 'further ' : ''}${hasFilter(filter) ? 'such ' : ''}${state} jobs`;
  if (json) print(JSON.stringify({ group, state, jobs: jobs.map(jobJson), next: next && placeName(next) }));
  else if (jobs.length > 0) print(jobTable(state, jobs));
  else print(problems.length > 0 ? `No ${sought} were found.` : `Group ${printable(group)} has no ${sought}.`);
  if (!json && next !== null) print(`\nThere are more. For the next page, use --from ${placeName(next)}`);
  for (const problem of problems) printProblem(problem);
}

export async function showJob(client: KafkaClient, group: string, name: JobName, { json }: ShowOptions): Promise<void> {
  const jobGroup = await openJobGroup(client, group);
  progress('Searching for the job');
  const job = await describeJob(client, jobGroup, placeOf(name, jobGroup), NEVER);
  const stored = job.content === null ? undefined : await readJobRecord(client, job, job.letter);
  if (json) return print(withRecord(JSON.stringify({ group, ...jobJson(job) }), stored));
  printJob(job, `${job.state} in group ${printable(group)}`, factsOf(job), stored?.record);
  if (job.mayBeDead) print('\nIt may be dead. To tell, you need permission to read the dead letters.');
  if (job.letter !== null)
    print(
      `\nTo retry it: ${flotillaCommand('jobs', 'retry', { operand: group }, { operand: placeName(job) }, '--execute')}`,
    );
}

function factsOf(job: DescribedJob): Facts {
  const { state, attempts, round, memberId, sinceMs, nextMs, reason, letter, content } = job;
  return {
    Id: content?.id && readable(content.id),
    Attempts: attempts === null ? null : `${attempts}`,
    'Died before': round === 0 ? null : counted(round, 'time'),
    Member: memberId && printable(memberId),
    [SINCE[state] ?? 'Since']: sinceMs === null ? null : timeText(sinceMs),
    [state === 'scheduled' ? 'Due' : 'Next attempt']: nextMs === null ? null : timeText(nextMs),
    Reason: reason && printable(reason),
    'Dead letter': letter && placeName(letter),
  };
}
