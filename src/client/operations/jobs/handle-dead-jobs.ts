/** Retries, resends or discards dead jobs. Each is marked once, so the same call can be repeated, or run twice at a time. */

import { hasCopy } from '../../../kafka-protocol/dead-letter-headers.ts';
import type { MarkOutcome, MarkRejection } from '../../../kafka-protocol/jobs-api.ts';
import { counted } from '../../../std/counted.ts';
import { LEVEL } from '../../../std/feature-level.ts';
import { messageOf } from '../../../std/message-of.ts';
import { shareSettings } from '../../admin/share-settings.ts';
import type { KafkaClient } from '../../kafka-client.ts';
import { partitionsOf, type TopicPartition } from '../../topic-partition.ts';
import { type Letter, LOOK_BACK } from '../dead-letters/read-letters.ts';
import { adoptResendGroup } from './adopt-resend-group.ts';
import type { JobGroup } from './ask-jobs.ts';
import { type Found, findDeadJobs, type Selection } from './dead-jobs.ts';
import { forgetOldMarks } from './forget-marks.ts';
import { type Job, placeName } from './job.ts';
import { LaterJobs } from './later-jobs.ts';
import { type LetterEnds, letterEnds } from './letter-ends.ts';
import { copyLetters, markLetters, reopenLetters } from './mark-letters.ts';

type Rejection = MarkRejection | 'overtaken' | 'lost' | 'oldLevel';
type Outcome = MarkOutcome | Rejection;

const EXAMPLES_MAX = 10;
const PROBLEMS_MAX = 5;
const REJECTIONS: Readonly<Record<Rejection, string>> = {
  archiving: 'is still being archived. Try again in a moment',
  unfinished: 'is unfinished, because the group was reset or restored. It runs again without a retry',
  early: 'has a time that is still ahead. Try again after that time',
  gone: 'is gone from its topic. flotilla groups resend appends the copy in its dead letter',
  unreadable: 'cannot be read now. flotilla doctor may say why',
  replaced: 'is another record than its dead letter has. flotilla groups resend appends the copy in that letter',
  tooManyWaiting: 'must wait, because its partition has too many unfinished jobs. Try again once the workers catch up',
  tooManyMarks: 'cannot be marked, because its partition has reached the limit. flotilla doctor has the remedy',
  overtaken:
    'could undo a later job of its key. Discard it, or run it anyway with flotilla jobs retry --force. If the later jobs have not started, pause the group and try again',
  mayUndo:
    'is gone from its topic, and its copy could undo a later record of its key. Discard it, or append it anyway with flotilla groups resend --force',
  keyless: 'is gone from its topic, which is now compacted and takes no copy without a key',
  tooLarge: 'is gone from its topic, and its copy is too large for it. Raise its max.message.bytes',
  lost: 'is gone from its topic, and its dead letter has no copy. Discard it',
  oldLevel: `can be resent only at feature level ${LEVEL.copiedLetters}: flotilla cluster raise`,
};

export interface HandleRequest {
  /** `resent` retries too, and appends a copy of each job that is gone from its topic. */
  readonly how: 'retried' | 'resent' | 'discarded';
  readonly selection: Selection;
  readonly isDryRun: boolean;
  /** Also repeats the jobs that could undo later ones of their keys. */
  readonly isForced?: boolean | undefined;
  /** The `ends` of a dry run. Jobs that have died since then are left out. */
  readonly until?: LetterEnds | undefined;
  /** When it aborts, the call returns what it has done so far. */
  readonly signal: AbortSignal;
}

export interface Handled {
  readonly deadLetterTopic: string;
  /** The number of jobs that are now handled, or would be. */
  jobs: number;
  /** How many of them are appended as copies, and to which topics. */
  copies: number;
  readonly topics: string[];
  /** The first jobs, as they were before. */
  readonly examples: Job[];
  /** The number of matching letters that had been retried, discarded or resent before. */
  handledBefore: number;
  duplicates: number;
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
  const { how, isDryRun, isForced, until, signal } = request;
  const { group } = jobGroup;
  const { deadLetterTopic, configs, isPaused } = await shareSettings(client, group);
  if (deadLetterTopic === null) throw new Error(`Group ${group} has no dead-letter topic, so it keeps no dead jobs`);
  const letterPartitions = await partitionsOf(client, deadLetterTopic);
  const ends = await letterEnds(client, letterPartitions, until);
  const keepsOrder = how !== 'discarded' && !isForced && configs['share.key.ordering.enable']?.toLowerCase() === 'true';
  const laterJobs = keepsOrder ? new LaterJobs({ client, jobGroup, letterPartitions, isPaused, signal }) : undefined;
  const counts = { jobs: 0, copies: 0, handledBefore: 0, duplicates: 0, rejected: 0 };
  const handled: Handled = { deadLetterTopic, ...counts, topics: [], examples: [], problems: [], ends };
  try {
    await new Run({ ...request, client, jobGroup, letterPartitions, laterJobs, handled }).handleAll();
    return handled;
  } catch (error) {
    if (isDryRun || handled.jobs === 0) throw error;
    const done = `Before that, it ${how} ${counted(handled.jobs, 'job')}. Another run does the rest`;
    throw new PartlyHandledError(`${messageOf(error)}. ${done}`, { cause: error });
  }
}

