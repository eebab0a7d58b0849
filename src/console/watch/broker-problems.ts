/** What `flotilla doctor` finds, what metadata alone shows where brokers have no doctor, and disks that fill up. */

import type { Finding } from '../../admin-api/finding.ts';
import { hasTrait } from '../../admin-api/finding.ts';
import { nameOf } from '../../client/topic-partition.ts';
import { sizeText } from '../../std/size-text.ts';
import { counted, DAY_MS, duration, listed } from '../format.ts';
import { link, topicLink } from '../links.ts';
import type { BrokerTrack } from './broker-track.ts';
import type { History } from './history.ts';
import type { Look, Partition } from './look.ts';
import type { Problem } from './problem.ts';

export const DISK_WARNING_MS = DAY_MS;
const TO_BROKERS = [{ text: 'Look at the brokers', href: link('brokers') }];

export function brokerProblems(look: Look, history: History): Problem[] {
  const findings = [...silentBrokers(look), ...(look.findings ?? findingsInMetadata(look))];
  const distinct = new Map(asOne(findings).map((each) => [each.problem, problemOf(each)]));
  return [...distinct.values(), ...[...history.brokers].flatMap(fillingDisk)];
}

/** Each leader tells of its own partitions, so one broker that is away would fill the page. */
function asOne(findings: readonly Finding[]): readonly Finding[] {
  const alike = findings.filter(({ code }) => code === 'next-failure-stops-writes');
  if (alike.length < 2) return findings;
  const { partitions: _, ...first } = alike[0]!;
  const one: Finding = {
    ...first,
    problem: `Partitions led by ${alike.length} brokers take no records if one more replica falls behind`,
    cause: [...new Set(alike.map(({ cause }) => cause))].join('. '),
  };
  return [...findings.filter((each) => !alike.includes(each)), one];
}

function problemOf(finding: Finding): Problem {
  const { code, severity, problem, cause, consequence, remedy, broker, partitions, command } = finding;
  return {
    // Counts and lists change while a problem lasts; the broker that it is about does not.
    key: `${code} ${broker}`,
    level: hasTrait(finding, 'healsByItself') ? 'watch' : severity === 'notice' ? 'fine' : 'act',
    stopsWrites: hasTrait(finding, 'stopsWrites'),
    title: partitions === undefined ? problem : problem.slice(0, problem.lastIndexOf(': ')),
    cause: partitions === undefined ? cause : `${cause} (${problem.slice(problem.lastIndexOf(': ') + 2)})`,
    consequence,
    remedy: command === undefined ? remedy : `${remedy.slice(0, -command.length)}\`${command}\``,
    buttons: broker !== undefined && severity !== 'notice' ? TO_BROKERS : [],
  };
}

function silentBrokers({ brokers }: Look): Finding[] {
  return brokers
    .filter(({ state }) => state === 'silent')
    .map(({ id, address }) => ({
      code: 'no-answer',
      broker: id,
      severity: 'critical',
      problem: `Broker ${id} (${address}) does not answer`,
      cause: 'The cluster still counts on it, but the console gets no answer at that address',
      consequence: 'Clients that need it wait. The others take over what it leads once they miss it too',
      remedy: 'Look at its log, its machine, and the network from the console to it',
    }));
}

function* findingsInMetadata({ brokers, partitions }: Look): Generator<Finding> {
  const names = (some: readonly Partition[]): string => listed(some.map((each) => `\`${nameOf(each)}\``));
  for (const { id } of brokers.filter(({ state }) => state === 'away')) {
    yield {
      code: 'broker-away',
      broker: id,
      severity: 'warning',
      problem: `Broker ${id} is away`,
      cause: 'It holds copies of partitions, but the cluster does not list it',
      consequence: 'Its partitions stay a copy short',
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
      cause: 'Too few of their brokers run',
      consequence: 'They take and give no records',
      remedy: 'Start the brokers that are away',
    };
  }
  const short = partitions.filter(
    ({ leader, inSync, replicas }) => leader !== undefined && inSync.length < replicas.length,
  );
  if (short.length > 0) {
    yield {
      code: 'replicas-behind',
      severity: 'notice',
      problem: `${counted(short.length, 'partition lacks', 'partitions lack')} a copy in sync: ${names(short)}`,
      partitions: short.map(nameOf),
      cause: 'A broker is away or catches up',
      consequence: 'Another failure may stop their writes',
      remedy: 'Stop no other broker until this is over',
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
      title: `Broker ${id} refuses writes in about ${duration(fullInMs, 1)}`,
      cause: `Its disk grows by ${sizeText(growth)} an hour and has ${sizeText(disk.freeBytes)} left${largest}`,
      consequence: 'Its partitions lose a copy, and take no records where the other disks are full too',
      buttons: [
        { text: 'Look at the disk', href: link('brokers', { id }) },
        ...(topic === undefined
          ? []
          : [{ text: 'Keep less of that topic…', href: `${topicLink(topic)}#settings`, changes: true }]),
      ],
    },
  ];
}
