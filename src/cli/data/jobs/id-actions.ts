/** Runs `flotilla jobs get`, `jobs cancel` and `jobs replace`. */
import { JobsById, type JobWithId } from '../../../client/admin/job-ids.ts';
import type { KafkaClient } from '../../../client/kafka-client.ts';
import { openJobGroup } from '../../../client/operations/jobs/ask-jobs.ts';
import { cancelJob, describeCancellation } from '../../../client/operations/jobs/cancel-job.ts';
import { type Job, placeName } from '../../../client/operations/jobs/job.ts';
import {
  type JobTarget,
  MissingJobError,
  OutdatedJobError,
  unfinishedJob,
} from '../../../client/operations/jobs/job-by-id.ts';
import {
  describeReplacement,
  type JobChange,
  planReplacement,
  replaceJob,
} from '../../../client/operations/jobs/replace-job.ts';
import { partitionsOf } from '../../../client/topic-partition.ts';
import type { Priority } from '../../../kafka-protocol/job-kinds.ts';
import { flotillaCommand } from '../../../std/command-text.ts';
import type { ConnectionOptions } from '../../connection-options.ts';
import { print, printable } from '../../terminal.ts';
import { readable } from '../record-line.ts';
import { printFacts, printJob, withRecord } from './job-facts.ts';
import { timeText } from './job-table.ts';

interface IdOptions extends ConnectionOptions {
  readonly key?: string;
  readonly json: boolean;
}

export interface GetOptions extends IdOptions {
  readonly group?: string;
}

export interface ChangeOptions extends IdOptions {
  readonly offset?: number;
  readonly execute?: boolean;
}

export interface ReplaceOptions extends ChangeOptions {
  readonly now?: boolean;
  readonly delay?: number;
  readonly runAt?: number;
  readonly priority?: Priority;
  readonly value?: string;
}

interface FoundJson extends Pick<Job, 'topic' | 'partition' | 'offset' | 'state' | 'attempts' | 'nextMs'> {
  readonly id: string;
}

const KEY_ADVICE = 'For a job with a key, --key must name that key';

export async function getById(client: KafkaClient, topic: string, id: string, options: GetOptions): Promise<void> {
  const { group, json } = options;
  const target = await targetOf(client, topic, id, options);
  // The leader would report a misspelled group as one that has yet to start the job.
  if (group !== undefined && !(await openJobGroup(client, group)).positions.some((each) => each.topic === topic))
    throw new Error(`Group ${group} does not read topic ${topic}`);
  const job = await new JobsById(client, topic).get(target, group);
  if (job === undefined)
    throw new Error(`No job has this id and key. It has finished, was cancelled, or was never added. ${KEY_ADVICE}`);
  if (json) printJson(JSON.stringify(foundJson(target, job)), target, job);
  else printFound(target, job);
}

export async function cancelById(
  client: KafkaClient,
  topic: string,
  id: string,
  options: ChangeOptions,
): Promise<void> {
  const { execute = false, json } = options;
  const target = await targetOf(client, topic, id, options);
  const job = await unfinishedJob(client, target).catch(withCure(target, options));
  const outcome = execute ? await cancelJob(client, target, job).catch(withCure(target, options)) : null;
  if (json) return printJson(JSON.stringify({ ...foundJson(target, job), outcome, isDone: execute }), target, job);
  if (outcome !== null) return print(`${describeCancellation(job, outcome)}.`);
  printFound(target, job);
  print(
    job.state === 'running'
      ? '\nIts attempt would go on, but get neither a retry nor a dead letter.'
      : '\nNo group would start it. Its id would be free, even if it has a window.',
  );
  print(`Dry run: would cancel job ${placeName(job)}. Add --offset ${job.offset} --execute to do it.`);
}

export async function replaceById(
  client: KafkaClient,
  topic: string,
  id: string,
  options: ReplaceOptions,
): Promise<void> {
  const { execute = false, json } = options;
  const target = await targetOf(client, topic, id, options);
  const change = changeOf(options, Math.floor(client.clock.wallMs()));
  const plan = await planReplacement(client, target, change).catch(withCure(target, options));
  const { job } = plan;
  const replacement = execute ? await replaceJob(plan).catch(withCure(target, options)) : null;
  const result = { replacement, isDone: execute };
  if (json) return printJson(JSON.stringify({ ...foundJson(target, job), ...result }), target, job);
  if (replacement !== null) return print(`${describeReplacement(plan, replacement)}.`);
  printFound(target, job);
  printChange(change);
  print('\nThe replacement is a new record with all its attempts, and comes after the other jobs of its key.');
  print(`Dry run: would replace job ${placeName(job)}. Add --offset ${job.offset} --execute to do it.`);
}

async function targetOf(
  client: KafkaClient,
  topic: string,
  id: string,
  { key, offset }: ChangeOptions,
): Promise<JobTarget> {
  // This names a missing topic as the other commands do.
  await partitionsOf(client, topic);
  return { topic, id, key: key === undefined ? null : Buffer.from(key), offset };
}

function changeOf({ now, delay, runAt, priority, value }: ReplaceOptions, nowMs: number): JobChange {
  const due = now ? nowMs : delay === undefined ? runAt : nowMs + delay;
  return { due, priority, value: value === undefined ? undefined : Buffer.from(value) };
}

function withCure({ topic, id }: JobTarget, { key }: IdOptions): (error: Error) => never {
  return (error) => {
    if (!(error instanceof OutdatedJobError)) throw error;
    const get = flotillaCommand(
      'jobs',
      'get',
      { operand: topic },
      { operand: id },
      ...(key === undefined ? [] : ['--key', key]),
    );
    const cure = error instanceof MissingJobError ? KEY_ADVICE : `To see the job, run ${get}`;
    throw new Error(`${error.message}. Nothing was changed. ${cure}`);
  };
}

function printFound({ topic, id }: JobTarget, job: JobWithId): void {
  const { state, attempts, nextMs, record } = job;
  const facts = {
    Id: printable(id),
    Attempts: attempts === undefined ? null : `${attempts}`,
    [state === 'scheduled' ? 'Due' : 'Next attempt']: nextMs === undefined ? null : timeText(nextMs),
  };
  printJob({ ...job, topic }, state, facts, record);
}

function printChange({ due, priority, value }: JobChange): void {
  print();
  printFacts([
    ['New time', due === undefined ? null : timeText(due)],
    ['New priority', priority],
    ['New value', value && (readable(value) || '(empty)')],
  ]);
}

function foundJson({ topic, id }: JobTarget, job: JobWithId): FoundJson {
  const { partition, offset, state, attempts = null, nextMs = null } = job;
  return { topic, partition, offset, id, state, attempts, nextMs };
}

function printJson(json: string, { topic }: JobTarget, { partition, offset, record }: JobWithId): void {
  print(withRecord(json, record && { place: { topic, partition, offset }, record }));
}
