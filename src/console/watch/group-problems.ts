/** Groups that are stuck, fall behind, have stopped, or are about to lose records. */
import { flotillaCommand } from '../../std/command-text.ts';
import { counted, DAY_MS, duration, listed, MINUTE_MS, whole } from '../format.ts';
import { LIMIT_NAMES } from '../limit-texts.ts';
import { groupLink, recordLink, skipLink } from '../links.ts';
import { sum } from '../sum.ts';
import { dyingAdvice, failingAdvice } from './broker-problems.ts';
import { behindOf, type GroupTrack, KEEPS_UP_MS, type Position } from './group-track.ts';
import type { Problem } from './problem.ts';

export const LOSS_WARNING_MS = DAY_MS;
const RECORD_BUTTONS_MAX = 12;
const FAR_BEHIND_MS = 5 * MINUTE_MS;

export function groupProblems(track: GroupTrack): Problem[] {
  const { name } = track.group;
  const { stops } = track;
  const outlook = track.outlook();
  const behindMs = behindOf(track.positions) ?? 0;
  const lag = sum(track.positions, (each) => each.lag);
  const waiting = lag === 1 ? '1 record is unread' : `up to ${counted(lag, 'record')} are unread`;
  const about = {
    key: `group ${name}`,
    group: name,
    level: 'watch',
    buttons: [{ text: 'View the group', href: groupLink(name) }],
  } as const;
  if (outlook.kind === 'stuck')
    return [{ ...about, ...(stops.length > 1 ? stuckOnSeveral(track) : stuck(track, outlook.at)) }];
  if (outlook.kind === 'paused') {
    const { waitingJobs } = track;
    return [
      {
        ...about,
        key: `queue-paused ${name}`,
        level: waitingJobs > 0 ? 'watch' : 'fine',
        title: `\`${name}\` is paused${waitingJobs > 0 ? `, and ${counted(waitingJobs, 'job is', 'jobs are')} waiting` : ''}`,
        cause: 'Someone has paused the group, and it does not resume by itself',
        consequence: 'No job starts, and retention goes on',
        remedy: `When the jobs may run again: \`${flotillaCommand('groups', 'resume', { operand: name })}\``,
      },
    ];
  }
  if (outlook.kind === 'dying') {
    return [
      {
        ...about,
        // Doctor's finding has this key and takes its place, but needs a permission on the cluster.
        key: `queue-jobs-dying ${name}`,
        level: 'act',
        title: `\`${name}\` gives up on many jobs`,
        cause: 'They were rejected or ran out of attempts',
        consequence: 'These jobs stay undone',
        ...dyingAdvice(name, track.keepsDeadJobs),
      },
    ];
  }
  if (outlook.kind === 'failing') {
    return [
      {
        ...about,
        key: `queue-jobs-failing ${name}`,
        level: 'act',
        title: `\`${name}\` fails every attempt`,
        cause: 'Several jobs have failed, and none has succeeded for a minute',
        consequence: 'The jobs are retried until they run out of attempts, and then die',
        ...failingAdvice(name),
      },
    ];
  }
  if (outlook.kind === 'uncommitted' && outlook.level !== undefined)
    return [{ ...about, ...withoutCommit(track), level: outlook.level }];
  if (outlook.kind === 'falls-behind' && behindMs > FAR_BEHIND_MS) {
    return [
      {
        ...about,
        title: `\`${name}\` lags by ${duration(behindMs)}, and growing`,
        cause: `Producers outpace its consumers: ${waiting}`,
        consequence: 'It catches up only if writes slow down',
        remedy: `Start more ${track.isShareGroup ? 'workers' : 'consumers, up to one per partition'}, or make them faster`,
      },
    ];
  }
  if (outlook.kind === 'limited' && outlook.isGrowing && behindMs > FAR_BEHIND_MS) {
    return [
      {
        ...about,
        title: `\`${name}\` lags by ${duration(behindMs)}, and growing`,
        cause: `Jobs arrive faster than its ${LIMIT_NAMES[outlook.limit]} allows: ${waiting}`,
        consequence: 'It catches up only if writes slow down. More workers would not help',
        remedy: 'Raise the limit, if the jobs may run faster',
      },
    ];
  }
  if (
    outlook.kind === 'no-members' &&
    outlook.losesInMs !== undefined &&
    outlook.losesInMs < Math.min(LOSS_WARNING_MS, behindMs)
  ) {
    return [
      {
        ...about,
        title: `\`${name}\` loses records ${outlook.losesInMs === 0 ? 'now' : `in about ${duration(outlook.losesInMs, 1)}`}`,
        cause: `It has no members, and ${waiting}, the oldest for ${duration(behindMs)}`,
        consequence: 'Retention deletes them unread',
        remedy: 'Start its application, raise the retention, or delete the group if it is unused',
      },
    ];
  }
  if (outlook.kind !== 'no-members' || behindMs < KEEPS_UP_MS) return [];
  const oldest = track.positions.find((each) => each.behindMs === behindMs)!;
  return [
    {
      ...about,
      level: behindMs < DAY_MS ? 'watch' : 'fine',
      title: `\`${name}\` has no members, and ${waiting}`,
      cause: `It stopped before offset ${whole(oldest.next)} in partition ${oldest.partition} of \`${oldest.topic}\`, written ${duration(behindMs)} ago`,
      consequence: lag === 1 ? 'It stays unprocessed' : 'They stay unprocessed',
      remedy: 'Start its application. If that fails on this record, open the record and skip it',
      buttons: [{ text: 'See the record it stopped at', href: recordLink(oldest, oldest.next) }],
      ...(track.isShareGroup && {
        cause: `Records of \`${oldest.topic}\` have waited for a worker for ${duration(behindMs)}`,
        remedy: 'Start its workers, or delete the group if it is unused',
        buttons: about.buttons,
      }),
      ...(stops.length > 1 && {
        cause: `It stopped in ${stops.length} partitions. The oldest unread record was written ${duration(behindMs)} ago`,
        remedy:
          "Start its application. If that fails on a record, find it in the application's log, and reset the group's offset to skip it",
        buttons: nextRecords(track),
      }),
    },
  ];
}

