/** Replaces the job that the user has seen, in one step and only while it waits. */
import { runAtIn } from '../../../kafka-protocol/run-at-header.ts';
import { BATCH_BYTES_MAX } from '../../../std/size-limits.ts';
import { visibleTopicConfigs } from '../../configs.ts';
import { expectDelays } from '../../expect-delays.ts';
import { jobIdHash } from '../../job-id-hash.ts';
import type { KafkaClient } from '../../kafka-client.ts';
import type { OutgoingRecord } from '../../outgoing-record.ts';
import { compressionOfCopies, Producer } from '../../producer.ts';
import { unknownUnlessRejected } from '../../request-error.ts';
import { changeHeaders, type HeaderChange } from './change-headers.ts';
import { type Place, placeName } from './job.ts';
import { type JobTarget, OutdatedJobError, type UnfinishedJob, unfinishedJob } from './job-by-id.ts';

/** What is undefined stays as it was. */
export interface JobChange extends HeaderChange {
  readonly value?: Uint8Array | undefined;
}

export interface ReplacementPlan {
  readonly job: UnfinishedJob;
  readonly record: OutgoingRecord;
  readonly producer: Producer;
}

export interface Replacement extends Place {
  /** It starts once an earlier job with its id has ended. */
  readonly followsRunningJob: boolean;
}

/** Changes nothing, and checks what it can for a dry run. */
export async function planReplacement(
  client: KafkaClient,
  target: JobTarget,
  change: JobChange,
): Promise<ReplacementPlan> {
  const { topic } = target;
  const job = await unfinishedJob(client, target);
  if (job.state === 'running')
    throw new OutdatedJobError(`Job ${placeName(job)} has started, so a replacement would run it a second time`);
  const aheadMs = (change.due ?? backoffEndOf(job) ?? 0) - client.clock.wallMs();
  if (aheadMs > 0) await expectDelays(client, topic, aheadMs);
  const record = recordOf(client, target, job, change);
  const bytesMax = Number((await visibleTopicConfigs(client, topic)).get('max.message.bytes') ?? BATCH_BYTES_MAX);
  const producer = await Producer.open(client, topic, compressionOfCopies([record], bytesMax));
  if (!producer.fits(record, bytesMax))
    throw new Error(`The job is too large for ${topic}, which has max.message.bytes=${bytesMax}`);
  return { job, record, producer };
}

export async function replaceJob({ job, record, producer }: ReplacementPlan): Promise<Replacement> {
  const name = placeName(job);
  const [stored] = await producer.send([record]).catch(unknownUnlessRejected(`whether job ${name} was replaced`));
  const { partition, offset, isDuplicate, followsRunningJob = false } = stored!;
  const holder = { topic: job.topic, partition, offset };
  if (!isDuplicate) return { ...holder, followsRunningJob };
  if (offset === job.offset) throw new OutdatedJobError(`Job ${name} has just started or been cancelled`);
  throw new OutdatedJobError(`The id now belongs to job ${placeName(holder)}, and not to ${name}`);
}

export function describeReplacement({ job }: ReplacementPlan, added: Replacement): string {
  const done = `Replaced job ${placeName(job)} with ${placeName(added)}`;
  return added.followsRunningJob ? `${done}. It waits for a running job with its id, which gets no retry` : done;
}

/** A job in a backoff must not run early just because its value changes. */
function backoffEndOf({ state, nextMs }: UnfinishedJob): number | undefined {
  return state === 'retrying' ? nextMs : undefined;
}

function recordOf(client: KafkaClient, target: JobTarget, job: UnfinishedJob, change: JobChange): OutgoingRecord {
  const { due = backoffEndOf(job), priority, value = job.record.value } = change;
  const headers = changeHeaders(job.record.headers, { due, priority });
  const runAtMs = runAtIn(headers) || undefined;
  const claim = { hash: jobIdHash(target.id, target.key), runAtMs, windowMs: 0, replaces: true, changes: job.offset };
  const timestamp = Math.floor(client.clock.wallMs());
  return { partition: job.partition, timestamp, key: job.record.key, value, headers, claim };
}
