/** Resends one dead letter, as `groups resend` would. A discarded one is resent too, which undoes a mistake. */
import type { LogRecord } from '../../../kafka-protocol/records.ts';
import { LEVEL } from '../../../std/feature-level.ts';
import { describeGroup } from '../../admin/groups.ts';
import { shareSettings } from '../../admin/share-settings.ts';
import { speaksToFlotilla } from '../../feature-level.ts';
import type { KafkaClient } from '../../kafka-client.ts';
import { nameOf } from '../../topic-partition.ts';
import { openJobGroup } from '../jobs/ask-jobs.ts';
import { handleDeadJobs } from '../jobs/handle-dead-jobs.ts';
import { type Place, placeName } from '../jobs/job.ts';
import { checkLetters, reopenLetters } from '../jobs/mark-letters.ts';
import { letterHeader, letterOf } from './read-letters.ts';

export interface Resend {
  readonly record: LogRecord;
  readonly fromTopic: string;
  readonly toTopic: string;
  readonly signal: AbortSignal;
}

export interface ResentLetter {
  readonly group: string;
  readonly job: Place;
  readonly isCopy: boolean;
}

/**
 * Undefined unless the record is a letter of a group with marks, and goes to its job's topic. The caller then copies it
 * like any record. Throws if the job cannot be repeated, or has been already.
 */
export async function resendLetter(client: KafkaClient, resend: Resend): Promise<ResentLetter | undefined> {
  const { record, fromTopic, toTopic, signal } = resend;
  const group = letterHeader(record, 'group');
  const letter = letterOf(record, group);
  if (letter?.origin.topic !== toTopic || group === '' || !(await keepsLetters(client, group, fromTopic)))
    return undefined;
  const jobGroup = await openJobGroup(client, group);
  const { origin: job, identity } = letter;
  if (!jobGroup.positions.some((each) => nameOf(each) === nameOf(job))) return undefined;
  const isDiscarded = (await checkLetters(client, group, [letter])).get(letter) === 'discarded';
  if (isDiscarded && jobGroup.featureLevel >= LEVEL.copiedLetters) await reopenLetters(client, group, [letter]);
  const request = { how: 'resent', selection: { identity }, isDryRun: false, signal } as const;
  const { jobs, copies, problems } = await handleDeadJobs(client, jobGroup, request);
  if (jobs > 0) return { group, job, isCopy: copies > 0 };
  throw new Error(problems[0] ?? `The job ${placeName(job)} of group ${group} has been handled already`);
}

async function keepsLetters(client: KafkaClient, group: string, topic: string): Promise<boolean> {
  if (!(await speaksToFlotilla(client)) || (await describeGroup(client, group)).type !== 'share') return false;
  return (await shareSettings(client, group)).deadLetterTopic === topic;
}
