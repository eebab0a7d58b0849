/** Runs all dead jobs of a share group again. */

import { speaksToFlotilla } from '../../feature-level.ts';
import type { KafkaClient } from '../../kafka-client.ts';
import { openJobGroup } from '../jobs/ask-jobs.ts';
import { type HandleRequest, handleDeadJobs } from '../jobs/handle-dead-jobs.ts';
import type { LetterEnds } from '../jobs/letter-ends.ts';
import { appendLetters, type Resent } from './append-letters.ts';

/** `until` and `ends` need a cluster with marks. */
export async function resendDeadLetters(
  client: KafkaClient,
  group: string,
  request: Omit<HandleRequest, 'how' | 'selection'>,
): Promise<Resent & { readonly ends?: LetterEnds }> {
  if (!(await speaksToFlotilla(client))) return appendLetters(client, group, request);
  const jobGroup = await openJobGroup(client, group);
  const handled = await handleDeadJobs(client, jobGroup, { ...request, how: 'resent', selection: {} });
  const { jobs, handledBefore, rejected, examples: _, ...rest } = handled;
  return { group, records: jobs, handled: handledBefore, skipped: rejected, ...rest };
}
