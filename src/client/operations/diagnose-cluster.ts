/**
 * Merges the findings of all brokers. A broker knows only that it cannot reach a peer, whereas a client can tell
 * whether that peer is dead, frozen or cut off.
 */

import type { Finding } from '../../admin-api/finding.ts';
import { bySeverity, hasTrait } from '../../admin-api/finding.ts';
import { formatEndpoint } from '../../std/format-endpoint.ts';
import { sleep } from '../../std/sleep.ts';
import { isFinalError, type KafkaClient } from '../kafka-client.ts';
import { type Visit, visitBroker, visitBrokers } from './visit-brokers.ts';

/** Brokers redial a peer ten times in this time. */
const RECONNECT_MS = 1_000;

export interface Diagnosis {
  /** Brokers that responded, or that the cluster considers alive. */
  readonly brokers: readonly number[];
  /** Most severe first. */
  readonly problems: readonly Finding[];
}

export async function diagnoseCluster(client: KafkaClient): Promise<Diagnosis> {
  const metadata = await client.metadata([]).catch((error: Error) => {
    if (isFinalError(error)) throw error;
    return error;
  });
  if (metadata instanceof Error) return { brokers: [], problems: [noBrokerResponds(metadata.message)] };
  const visits = await confirmBrokenLinks(client, await visitBrokers(client, metadata.brokers));
  const listed = new Set(metadata.brokers.map(({ nodeId }) => nodeId));
  const present = visits.filter(({ id, failure }) => failure === undefined || listed.has(id));
  const all = [...brokenLinks(visits), ...present.flatMap((visit) => problemsAt(visit, visits))];
  const problems = [...new Map(all.map((each) => [`${each.code} ${each.problem}`, each])).values()];
  return {
    brokers: present.map(({ id }) => id),
    problems: problems.sort(bySeverity),
  };
}

/** A broker that has just started can respond to clients before its peers have heard from it. */
async function confirmBrokenLinks(client: KafkaClient, visits: readonly Visit[]): Promise<readonly Visit[]> {
  if (brokenLinks(visits).length === 0) return visits;
  await sleep(client.timers, RECONNECT_MS);
  return Promise.all(
    visits.map((visit) => {
      const { id, host, port, failure } = visit;
      return failure === undefined ? visitBroker(client, id, { host, port }) : visit;
    }),
  );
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

/** Brokers that respond to this client, but that the visited broker considers offline. */
function unheardBy({ status }: Visit, visits: readonly Visit[]): number[] {
  const missed = status?.brokers.map(({ id }) => id).filter((id) => !status.liveBrokers.includes(id)) ?? [];
  return visits.filter(({ id, failure }) => failure === undefined && missed.includes(id)).map(({ id }) => id);
}

function brokenLinks(visits: readonly Visit[]): Finding[] {
  const deaf = visits.flatMap((visit) => {
    const unheard = unheardBy(visit, visits);
    return unheard.length === 0 ? [] : [`${visit.id} does not hear from ${unheard.join(', ')}`];
  });
  if (deaf.length === 0) return [];
  return [
    {
      code: 'links-cut',
      severity: 'critical',
      problem: `Brokers are running, but cannot reach each other: ${deaf.join('; ')}`,
      cause: 'They respond to clients, so either their Raft ports are unreachable or they reject each other',
      consequence: 'A partition is available only if a majority of its replicas is connected',
      remedy:
        'Open the port of raft.listener between them, in both directions. If they reject each other, their logs say why',
    },
  ];
}

function causeOf({ failure, outage }: Visit): string {
  if (outage === 'down') return 'The process is not running: nothing listens on its port';
  if (outage === 'frozen') {
    return 'Its port accepts connections but does not respond: the process is frozen, or a proxy in front of it is';
  }
  return `It cannot be reached from here: ${failure}`;
}

function noBrokerResponds(failure: string): Finding {
  return {
    code: 'no-answer',
    severity: 'critical',
    problem: 'No broker is responding',
    cause: failure,
    consequence: 'Clients that bootstrap from these addresses cannot produce or consume',
    remedy: 'Check --bootstrap-server, and start the brokers. A running broker shows at /readyz what it is waiting for',
  };
}

function noAnswer(visit: Visit): Finding {
  const { id, host, port } = visit;
  return {
    code: 'no-answer',
    severity: 'critical',
    broker: id,
    problem: `Broker ${id} (${formatEndpoint({ host, port })}) is not responding`,
    cause: causeOf(visit),
    consequence:
      'Its clients have to wait. Its partitions fail over only if the other brokers also lose contact with it',
    remedy: "Check advertised.listeners, the network path to that address, and the broker's log",
  };
}

function unexamined({ id }: Visit): Finding {
  return {
    code: 'not-examined',
    severity: 'warning',
    broker: id,
    problem: `Broker ${id} responds, but cannot report its problems`,
    cause: 'It runs an older version, or is not a Flotilla broker',
    consequence: 'Its problems are missing from this report',
    remedy: 'Stop all brokers of older versions, and start them with this one. The changelog says what to check first',
  };
}
