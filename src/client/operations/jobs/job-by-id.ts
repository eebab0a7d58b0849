/** Finds the job that a cancellation or a replacement is about. */
import type { LogRecord } from '../../../kafka-protocol/records.ts';
import { type JobName, JobsById, type JobWithId } from '../../admin/job-ids.ts';
import { bufferOf, textOf } from '../../bytes-as-text.ts';
import type { KafkaClient } from '../../kafka-client.ts';
import { type Place, placeName } from './job.ts';
import { idOf, readRecordAt } from './read-job-record.ts';

export interface JobTarget extends JobName {
  readonly topic: string;
  /** Where the user has seen the job. A job with the same id in another place is left alone. */
  readonly partition?: number | undefined;
  readonly offset?: number | undefined;
}

export interface UnfinishedJob extends JobWithId, Place {
  readonly record: LogRecord;
}

/** The job is not as the user expects it, and nothing was changed. */
export class OutdatedJobError extends Error {}

export class MissingJobError extends OutdatedJobError {}

/** Lists have only the first bytes of an id and a key, so this reads the record. */
export async function targetAt(client: KafkaClient, place: Place): Promise<JobTarget> {
  const record = await readRecordAt(client, place);
  if (record === undefined) throw new Error(`Job ${placeName(place)} is no longer in its topic`);
  const id = idOf(record);
  if (!id) throw new Error(`Job ${placeName(place)} has no id`);
  return { ...place, id: bufferOf(id).toString(), key: record.key };
}

export async function unfinishedJob(client: KafkaClient, target: JobTarget): Promise<UnfinishedJob> {
  const { topic } = target;
  const jobs = new JobsById(client, topic);
  const found = await jobs.get(target);
  if (found === undefined) {
    if (target.offset !== undefined && (await jobs.isCancelled(target, target.offset)))
      throw new OutdatedJobError(`The job at offset ${target.offset} is cancelled already, and no other has the id`);
    throw new MissingJobError(
      'No unfinished job has this id and key. It has finished, was cancelled, or was never added with the id',
    );
  }
  const { partition = found.partition, offset = found.offset } = target;
  const [name, seen] = [placeName({ ...found, topic }), placeName({ topic, partition, offset })];
  if (partition === found.partition && offset === found.predecessor)
    throw new OutdatedJobError(
      `The id now belongs to job ${name}, which waits for ${seen}. Cancelling ${name} cancels both`,
    );
  if (name !== seen) throw new OutdatedJobError(`The id now belongs to job ${name}, and not to ${seen}`);
  const { state, record, isCancelled } = found;
  if (state === 'finished' || record === undefined) throw new OutdatedJobError(`Job ${name} is dead or has finished`);
  if (isCancelled) throw new OutdatedJobError(`Job ${name} is cancelled already, and its last attempt is running`);
  return { ...found, topic, record };
}

/** What cancelling or replacing a successor does besides. */
export function predecessorWarning({ topic, partition, predecessor }: UnfinishedJob): string | undefined {
  if (predecessor === undefined) return undefined;
  const name = placeName({ topic, partition, offset: predecessor });
  return `This also cancels job ${name}, which it waits for. That one gets neither a retry nor a dead letter.`;
}

/** How the command line names a key. */
export function keyWords(key: Uint8Array | null): string[] {
  if (key === null) return [];
  const text = textOf(key);
  return text === undefined || text.includes('\0') ? ['--key-hex', bufferOf(key).toString('hex')] : ['--key', text];
}
