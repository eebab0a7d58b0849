/** Cancels the job that the user has seen. */
import type { CancelOutcome } from '../../../kafka-protocol/job-ids-api.ts';
import { JobsById } from '../../admin/job-ids.ts';
import type { KafkaClient } from '../../kafka-client.ts';
import { unknownUnlessRejected } from '../../request-error.ts';
import { type Place, placeName } from './job.ts';
import { type JobTarget, OutdatedJobError } from './job-by-id.ts';

export type Cancellation = Exclude<CancelOutcome, 'not-found'>;

export async function cancelJob(client: KafkaClient, target: JobTarget, job: Place): Promise<Cancellation> {
  const outcome = await new JobsById(client, job.topic)
    .cancel(target, job.offset)
    .catch(unknownUnlessRejected(`whether job ${placeName(job)} was cancelled`));
  if (outcome === 'not-found') throw new OutdatedJobError(`Job ${placeName(job)} has just finished or been cancelled`);
  return outcome;
}

export function describeCancellation(job: Place, outcome: Cancellation): string {
  const done = `Cancelled job ${placeName(job)}`;
  if (outcome === 'cancelled') return done;
  return `${done}. An attempt with its id is running and goes on, but gets neither a retry nor a dead letter`;
}
