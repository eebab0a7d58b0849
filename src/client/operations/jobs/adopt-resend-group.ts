/**
 * Turns the offsets of the consumer group of `groups resend` into marks, and deletes it. Only clusters without marks
 * need that group, and its deletion by someone else would make its jobs run again.
 */
import { committedOffsets } from '../../admin/group-positions.ts';
import { deleteGroup } from '../../admin/groups.ts';
import { resendGroupOf } from '../../admin/resend-group.ts';
import type { KafkaClient } from '../../kafka-client.ts';
import { requireOffsets } from '../../list-offsets.ts';
import { unlessRejected } from '../../request-error.ts';
import { nameOf, type TopicPartition } from '../../topic-partition.ts';
import { letterOf, readWhole } from '../dead-letters/read-letters.ts';
import type { JobGroup } from './ask-jobs.ts';
import { markLetters } from './mark-letters.ts';

const FINAL: readonly (string | undefined)[] = ['retried', 'discarded', 'copied'];

/** The group stays if a letter cannot be marked now, or the user may not delete it. Its offsets then count as before. */
export async function adoptResendGroup(
  client: KafkaClient,
  { group, positions }: JobGroup,
  letterPartitions: readonly TopicPartition[],
  signal: AbortSignal,
): Promise<void> {
  const committed = await committedOffsets(client, resendGroupOf(group));
  if (committed.length === 0 || positions.some(({ isOffline }) => isOffline)) return;
  const sources = new Set(positions.map(nameOf));
  const own = committed.filter((each) => letterPartitions.some((partition) => nameOf(partition) === nameOf(each)));
  let isComplete = own.length === committed.length;
  const [starts, ends] = [await requireOffsets(client, own, 'earliest'), await requireOffsets(client, own, 'latest')];
  for (const [at, { topic, partition, offset }] of own.entries()) {
    const range = { topic, partition, from: starts[at]!, to: Math.min(offset, ends[at]!) };
    if (range.from >= range.to) continue;
    for await (const { records } of readWhole(client, range, signal)) {
      const letters = records.flatMap((record) => letterOf(record, group) ?? []);
      const sent = letters.filter(({ origin }) => sources.has(nameOf(origin)));
      await markLetters(client, group, sent, { how: 'resent', isDryRun: false });
      const outcomes = await markLetters(client, group, sent, { how: 'copied', isDryRun: false });
      isComplete &&= sent.every(
        (letter) => outcomes.get(letter) === 'accepted' || FINAL.includes(outcomes.get(letter)),
      );
    }
  }
  if (isComplete && !signal.aborted) await deleteGroup(client, resendGroupOf(group)).catch(unlessRejected);
}
