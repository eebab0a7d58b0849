/** Finds the job that a cancellation or a replacement is about. */
import type { LogRecord } from '../../../kafka-protocol/records.ts';
import { type JobName, JobsById, type JobWithId } from '../../admin/job-ids.ts';
import { bufferOf } from '../../bytes-as-text.ts';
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
  const found = await new JobsById(client, topic).get(target);
  if (found === undefined)
    throw new MissingJobError(
      'No unfinished job has this id and key. It has finished, was cancelled, or was never added with the id',
    );
  const { partition = found.partition, offset = found.offset } = target;
  const [name, seen] = [placeName({ ...found, topic }), placeName({ topic, partition, offset })];
  if (name !== seen) throw new OutdatedJobError(`The id now belongs to job ${name}, and not to ${seen}`);
  const { state, record } = found;
  if (state === 'finished' || record === undefined) throw new OutdatedJobError(`Job ${name} has finished`);
  return { ...found, topic, record };
}
