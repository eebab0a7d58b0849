import type { KafkaClient } from '../../client/kafka-client.ts';
import { type JobGroup, openJobGroup } from '../../client/operations/jobs/ask-jobs.ts';
import type { Context } from '../context.ts';

/** A leader may read its log before it responds, and must not hold up the shared connection meanwhile. */
export async function inGroup<Result>(
  group: string,
  { client }: Context,
  work: (client: KafkaClient, jobGroup: JobGroup) => Promise<Result>,
): Promise<Result> {
  const own = client.fork();
  try {
    return await work(own, await openJobGroup(own, group));
  } finally {
    own.close();
  }
}