interface RunOptions extends HandleRequest {
  readonly client: KafkaClient;
  readonly jobGroup: JobGroup;
  readonly letterPartitions: readonly TopicPartition[];
  readonly laterJobs: LaterJobs | undefined;
  readonly handled: Handled;
}

class Run {
  readonly #options: RunOptions;
  readonly #canCopy: boolean;

  constructor(options: RunOptions) {
    this.#options = options;
    this.#canCopy = options.jobGroup.featureLevel >= LEVEL.copiedLetters;
  }

  async handleAll(): Promise<void> {
    const { client, jobGroup, letterPartitions, how, selection, isDryRun, signal, handled } = this.#options;
    const missing = new Set(selection.jobs?.map(placeName));
    if (!isDryRun) await forgetOldMarks(client, jobGroup, letterPartitions);
    if (!isDryRun && this.#canCopy) await adoptResendGroup(client, jobGroup, letterPartitions, signal);
    const search = {
      selection,
      ends: handled.ends.offsets,
      lookBack: LOOK_BACK,
      isForResend: how === 'resent',
      signal,
    };
    for await (const found of findDeadJobs(client, jobGroup, letterPartitions, search)) {
      await this.#handle(found);
      const letters = [...found.dead.map(({ letter }) => letter), ...found.handled.keys(), ...found.offline];
      for (const { origin } of letters) missing.delete(placeName(origin));
      if (signal.aborted) return;
    }
    if (!signal.aborted) for (const name of missing) this.#reject(name, 'is not among the dead jobs');
  }

  async #handle({ dead, unsent, handled: before, duplicates, offline }: Found): Promise<void> {
    const { client, jobGroup, laterJobs, how, isDryRun, signal, handled } = this.#options;
    const letters = dead.map(({ letter }) => letter);
    const overtaken = (await laterJobs?.overtakenAmong(letters)) ?? new Set();
    if (signal.aborted) return;
    if (how === 'resent' && !isDryRun && this.#canCopy) await reopenLetters(client, jobGroup.group, unsent);
    const mark = how === 'discarded' ? how : 'retried';
    const open = letters.filter((letter) => !overtaken.has(letter));
    const outcomes = new Map<Letter, Outcome>(await markLetters(client, jobGroup.group, open, { how: mark, isDryRun }));
    for (const letter of overtaken) outcomes.set(letter, 'overtaken');
    for (const letter of unsent)
      if (outcomes.get(letter) === 'resent') outcomes.set(letter, this.#canCopy ? 'accepted' : 'oldLevel');
    const isGone = (letter: Letter): boolean =>
      how === 'resent' && (outcomes.get(letter) === 'gone' || outcomes.get(letter) === 'replaced');
    for (const { job, letter } of dead.filter((each) => !isGone(each.letter)))
      if (this.#count(job, outcomes.get(letter), mark)) laterJobs?.didRetry(letter);
    const copied = await this.#copy(letters.filter(isGone));
    for (const { job, letter } of dead.filter((each) => isGone(each.letter))) {
      if (!this.#count(job, copied.get(letter), 'copied')) continue;
      handled.copies++;
      if (!handled.topics.includes(job.topic)) handled.topics.push(job.topic);
    }
    handled.handledBefore += before.size;
    handled.duplicates += duplicates;
    for (const { origin } of offline) this.#reject(placeName(origin), 'is in a partition that is offline');
  }

  async #copy(letters: readonly Letter[]): Promise<Map<Letter, Outcome>> {
    const { client, jobGroup, isDryRun, isForced = false } = this.#options;
    const copyable = this.#canCopy ? letters.filter(hasCopy) : [];
    const copied = await copyLetters(client, jobGroup.group, copyable, { isDryRun, isForced });
    const reasonOf = (letter: Letter): Outcome => (hasCopy(letter) ? 'oldLevel' : 'lost');
    const others = letters.filter((letter) => !copyable.includes(letter));
    return new Map<Letter, Outcome>([...copied, ...others.map((letter) => [letter, reasonOf(letter)] as const)]);
  }

  /** Returns whether this run has handled the job. */
  #count(job: Job, outcome: Outcome = 'unfinished', mark: MarkOutcome): boolean {
    const { handled } = this.#options;
    // The letter was open a moment ago, so such a mark is probably that of a request whose response was lost.
    const isOwn = outcome === 'accepted' || outcome === mark;
    if (isRejection(outcome)) this.#reject(placeName(job), REJECTIONS[outcome]);
    else if (!isOwn) handled.handledBefore++;
    else if (handled.jobs++ < EXAMPLES_MAX) handled.examples.push(job);
    return isOwn;
  }

  #reject(name: string, problem: string): void {
    const { handled } = this.#options;
    if (handled.rejected++ < PROBLEMS_MAX) handled.problems.push(`${name} ${problem}`);
  }
}

function isRejection(outcome: Outcome): outcome is Rejection {
  return Object.hasOwn(REJECTIONS, outcome);
}
