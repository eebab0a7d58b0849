/** Sends one record again. If that returns a dead letter to its job's topic, the letter counts as handled. */
import type { LogRecord } from '../../../kafka-protocol/records.ts';
import { committedOffsets } from '../../admin/group-positions.ts';
import { resendGroupOf } from '../../admin/resend-group.ts';
import type { KafkaClient } from '../../kafka-client.ts';
import { unlessRejected } from '../../request-error.ts';
import { nameOf, partitionsOf, type TopicPartition } from '../../topic-partition.ts';
import { placeName } from '../jobs/job.ts';
import { markLetters } from '../jobs/mark-letters.ts';
import { type Letter, letterHeader, letterOf } from './read-letters.ts';
import { ResendMarks } from './resend-marks.ts';

export interface Copy {
  readonly record: LogRecord;
  readonly from: TopicPartition;
  readonly toTopic: string;
}

/** Throws if the job has been retried or sent already. A discarded one is sent, which undoes a mistake. */
export async function copyOnce<Result>(client: KafkaClient, copy: Copy, send: () => Promise<Result>): Promise<Result> {
  const group = letterHeader(copy.record, 'group');
  const letter = letterOf(copy.record, group);
  if (letter === undefined || !(await returnsJob(client, letter, copy))) return send();
  const marks = await ResendMarks.open(client, group);
  const outcome = (await marks.mark([letter], false).catch(unlessRejected))?.get(letter);
  const job = `The job ${placeName(letter.origin)} of group ${group}`;
  if (outcome === 'retried') throw new Error(`${job} has been retried already`);
  if (outcome === 'copied' || (outcome === 'resent' && (await isPassed(client, group, letter, copy.from))))
    throw new Error(`${job} has been sent again already`);
  const result = await send();
  if (outcome === 'accepted' || outcome === 'resent')
    await markLetters(client, group, [letter], { how: 'copied', isDryRun: false }).catch(unlessRejected);
  return result;
}

/** A letter without a copy of its record would become an empty job. */
async function returnsJob(client: KafkaClient, letter: Letter, { from, toTopic }: Copy): Promise<boolean> {
  const { origin, key, value } = letter;
  if (origin.topic !== toTopic || from.topic === toTopic || (key === null && value === null)) return false;
  return origin.partition < (await partitionsOf(client, toTopic)).length;
}

/** Whether `groups resend` has got past the letter. */
async function isPassed(client: KafkaClient, group: string, letter: Letter, from: TopicPartition): Promise<boolean> {
  const committed = await committedOffsets(client, resendGroupOf(group));
  return committed.some((each) => nameOf(each) === nameOf(from) && each.offset > letter.offset);
}
