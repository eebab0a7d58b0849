/** Runs `flotilla jobs get`, `jobs cancel` and `jobs replace`. */

import { JobsById, type JobWithId } from '../../../client/admin/job-ids.ts';
import { bufferOf } from '../../../client/bytes-as-text.ts';
import { type KafkaClient, NoResponseError } from '../../../client/kafka-client.ts';
import { openJobGroup } from '../../../client/operations/jobs/ask-jobs.ts';
import { cancelJob, describeCancellation } from '../../../client/operations/jobs/cancel-job.ts';
import { type Job, parsePlace, placeName } from '../../../client/operations/jobs/job.ts';
import {
  type JobTarget,
  keyWords,
  MissingJobError,
  OutdatedJobError,
  predecessorWarning,
  unfinishedJob,
} from '../../../client/operations/jobs/job-by-id.ts';
import {
  describeReplacement,
  type JobChange,
  planReplacement,
  replaceJob,
} from '../../../client/operations/jobs/replace-job.ts';
import { partitionsOf } from '../../../client/topic-partition.ts';
import { type Priority, priorityIn } from '../../../kafka-protocol/job-kinds.ts';
import { flotillaCommand } from '../../../std/command-text.ts';
import type { ConnectionOptions } from '../../connection-options.ts';
import { print, printable } from '../../terminal.ts';
import { readable } from '../record-line.ts';
import { printFacts, printJob, withRecord } from './job-facts.ts';
import { timeText } from './job-table.ts';

interface IdOptions extends ConnectionOptions {
  readonly key?: string;
  readonly keyHex?: Uint8Array;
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
  readonly predecessor: number | null;
  readonly isCancelled: boolean;
}

export async function getById(client: KafkaClient, topic: string, id: string, options: GetOptions): Promise<void> {
  const { group, json } = options;
  const target = await targetOf(client, topic, id, options);
  // The leader would report a misspelled group as one that has yet to start the job.
  if (group !== undefined && !(await openJobGroup(client, group)).positions.some((each) => each.topic === topic))
    throw new Error(`Group ${group} does not read topic ${topic}`);
  const job = await new JobsById(client, topic).get(target, group);
  if (job === undefined)
    throw new Error(
      `No job has this id and key. It has finished, was cancelled, or was never added. ${namingAdvice(target)}`,
    );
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
  const job = await unfinishedJob(client, target).catch(withCure(target));
  const outcome = execute ? await cancelJob(client, target, job).catch(withCure(target)) : null;
  if (json) return printJson(JSON.stringify({ ...foundJson(target, job), outcome, isDone: execute }), target, job);
  if (outcome !== null) return print(`${describeCancellation(job, outcome)}.`);
  printFound(target, job);
  print(
    job.state === 'running'
      ? '\nIts attempt would go on, but get neither a retry nor a dead letter.'
      : '\nNo group would start it. Its id would be free, even if it has a window.',
  );
  printWarnings([predecessorWarning(job)]);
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
  const nowMs = Math.floor(client.clock.wallMs());
  const change = changeOf(options, nowMs);
  const plan = await planReplacement(client, target, change).catch(withCure(target));
  const { job } = plan;
  const replacement = execute ? await replaceJob(plan).catch(withCure(target)) : null;
  const result = {
    replacement: replacement && { ...replacement, priority: priorityIn(plan.record.headers ?? []) },
    isDone: execute,
  };
  if (json) return printJson(JSON.stringify({ ...foundJson(target, job), ...result }), target, job);
  if (replacement !== null) return print(`${describeReplacement(plan, replacement)}.`);
  printFound(target, job);
  printChange(change);
  print('\nThe replacement is a new record with all its attempts, and comes after the other jobs of its key.');
  printWarnings([
    predecessorWarning(job),
    (options.runAt ?? nowMs) < nowMs && 'The new time has passed, so the job would be due at once.',
    change.value &&
      isJson(job.record.value) &&
      !isJson(change.value) &&
      'The old value is JSON, and the new one is not.',
  ]);
  print(`Dry run: would replace job ${placeName(job)}. Add --offset ${job.offset} --execute to do it.`);
}

async function targetOf(
  client: KafkaClient,
  topic: string,
  id: string,
  { key, keyHex, offset }: ChangeOptions,
): Promise<JobTarget> {
  // This names a missing topic as the other commands do.
  await partitionsOf(client, topic);
  return { topic, id, key: key === undefined ? (keyHex ?? null) : Buffer.from(key), offset };
}

function changeOf({ now, delay, runAt, priority, value }: ReplaceOptions, nowMs: number): JobChange {
  const due = now ? nowMs : delay === undefined ? runAt : nowMs + delay;
  return { due, priority, value: value === undefined ? undefined : Buffer.from(value) };
}

function namingAdvice({ topic, id }: JobTarget): string {
  if (parsePlace(id)?.topic !== topic) return 'For a job with a key, --key or --key-hex must name that key';
  return `This command takes a job's id, and not its name. To see the id, run flotilla jobs show GROUP ${printable(id)}`;
}

function withCure(target: JobTarget): (error: Error) => never {
  const { topic, id, key } = target;
  return (error) => {
    if (error instanceof NoResponseError)
      throw new NoResponseError(`${error.message}. Nothing was changed`, { cause: error.cause });
    if (!(error instanceof OutdatedJobError)) throw error;
    const get = flotillaCommand('jobs', 'get', { operand: topic }, { operand: id }, ...keyWords(key));
    const cure = error instanceof MissingJobError ? namingAdvice(target) : `To see the job, run ${get}`;
    throw new Error(`${error.message}. Nothing was changed. ${cure}`);
  };
}

function printFound({ topic, id }: JobTarget, job: JobWithId): void {
  const { partition, state, attempts, nextMs, predecessor, isCancelled, record } = job;
  const facts = {
    Id: printable(id),
    Attempts: attempts === undefined ? null : `${attempts}`,
    [state === 'scheduled' ? 'Due' : 'Next attempt']: nextMs === undefined ? null : timeText(nextMs),
    'Waits for': predecessor === undefined ? null : placeName({ topic, partition, offset: predecessor }),
  };
  const note = isCancelled ? ', and cancelled' : state === 'finished' ? ' or dead' : '';
  printJob({ ...job, topic }, `${state}${note}`, facts, record);
}

function printWarnings(warnings: readonly (string | false | undefined)[]): void {
  for (const warning of warnings) if (warning) print(warning);
}

function isJson(value: Uint8Array | null): boolean {
  try {
    JSON.parse(bufferOf(value ?? new Uint8Array()).toString());
    return true;
  } catch {
    return false;
  }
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
  const { partition, offset, state, attempts = null, nextMs = null, predecessor = null, isCancelled } = job;
  return { topic, partition, offset, id, state, attempts, nextMs, predecessor, isCancelled };
}

function printJson(json: string, { topic }: JobTarget, { partition, offset, record }: JobWithId): void {
  print(withRecord(json, record && { place: { topic, partition, offset }, record }));
}
