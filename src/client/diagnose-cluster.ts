/**
 * One diagnosis from what all brokers say. A broker only knows that it does not hear another one; from the outside one
 * can tell whether that one is dead, frozen or cut off.
 */

import type { Finding } from '../admin-api/finding.ts';
import { advise, bySeverity, hasTrait } from '../admin-api/finding.ts';
import { isRefusal, type KafkaClient } from './kafka-client.ts';
import { type Visit, visitBrokers } from './visit-brokers.ts';

export interface Diagnosis {
  /** Those that answered, or that the cluster counts as alive. */
  readonly brokers: readonly number[];
  /** The worst first. */
  readonly problems: readonly Finding[];
}

export async function diagnoseCluster(client: KafkaClient): Promise<Diagnosis> {
  const metadata = await client.metadata([]).catch((error: Error) => {
    if (isRefusal(error)) throw error;
    return error;
  });
  if (metadata instanceof Error) return { brokers: [], problems: [nobodyAnswers(metadata.message)] };
  const visits = await visitBrokers(client, metadata.brokers);
  const listed = new Set(metadata.brokers.map(({ nodeId }) => nodeId));
  const present = visits.filter(({ id, failure }) => failure === undefined || listed.has(id));
  const all = [...brokenLinks(visits), ...present.flatMap((visit) => problemsAt(visit, visits))];
  const problems = [...new Map(all.map((each) => [`${each.code} ${each.problem}`, each])).values()];
  return {
    brokers: present.map(({ id }) => id),
    problems: problems.sort(bySeverity),
  };
}

function problemsAt(visit: Visit, visits: readonly Visit[]): readonly Finding[] {
  if (visit.failure !== undefined) return [noAnswer(visit)];
  if (visit.status === undefined) return [unexamined(visit)];
  const isCutOff = unheardBy(visit, visits).length > 0 && visits.some(isController);
  return visit.problems.flatMap((problem) => {
    if (isCutOff && !isController(visit) && hasTrait(problem, 'needsPeers')) return [];
    const missed = visits.find(({ id }) => problem.code === 'broker-away' && id === problem.broker);
    if (missed === undefined) return [problem];
    if (missed.failure === undefined) return [];
    const cause = causeOf(missed);
    if (missed.outage !== 'frozen') return [{ ...problem, cause }];
    const { command: _, ...rest } = problem;
    return [{ ...rest, cause, remedy: 'Kill it (kill -9 loses nothing) and start it again' }];
  });
}

function isController({ id, status }: Visit): boolean {
  return status?.controllerId === id;
}

/** Brokers that answer here, and that this one takes for dead. */
function unheardBy({ status }: Visit, visits: readonly Visit[]): number[] {
  const missed = status?.brokers.map(({ id }) => id).filter((id) => !status.liveBrokers.includes(id)) ?? [];
  return visits.filter(({ id, failure }) => failure === undefined && missed.includes(id)).map(({ id }) => id);
}

function brokenLinks(visits: readonly Visit[]): Finding[] {
  const deaf = visits.flatMap((visit) => {
    const unheard = unheardBy(visit, visits);
    return unheard.length === 0 ? [] : [`${visit.id} does not hear ${unheard.join(', ')}`];
  });
  if (deaf.length === 0) return [];
  return [
    {
      code: 'links-cut',
      severity: 'critical',
      problem: `Brokers run, but do not reach each other: ${deaf.join('; ')}`,
      cause: 'They answer clients, so the network between their Raft ports is cut, or they refuse each other',
      consequence: 'Partitions go on only where a majority of their replicas is connected',
      remedy: 'Open the port of raft.listener between them, both ways. If they refuse each other, their logs say why',
    },
  ];
}

function causeOf({ failure, outage }: Visit): string {
  if (outage === 'down') return 'The process does not run: nothing listens on its port';
  if (outage === 'frozen') {
    return 'Its port takes connections, but nothing answers: the process is frozen, or a proxy in front of it is';
  }
  return `It can not be reached from here: ${failure}`;
}

function nobodyAnswers(failure: string): Finding {
  return {
    code: 'no-answer',
    severity: 'critical',
    problem: 'No broker answers',
    cause: failure,
    consequence: 'Clients that begin at these addresses neither write nor read',
    remedy: 'Check --bootstrap-server, and start the brokers. One that runs says at /readyz what it waits for',
  };
}

function noAnswer(visit: Visit): Finding {
  const { id, host, port } = visit;
  return {
    code: 'no-answer',
    severity: 'critical',
    broker: id,
    problem: `Broker ${id} (${host}:${port}) does not answer`,
    cause: causeOf(visit),
    consequence: 'Clients that need it wait. The others take over what it leads once they miss it, too',
    remedy: 'Check advertised.listeners and the way from here to that address, then its log',
  };
}

function unexamined({ id }: Visit): Finding {
  return {
    code: 'not-examined',
    severity: 'warning',
    broker: id,
    problem: `Broker ${id} answers, but can not say what is wrong with it`,
    cause: 'It runs an older version, or is no Flotilla broker',
    consequence: 'Its problems are missing here',
    ...advise('Upgrade it', 'flotilla upgrade'),
  };
}
