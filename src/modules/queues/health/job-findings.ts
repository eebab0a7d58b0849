/** Jobs that die, hang or wait. A failure's reason can hold a record's data, so no finding quotes it. */

import { type Advice, advise, type Finding } from '../../../admin-api/finding.ts';
import { ageText } from '../../../std/age-text.ts';
import { flotillaCommand } from '../../../std/command-text.ts';
import { counted } from '../../../std/counted.ts';
import type { SharePartition } from '../share-partition.ts';
import { byGroup, partitionName } from './affected-groups.ts';
import { OLD_MS, olderThan, oldestLock, runningMs, waitingMs } from './job-ages.ts';
import { wayToSpeedUp } from './limit-findings.ts';

const MINUTE_MS = 60_000;
/** The alert rules have the same two thresholds. */
const HUNG_MS = 10 * MINUTE_MS;
const HELD_UP_MS = MINUTE_MS;

export function* jobFindings(shares: readonly SharePartition[]): Generator<Finding> {
  yield* dyingJobs(shares);
  yield* failingJobs(shares);
  yield* hungJobs(shares);
  yield* oldJobs(shares);
}

export function adviseDescribing(text: string, { host }: SharePartition): Advice {
  return advise(text, flotillaCommand('groups', 'describe', { operand: host.groupId }));
}

function* dyingJobs(shares: readonly SharePartition[]): Generator<Finding> {
  const outcomes = new Map(shares.map((share) => [share, share.health.dying]));
  for (const { first, about } of byGroup(shares.filter((share) => outcomes.get(share) !== undefined))) {
    const { dead, ended } = outcomes.get(first)!;
    const topic = first.host.configs()['errors.deadletterqueue.topic.name'];
    yield {
      code: 'queue-jobs-dying',
      severity: 'warning',
      ...about('gives up on many jobs'),
      cause: `${dead} of the last ${ended} jobs in ${partitionName(first)} were rejected or ran out of attempts`,
      consequence:
        topic === ''
          ? 'These jobs are dropped, because the group has no dead-letter topic'
          : `These jobs stay undone. Their dead letters go to topic ${topic}`,
      ...adviseDescribing(
        `Fix what makes them fail, and ${topic === '' ? 'give the workers a deadLetterTopic' : 'then retry the dead jobs'}. To see the reasons`,
        first,
      ),
    };
  }
}

function* failingJobs(shares: readonly SharePartition[]): Generator<Finding> {
  const streaks = new Map(shares.map((share) => [share, share.health.dying ? undefined : share.health.failing]));
  for (const { first, about } of byGroup(shares.filter((share) => streaks.get(share) !== undefined))) {
    const { jobs, durationMs } = streaks.get(first)!;
    yield {
      code: 'queue-jobs-failing',
      severity: 'warning',
      ...about('fails every attempt'),
      cause: `In ${partitionName(first)}, ${counted(jobs, 'job has', 'jobs have')} failed and none has succeeded for ${ageText(durationMs)}`,
      consequence: 'The jobs are retried until they run out of attempts, and then die',
      ...adviseDescribing(
        'Fix what makes them fail, or pause the group to save their attempts. To see the reasons',
        first,
      ),
    };
  }
}

function* hungJobs(shares: readonly SharePartition[]): Generator<Finding> {
  for (const { first, about } of byGroup(olderThan(HUNG_MS, runningMs, shares))) {
    const waiting = shares.find((each) => each.host.groupId === first.host.groupId && waitingMs(each) > HELD_UP_MS);
    const holdsUp = waiting !== undefined && !waiting.permits.isPaused;
    yield {
      code: 'queue-jobs-hung',
      severity: holdsUp ? 'warning' : 'notice',
      ...about('has jobs that may be hung'),
      cause: `The job at offset ${oldestLock(first)!.from} of ${partitionName(first)} has been running for ${ageText(runningMs(first))}`,
      consequence: `A hung job takes up one of its worker's slots until the worker stops${holdsUp ? '. Other jobs are waiting' : ''}`,
      remedy: `Restart the workers with the option timeoutMs, which fails such attempts. If the jobs need this long, ${holdsUp ? wayToSpeedUp(waiting).toLowerCase() : 'nothing needs to be done'}`,
    };
  }
}

function* oldJobs(shares: readonly SharePartition[]): Generator<Finding> {
  const old = olderThan(OLD_MS, waitingMs, shares).filter(({ permits }) => permits.heldBy === undefined);
  for (const { first, about } of byGroup(old)) {
    yield {
      code: 'queue-jobs-old',
      severity: 'warning',
      ...about('has jobs that have waited for over an hour'),
      cause: `Its workers are stopped, paused or too slow${first.scheduler?.busiestKey ? ', or a job holds its key for long' : ''}. Jobs in ${partitionName(first)} have waited for ${ageText(waitingMs(first))}`,
      consequence: 'The jobs run late, and retention may delete them first',
      ...adviseDescribing('Start more workers, or delete the group if it is no longer used. To see its workers', first),
    };
  }
}