function withoutCommit({ group: { name }, uncommitted }: GroupTrack): Omit<Problem, 'key' | 'level'> {
  const at = uncommitted.find(({ isStuck }) => isStuck) ?? uncommitted[0]!;
  const isOne = uncommitted.length === 1;
  const lag = sum(uncommitted, (each) => each.lag);
  const others = at.isStuck ? '' : '. It may also have started at the end, or never commit';
  return {
    title: `\`${name}\` has committed nothing in ${isOne ? 'a partition' : `${uncommitted.length} partitions`} with records`,
    cause: `Its consumer may be failing on the first record of partition ${at.partition} of \`${at.topic}\`${others}`,
    consequence: `Up to ${counted(lag, 'record')} may be blocked`,
    remedy: "Check the application's log before you skip a record",
    buttons: [
      { text: 'See the first record', href: recordLink(at, at.next) },
      isOne
        ? { text: 'Skip it…', href: skipLink(name, at, at.next), changes: true }
        : { text: 'View the group', href: groupLink(name) },
    ],
  };
}

function nextRecords({ group, stops }: GroupTrack): Problem['buttons'] {
  const hasOneTopic = stops.every(({ topic }) => topic === stops[0]!.topic);
  return [
    { text: 'View the group', href: groupLink(group.name) },
    ...stops.slice(0, RECORD_BUTTONS_MAX).map((each) => ({
      text: `${hasOneTopic ? 'Partition' : `${each.topic}, partition`} ${each.partition}, offset ${whole(each.next)}`,
      href: recordLink(each, each.next),
    })),
  ];
}

function blocked(stops: readonly Position[]): string {
  const lag = sum(stops, (each) => each.lag);
  const [losesInMs] = stops.flatMap((each) => each.losesInMs ?? []).sort((a, b) => a - b);
  const loss = losesInMs === undefined ? '' : `, and in about ${duration(losesInMs, 1)} the first is deleted unread`;
  return `${lag === 1 ? '1 record is' : `Up to ${counted(lag, 'record')} are`} blocked${loss}`;
}

function stuckOnSeveral(track: GroupTrack): Omit<Problem, 'key'> {
  const { group, stops } = track;
  const topics = listed([...new Set(stops.map(({ topic }) => `\`${topic}\``))]);
  return {
    level: 'act',
    title: `\`${group.name}\` has been stuck on ${stops.length} partitions for ${duration(behindOf(stops) ?? 0)}`,
    cause: `The application may be hung, or one record of ${topics} may hold up the others. Commits do not show which`,
    consequence: blocked(stops),
    remedy: "Compare the application's log with each partition's next record before you skip one",
    buttons: nextRecords(track),
  };
}

function stuck({ group }: GroupTrack, at: Position): Omit<Problem, 'key'> {
  const { topic, partition, next, behindMs = 0 } = at;
  const reader = group.isRunning ? 'Its consumer is connected but not committing' : 'Its consumer stopped there';
  return {
    level: 'act',
    title: `\`${group.name}\` has been stuck on one partition for ${duration(behindMs)}`,
    cause: `Partition ${partition} of \`${topic}\`, at offset ${whole(next)}. ${reader}. Most likely it fails on that record`,
    consequence: blocked([at]),
    buttons: [
      { text: 'See the record it is stuck on', href: recordLink(at, next) },
      { text: 'Skip it…', href: skipLink(group.name, at, next), changes: true },
    ],
    command: [
      'groups',
      'reset',
      { operand: group.name },
      '--topic',
      topic,
      '--partition',
      partition,
      '--to-offset',
      next + 1,
    ],
  };
}
