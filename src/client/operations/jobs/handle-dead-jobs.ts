/** Retries or discards dead jobs. Each is marked once, so the same call can be repeated, or run twice at a time. */
import type { MarkOutcome, MarkRejection } from '../../../kafka-protocol/jobs-api.ts';
import { counted } from '../../../std/counted.ts';
import { messageOf } from '../../../std/message-of.ts';
import type { KafkaClient } from '../../kafka-client.ts';
import type { TopicPartition } from '../../topic-partition.ts';
import { LOOK_BACK } from '../dead-letters/read-letters.ts';
import type { JobGroup } from './ask-jobs.ts';
import { findDeadJobs, letterPartitionsOf, type Selection } from './dead-jobs.ts';
import { forgetOldMarks } from './forget-marks.ts';
import { type Job, placeName } from './job.ts';
import { type LetterEnds, letterEnds } from './letter-ends.ts';
import { markLetters } from './mark-letters.ts';

const EXAMPLES_MAX = 10;
const PROBLEMS_MAX = 5;
const REJECTIONS: Readonly<Record<MarkRejection, string>> = {
  archiving: 'is still being archived. Try again in a moment',
  unfinished: 'is unfinished, because the group was reset or restored. It runs again without a retry',
  early: 'has a time that is still ahead. flotilla groups resend sends it with that time',
  gone: 'is gone from its topic. flotilla groups resend sends the copy in its dead letter',
  unreadable: 'cannot be read now. flotilla doctor may say why',
  replaced: 'is another record than its dead letter has. Only flotilla groups resend can send that letter',
  tooManyWaiting: 'must wait, because its partition has too many unfinished jobs. Try again once the workers catch up',
  tooManyMarks: 'cannot be marked, because its partition has reached the limit. flotilla doctor has the remedy',
};

export interface HandleRequest {
  readonly how: 'retried' | 'discarded';
  readonly selection: Selection;
  readonly isDryRun: boolean;
  /** The `ends` of a dry run. Jobs that have died since then are left out. */
  readonly until?: LetterEnds | undefined;
  /** When it aborts, the call returns what it has done so far. */
  readonly signal: AbortSignal;
}

export interface Handled {
  /** The number of jobs that are now retried or discarded, or would be. */
  jobs: number;
  /** The first of them, as they were before. */
  readonly examples: Job[];
  /** The number of matching letters that had been retried, discarded or resent before. */
  handledBefore: number;
  /** The number of jobs that were not handled. `problems` explains the first few. */
  rejected: number;
  readonly problems: string[];
  /** How far it has searched the dead-letter topic. */
  readonly ends: LetterEnds;
}

/** Jobs were handled before the failure. */
export class PartlyHandledError extends Error {}

export async function handleDeadJobs(
  client: KafkaClient,
  jobGroup: JobGroup,
  request: HandleRequest,
): Promise<Handled> {
  const { group } = jobGroup;
  const partitions = await letterPartitionsOf(client, group);
  if (partitions === undefined) throw new Error(`Group ${group} has no dead-letter topic, so it keeps no dead jobs`);
  const ends = await letterEnds(client, partitions, request.until);
  const handled: Handled = { jobs: 0, examples: [], handledBefore: 0, rejected: 0, problems: [], ends };
  try {
    await handleAll(client, jobGroup, partitions, request, handled);
    return handled;
  } catch (error) {
    if (request.isDryRun || handled.jobs === 0) throw error;
    const done = `Before that, it ${request.how} ${counted(handled.jobs, 'job')}. Another run does the rest`;
    throw new PartlyHandledError(`${messageOf(error)}. ${done}`, { cause: error });
  }
}

async function handleAll(
  client: KafkaClient,
  jobGroup: JobGroup,
  partitions: readonly TopicPartition[],
  { how, selection, isDryRun, signal }: HandleRequest,
  handled: Handled,
): Promise<void> {
  const { group } = jobGroup;
  const missing = new Set(selection.jobs?.map(placeName));
  const reject = (name: string, problem: string): void => {
    if (handled.rejected++ < PROBLEMS_MAX) handled.problems.push(`${name} ${problem}`);
  };
  if (!isDryRun) await forgetOldMarks(client, jobGroup, partitions);
  const search = { selection, ends: handled.ends.offsets, lookBack: LOOK_BACK, signal };
  for await (const found of findDeadJobs(client, jobGroup, partitions, search)) {
    const letters = found.dead.map(({ letter }) => letter);
    const outcomes = await markLetters(client, group, letters, { how, isDryRun });
    for (const { job, letter } of found.dead) {
      const outcome = outcomes.get(letter) ?? 'unfinished';
      if (isRejection(outcome)) reject(placeName(job), REJECTIONS[outcome]);
      // The letter was open a moment ago, so this mark is probably that of a request whose response was lost.
      else if (outcome !== 'accepted' && outcome !== how) handled.handledBefore++;
      else if (handled.jobs++ < EXAMPLES_MAX) handled.examples.push(job);
    }
    handled.handledBefore += found.handled.length;
    for (const { origin } of found.offline) reject(placeName(origin), 'is in a partition that is offline');
    for (const { origin } of [...letters, ...found.handled, ...found.offline]) missing.delete(placeName(origin));
    if (signal.aborted) return;
  }
  if (!signal.aborted) for (const name of missing) reject(name, 'is not among the dead jobs');
}

function isRejection(outcome: MarkOutcome): outcome is MarkRejection {
  return Object.hasOwn(REJECTIONS, outcome);
}
