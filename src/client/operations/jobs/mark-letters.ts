/** Checks and sets the marks of dead letters, which the leaders of their jobs' partitions keep. */

import { checksumOf } from '../../../kafka-protocol/dead-letter-headers.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { type Handling, JOBS_MAX, type MarkOutcome, type NamedLetter } from '../../../kafka-protocol/jobs-api.ts';
import type { KafkaClient } from '../../kafka-client.ts';
import { sizeOf } from '../../outgoing-record.ts';
import { RequestError } from '../../request-error.ts';
import { nameOf } from '../../topic-partition.ts';
import type { Letter } from '../dead-letters/read-letters.ts';
import { askJobs } from './ask-jobs.ts';

/** A job is archived one commit after its letter can be read, or after a failover. */
const ARCHIVING_MS_MAX = 5000;
const COPY_BYTES = 500_000;

/** A letter has no outcome if the group has not started in its job's partition. */
export type Outcomes = ReadonlyMap<Letter, MarkOutcome>;

type Step =
  | { readonly action: 'check' | 'reopen' }
  | { readonly action: 'copy'; readonly isForced: boolean; readonly isDryRun: boolean }
  | { readonly action: 'mark'; readonly how: Handling; readonly isDryRun: boolean };

/** The outcome of an open letter is `accepted`. */
export function checkLetters(client: KafkaClient, group: string, letters: readonly Letter[]): Promise<Outcomes> {
  return askAbout(client, group, letters, { action: 'check' });
}

export async function reopenLetters(client: KafkaClient, group: string, letters: readonly Letter[]): Promise<void> {
  await askAbout(client, group, letters, { action: 'reopen' });
}

/** Appends the letters' own records. The leader marks them in the same entry, so that each is appended once. */
export function copyLetters(
  client: KafkaClient,
  group: string,
  letters: readonly Letter[],
  copying: { readonly isForced: boolean; readonly isDryRun: boolean },
): Promise<Outcomes> {
  return afterArchiving(client, group, letters, { action: 'copy', ...copying });
}

export function markLetters(
  client: KafkaClient,
  group: string,
  letters: readonly Letter[],
  marking: { readonly how: Handling; readonly isDryRun: boolean },
): Promise<Outcomes> {
  return afterArchiving(client, group, letters, { action: 'mark', ...marking });
}

async function afterArchiving(
  client: KafkaClient,
  group: string,
  letters: readonly Letter[],
  step: Step,
): Promise<Outcomes> {
  const outcomes = await askAbout(client, group, letters, step);
  const deadlineMs = client.clock.monotonicMs() + ARCHIVING_MS_MAX;
  for (;;) {
    const early = letters.filter((letter) => outcomes.get(letter) === 'archiving');
    if (early.length === 0 || client.clock.monotonicMs() >= deadlineMs) return outcomes;
    await client.pause();
    for (const [letter, outcome] of await askAbout(client, group, early, step)) outcomes.set(letter, outcome);
  }
}

async function askAbout(
  client: KafkaClient,
  groupId: string,
  letters: readonly Letter[],
  step: Step,
): Promise<Map<Letter, MarkOutcome>> {
  const results = new Map<Letter, MarkOutcome>();
  for (const ofPartition of Map.groupBy(letters, ({ origin }) => nameOf(origin)).values()) {
    // A job has two open letters only after a restore. Its later one goes first, because that covers both.
    let rest = ofPartition.sort((some, other) => some.origin.offset - other.origin.offset || other.round - some.round);
    while (rest.length > 0) {
      const first = rest.filter(({ origin }, at) => origin.offset !== rest[at - 1]?.origin.offset).slice(0, JOBS_MAX);
      const asked = step.action === 'copy' ? withinOneBatch(first) : first;
      const request = { ...step, groupId, letters: asked.map(named), records: step.action === 'copy' ? asked : [] };
      const response = await askJobs(client, asked[0]!.origin, request).catch(unlessNotStarted);
      if (response === undefined) break;
      for (const [at, outcome] of response.outcomes.entries()) results.set(asked[at]!, outcome as MarkOutcome);
      rest = rest.filter((letter) => !results.has(letter));
    }
  }
  return results;
}

function withinOneBatch(letters: readonly Letter[]): Letter[] {
  let bytes = 0;
  return letters.filter((letter, at) => {
    bytes += sizeOf(letter);
    return at === 0 || bytes <= COPY_BYTES;
  });
}

function named(letter: Letter): NamedLetter {
  const { origin, round, timestamp } = letter;
  return { offset: origin.offset, round, timestamp, checksum: checksumOf(letter) };
}

function unlessNotStarted(error: unknown): undefined {
  if (!(error instanceof RequestError && error.code === ErrorCode.GROUP_ID_NOT_FOUND)) throw error;
}
