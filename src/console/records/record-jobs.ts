/** What the share groups have done with a record. For a dead letter, also what has become of its job. */

import { speaksToFlotilla } from '../../client/feature-level.ts';
import type { KafkaClient } from '../../client/kafka-client.ts';
import { letterHeader, letterOf } from '../../client/operations/dead-letters/read-letters.ts';
import { askJobs, openJobGroup } from '../../client/operations/jobs/ask-jobs.ts';
import { describeJob } from '../../client/operations/jobs/describe-job.ts';
import type { Place } from '../../client/operations/jobs/job.ts';
import type { LogRecord } from '../../kafka-protocol/records.ts';
import type { Context } from '../context.ts';
import { type JobRow, jobRow } from './job-row.ts';

const GROUPS_MAX = 10;
/** The record waits for this, so the search for dead letters stops first, and then all else. */
const TIMEOUT_MS = { letters: 3000, all: 5000 };

export interface RecordJob extends JobRow {
  readonly group: string;
  readonly mayBeDead: boolean;
}

/** The record is shown in any case, so this omits a group that cannot be asked. */
export async function recordJobs(place: Place, record: LogRecord, context: Context): Promise<RecordJob[]> {
  const { client, timers, signal } = context;
  const own = client.fork();
  const search = new AbortController();
  signal.addEventListener('abort', () => search.abort());
  const waits = [
    timers.after(TIMEOUT_MS.letters, () => search.abort()),
    timers.after(TIMEOUT_MS.all, () => own.close()),
  ];
  const describe = async ([group, job]: [string, Place]): Promise<RecordJob> => {
    const described = await describeJob(own, await openJobGroup(own, group), job, search.signal);
    return { group, ...jobRow(described), mayBeDead: described.mayBeDead };
  };
  const wanted = await jobsOf(own, place, record).catch(() => []);
  const results = await Promise.allSettled(wanted.slice(0, GROUPS_MAX).map(describe));
  for (const wait of waits) wait.cancel();
  own.close();
  return results.flatMap((result) => (result.status === 'fulfilled' ? result.value : []));
}

async function jobsOf(client: KafkaClient, place: Place, record: LogRecord): Promise<[group: string, job: Place][]> {
  if (!(await speaksToFlotilla(client))) return [];
  const { groupIds } = await askJobs(client, place, { action: 'groups' });
  const jobs = groupIds.toSorted().map((group): [string, Place] => [group, place]);
  const group = letterHeader(record, 'group');
  const origin = letterOf(record, group)?.origin;
  return origin === undefined || origin.topic === place.topic ? jobs : [[group, origin], ...jobs];
}
