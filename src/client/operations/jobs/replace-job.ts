/**
 * Replaces the job that the user has seen. A claim that replaces would hit any job with the id, and would repeat one that
 * has just run. So this cancels the job at its offset, and then adds one that gives way to any newer job.
 */
import { runAtIn } from '../../../kafka-protocol/run-at-header.ts';
import { BATCH_BYTES_MAX } from '../../../std/size-limits.ts';
import { JobsById } from '../../admin/job-ids.ts';
import { visibleTopicConfigs } from '../../configs.ts';
import { expectDelays } from '../../expect-delays.ts';
import { jobIdHash } from '../../job-id-hash.ts';
import type { KafkaClient } from '../../kafka-client.ts';
import type { OutgoingRecord } from '../../outgoing-record.ts';
import type { Stored } from '../../partition-writer.ts';
import { compressionOfCopies, Producer } from '../../producer.ts';
import { RequestError } from '../../request-error.ts';
import { cancelJob, PartlyChangedError } from './cancel-job.ts';
import { changeHeaders, type HeaderChange } from './change-headers.ts';
import { type Place, placeName } from './job.ts';
import { type JobTarget, OutdatedJobError, type UnfinishedJob, unfinishedJob } from './job-by-id.ts';

/** What is undefined stays as it was, except for the window. */
export interface JobChange extends HeaderChange {
  readonly value?: Uint8Array | undefined;
  /** Brokers do not tell the window of an id, so the replacement has only this one. */
  readonly idWindowMs?: number | undefined;
}

export interface ReplacementPlan {
  readonly target: JobTarget;
  readonly change: JobChange;
  readonly job: UnfinishedJob;
  readonly record: OutgoingRecord;
  readonly producer: Producer;
  /** The topic's `max.message.bytes`. */
  readonly bytesMax: number;
}

export interface Replacement extends Place {
  /** It starts once an earlier job with its id has ended. */
  readonly followsRunningJob: boolean;
}

/** Changes nothing, and checks what it can, so that little can fail after the job is cancelled. */
export async function planReplacement(
  client: KafkaClient,
  target: JobTarget,
  change: JobChange,
): Promise<ReplacementPlan> {
  const { topic } = target;
  const job = await unfinishedJob(client, target);
  if (job.state === 'running')
    throw new OutdatedJobError(`Job ${placeName(job)} has started, so a replacement would run it a second time`);
  const aheadMs = typeof change.due === 'number' ? change.due - client.clock.wallMs() : 0;
  if (aheadMs > 0 || (change.due === undefined && backoffEndOf(job) !== undefined))
    await expectDelays(client, topic, aheadMs);
  const record = recordOf(client, target, job, change);
  const bytesMax = Number((await visibleTopicConfigs(client, topic)).get('max.message.bytes') ?? BATCH_BYTES_MAX);
  const producer = await Producer.open(client, topic, compressionOfCopies([record], bytesMax));
  if (!producer.fits(record, bytesMax))
    throw new Error(`The job is too large for ${topic}, which has max.message.bytes=${bytesMax}`);
  return { target, change, job, record, producer, bytesMax };
}

export async function replaceJob(client: KafkaClient, plan: ReplacementPlan): Promise<Replacement> {
  const { target, job, record, producer } = plan;
  const { topic } = job;
  const name = placeName(job);
  if ((await cancelJob(client, target, job)) === 'running' && !(await wasSuccessor(client, plan)))
    throw new PartlyChangedError(
      `Job ${name} was not replaced, because an attempt with its id had just started. That attempt goes on, but gets neither a retry nor a dead letter`,
    );
  const [stored] = await producer.send([record]).catch((error: Error) => putBack(client, plan, error));
  const { partition, offset, isDuplicate, followsRunningJob = false } = stored!;
  const added = { topic, partition, offset };
  if (isDuplicate)
    throw new PartlyChangedError(
      `Job ${name} is cancelled, but your change was not stored, because job ${placeName(added)} has just taken the id`,
    );
  return { ...added, followsRunningJob };
}

export function describeReplacement({ job, change }: ReplacementPlan, added: Replacement): string {
  return [
    `Replaced job ${placeName(job)} with ${placeName(added)}`,
    ...(added.followsRunningJob ? ['It waits for a running job with its id, which gets no retry'] : []),
    ...(change.idWindowMs === undefined ? ['If the id had a window, that has ended'] : []),
  ].join('. ');
}

/** A job in a backoff must not run early just because its value changes. */
function backoffEndOf({ state, nextMs }: UnfinishedJob): number | undefined {
  return state === 'retrying' ? nextMs : undefined;
}

function recordOf(client: KafkaClient, target: JobTarget, job: UnfinishedJob, change: JobChange): OutgoingRecord {
  const { due = backoffEndOf(job), priority, value = job.record.value, idWindowMs: windowMs = 0 } = change;
  const headers = changeHeaders(job.record.headers, { due, priority });
  const runAtMs = runAtIn(headers) || undefined;
  const claim = { hash: jobIdHash(target.id, target.key), runAtMs, windowMs, replaces: false };
  const timestamp = Math.floor(client.clock.wallMs());
  return { partition: job.partition, timestamp, key: job.record.key, value, headers, claim };
}

/** Cancelling a successor reports the job that it waits for as running, and hands the id back to that one. */
async function wasSuccessor(client: KafkaClient, { target, job }: ReplacementPlan): Promise<boolean> {
  const holder = await new JobsById(client, job.topic).find(target).catch((error: Error) => {
    throw lost(job, error);
  });
  return holder !== undefined && holder < job.offset;
}

/** A change that the topic rejects, such as a value against its schema, must not cost the job. */
async function putBack(client: KafkaClient, plan: ReplacementPlan, error: Error): Promise<never> {
  const { target, change, job, bytesMax } = plan;
  if (!(error instanceof RequestError)) throw lost(job, error);
  const record = recordOf(client, target, job, { idWindowMs: change.idWindowMs });
  const [stored]: Stored[] = await Producer.open(client, job.topic, compressionOfCopies([record], bytesMax))
    .then((producer) => producer.send([record]))
    .catch(() => Promise.reject(lost(job, error)));
  if (stored!.isDuplicate) throw lost(job, error);
  const name = placeName({ topic: job.topic, ...stored! });
  const window = change.idWindowMs === undefined ? ', and without any window of its id' : '';
  throw new PartlyChangedError(
    `The change was rejected, so job ${placeName(job)} was added again as ${name}, unchanged${window}. ${error.message}`,
  );
}

function lost(job: Place, { message }: Error): Error {
  return new PartlyChangedError(
    `Job ${placeName(job)} is cancelled, but its replacement may not be stored. If no job has the id, add it again: its record is still in the topic. ${message}`,
  );
}
