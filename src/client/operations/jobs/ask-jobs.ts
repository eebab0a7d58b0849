/** Sends requests of the Jobs API to the leader of a partition. */
import type { EncodableRequestOf } from '../../../kafka-protocol/api.ts';
import { type JOBS_ACTIONS, type JobsResponse, jobsApi } from '../../../kafka-protocol/jobs-api.ts';
import { FLOOR_LEVEL } from '../../../std/feature-level.ts';
import { describeGroup } from '../../admin/groups.ts';
import { type SharePosition, sharePositions } from '../../admin/share-offsets.ts';
import { OWN_BROKERS, readFeatureLevel } from '../../feature-level.ts';
import type { KafkaClient } from '../../kafka-client.ts';
import { expectNone } from '../../request-error.ts';
import { nameOf, type TopicPartition } from '../../topic-partition.ts';
import type { Job, JobState } from './job.ts';

type Request = Omit<EncodableRequestOf<typeof jobsApi>, 'topic' | 'partition'> & {
  readonly action: (typeof JOBS_ACTIONS)[number];
};

export interface JobGroup {
  readonly group: string;
  readonly featureLevel: number;
  /** The partitions that it reads, in the order of their names. */
  readonly positions: readonly SharePosition[];
}

/** Throws unless it is a share group, on a cluster that serves the API. */
export async function openJobGroup(client: KafkaClient, group: string): Promise<JobGroup> {
  const { before: level } = await readFeatureLevel(client);
  if (level < FLOOR_LEVEL) throw new Error(`Access to single jobs needs ${OWN_BROKERS}`);
  const { type, state } = await describeGroup(client, group);
  if (type !== 'share')
    throw new Error(`Group ${group} ${state === 'Dead' ? 'does not exist' : 'is not a share group'}`);
  return { group, featureLevel: level, positions: await sharePositions(client, group) };
}

export async function askJobs(client: KafkaClient, source: TopicPartition, request: Request): Promise<JobsResponse> {
  const { topic, partition } = source;
  const response = await client.askLeader(topic, partition, {
    api: jobsApi,
    body: { ...request, topic, partition },
    codeOf: ({ errorCode }) => errorCode,
  });
  expectNone(`Jobs in ${nameOf(source)}`, response.errorCode, response.errorMessage);
  return response;
}

export function jobOf({ topic, partition }: TopicPartition, described: JobsResponse['jobs'][number]): Job {
  const { offset, attempts, memberId, sinceMs, nextMs, rounds, how, reason, hasRecord, id, key, value } = described;
  const known = (number: number): number | null => (number < 0 ? null : number);
  const isOver = (described.state === 'finished' || described.state === 'deleted') && how !== null && how !== 'retried';
  const ending = how === 'discarded' ? 'discarded' : 'resent';
  return {
    topic,
    partition,
    offset,
    state: isOver ? ending : (described.state as JobState),
    attempts: known(attempts),
    round: isOver ? rounds - 1 : rounds,
    memberId,
    sinceMs: known(sinceMs),
    nextMs: known(nextMs),
    reason,
    letter: null,
    content: hasRecord ? { id, key, value } : null,
  };
}
