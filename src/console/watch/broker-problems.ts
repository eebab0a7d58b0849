/** Broker problems: the doctor's findings (derived from metadata if unavailable), and disks that are filling up. */

import type { Finding } from '../../admin-api/finding.ts';
import { hasTrait } from '../../admin-api/finding.ts';
import { mergeAlike } from '../../client/operations/merge-findings.ts';
import { nameOf } from '../../client/topic-partition.ts';
import { sizeText } from '../../std/size-text.ts';
import { counted, DAY_MS, duration, listed } from '../format.ts';
import { groupLink, jobsLink, link, topicLink } from '../links.ts';
import type { BrokerTrack } from './broker-track.ts';
import type { History } from './history.ts';
import type { Partition, Poll } from './poll.ts';
import type { Problem } from './problem.ts';

export const DISK_WARNING_MS = DAY_MS;
/** The console finds these itself, with its own threshold and with links to the records. */
const SEEN_BY_CONSOLE = ['group-stuck', 'group-without-offsets', 'queue-paused'];
const TO_BROKERS = [{ text: 'View the brokers', href: link('brokers') }];
const TO_MIRROR = [{ text: 'View the mirror', href: link('mirror') }];

export function brokerProblems(look: Poll, history: History): Problem[] {
  const findings = [...silentBrokers(look), ...(look.findings ?? findingsInMetadata(look))].filter(
    ({ code }) => !SEEN_BY_CONSOLE.includes(code),
  );
  const distinct = new Map(mergeAlike(findings).map((each) => [each.problem, problemOf(each, history)]));
  return [...distinct.values(), ...[...history.brokers].flatMap(fillingDisk)];
}

function problemOf(finding: Finding, { groups }: History): Problem {
  const { code, severity, problem, cause, consequence, remedy, broker, group, partitions, command } = finding;
  const names = problem.slice(problem.lastIndexOf(': ') + 2);
  return {
    // Counts and lists change while a problem lasts, so the key uses only the code and the subject.
    key: `${code} ${group ?? broker}`,
    level: hasTrait(finding, 'healsByItself') ? 'watch' : severity === 'notice' ? 'fine' : 'act',
    stopsWrites: hasTrait(finding, 'stopsWrites'),
    title: partitions === undefined ? problem : problem.slice(0, problem.lastIndexOf(': ')),
    cause: partitions === undefined ? cause : `${cause} (${names})`,
    consequence,
    remedy: command === undefined ? remedy : `${remedy.slice(0, -command.length)}\`${command}\``,
    buttons: broker !== undefined && severity !== 'notice' ? TO_BROKERS : [],
    ...(group !== undefined && {
      group,
      cause: `${cause}. This affects ${names}`,
      buttons: [{ text: 'View the group', href: groupLink(group) }],
    }),
    ...(code.startsWith('mirror-') && { cause, buttons: TO_MIRROR }),
    // The finding points to the command line for the reasons, which the console shows itself.
    ...(code === 'queue-jobs-dying' && dyingAdvice(group!, groups.get(group!)?.keepsDeadJobs ?? false)),
    ...(code === 'queue-jobs-failing' && failingAdvice(group!)),
  };
}

export function dyingAdvice(group: string, keepsDeadJobs: boolean): Pick<Problem, 'remedy' | 'buttons'> {
  return {
    remedy: 'Fix what makes them fail. Those that have dead letters can then be retried',
    buttons: [
      ...(keepsDeadJobs ? [{ text: 'View the dead jobs', href: jobsLink(group, 'dead') }] : []),
      { text: 'View the group', href: groupLink(group) },
    ],
  };
}

export function failingAdvice(group: string): Pick<Problem, 'remedy' | 'buttons'> {
  return {
    remedy: 'Fix what makes them fail, or pause the group to save their attempts',
    buttons: [
      { text: 'View the failing jobs', href: jobsLink(group, 'retrying') },
      { text: 'View the group', href: groupLink(group) },
    ],
  };
}

function silentBrokers({ brokers }: Poll): Finding[] {
  return brokers
    .filter(({ state }) => state === 'silent')
    .map(({ id, address }) => ({
      code: 'no-answer',
      broker: id,
      severity: 'critical',
      problem: `Broker ${id} (${address}) is unresponsive`,
      cause: 'The cluster lists it as live, but the console gets no response at that address',
      consequence: 'Its clients wait. Its partitions fail over if the other brokers lose contact too',
      remedy: 'Check its log, its machine, and the network from the console to it',
    }));
}

function* findingsInMetadata({ brokers, partitions }: Poll): Generator<Finding> {
  const names = (some: readonly Partition[]): string => listed(some.map((each) => `\`${nameOf(each)}\``));
  for (const { id } of brokers.filter(({ state }) => state === 'away')) {
    yield {
      code: 'broker-away',
      broker: id,
      severity: 'warning',
      problem: `Broker ${id} is offline`,
      cause: 'It holds replicas, but the cluster does not list it',
      consequence: 'Its partitions lack a replica',
      remedy: 'Start it, or move its partitions to other brokers',
    };
  }
  const leaderless = partitions.filter(({ leader }) => leader === undefined);
  if (leaderless.length > 0) {
    yield {
      code: 'no-leader',
      severity: 'critical',
      problem: `${counted(leaderless.length, 'partition has', 'partitions have')} no leader: ${names(leaderless)}`,
      partitions: leaderless.map(nameOf),
      cause: 'Too few replicas are online',
      consequence: 'Reads and writes to them fail',
      remedy: 'Start the offline brokers',
    };
  }
  const short = partitions.filter(
    ({ leader, inSync, replicas }) => leader !== undefined && inSync.length < replicas.length,
  );
  if (short.length > 0) {
    yield {
      code: 'replicas-behind',
      severity: 'notice',
      problem: `${counted(short.length, 'partition is', 'partitions are')} under-replicated: ${names(short)}`,
      partitions: short.map(nameOf),
      cause: 'A broker is offline or lagging',
      consequence: 'Another failure may stop their writes',
      remedy: 'Keep all other brokers running for now',
    };
  }
}

function fillingDisk([id, { disk, growth = 0, fullInMs }]: [number, BrokerTrack]): Problem[] {
  if (disk === undefined || !fullInMs || fullInMs > DISK_WARNING_MS) return [];
  const [topic, size = 0] = [...disk.bytesByTopic].sort((a, b) => b[1] - a[1])[0] ?? [];
  const largest = topic === undefined ? '' : `. The largest topic there is \`${topic}\` with ${sizeText(size)}`;
  return [
    {
      key: `disk-fills ${id}`,
      level: 'act',
      title: `Broker ${id} runs out of disk in about ${duration(fullInMs, 1)}`,
      cause: `Its disk grows by ${sizeText(growth)} an hour and has ${sizeText(disk.freeBytes)} left${largest}`,
      consequence: 'Its partitions lose a replica, and reject writes if the other disks are full too',
      buttons: [
        { text: 'View the disk', href: link('brokers', { id }) },
        ...(topic === undefined
          ? []
          : [{ text: 'Lower topic retention…', href: `${topicLink(topic)}#settings`, changes: true }]),
      ],
    },
  ];
}
