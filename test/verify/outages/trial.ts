/** One outage on one cluster. Its applications, topics and groups are new, so that no trial depends on another. */
import { expect } from 'vitest';
import { parseEndpoints } from '../../support/clients/raw-client.ts';
import { until } from '../../support/until.ts';
import { PATIENTLY, readTopic } from '../killable-cluster.ts';
import { startApplication } from './application.ts';
import type { Client } from './clients.ts';
import { type Cluster, OUTAGES } from './outages.ts';
import { type Outcome, outcomeOf, statesSince, works } from './outcome.ts';

const PARTITIONS = 3;
/** A client keeps failing if it does not work this long after the brokers are back. */
const RECOVERY_MS = 90_000;

/** Resolves to the outcomes of each client's copies. */
export async function runTrial(
  cluster: Cluster,
  outage: string,
  clients: readonly Client[],
): Promise<Map<Client, Outcome[]>> {
  const copies = clients.flatMap((client) =>
    Array.from({ length: client.copies }, (_, at) => ({
      client,
      topic: `${outage}-${client.library}-${client.mode}-${at}`,
    })),
  );
  await cluster.createTopics(PARTITIONS, ...copies.map(({ topic }) => topic));
  const running = copies.map((copy) => ({
    ...copy,
    history: startApplication(copy.client, cluster.bootstrap, copy.topic),
  }));
  const notWorking = (): string[] =>
    running.filter(({ history }) => !works(statesSince(history, 0))).map(({ topic }) => topic);
  await expect.poll(notWorking, PATIENTLY).toEqual([]);

  const beganMs = performance.now();
  await OUTAGES[outage]!.inflict(cluster);
  const healedMs = performance.now();
  const isAnyFailing = (): boolean =>
    running.some(({ history }) => Object.values(statesSince(history, healedMs)).includes('keeps failing'));
  await until(
    () => !isAnyFailing() || performance.now() > healedMs + RECOVERY_MS,
    Number.POSITIVE_INFINITY,
    PATIENTLY.interval,
  );

  // The applications go on while the topics are read.
  const finished = running.map((copy) => ({ ...copy, history: structuredClone(copy.history) }));
  const outcomes = new Map(clients.map((client): [Client, Outcome[]] => [client, []]));
  for (const { client, topic, history } of finished) {
    const stored = (await readTopic(parseEndpoints(cluster.bootstrap), topic, PARTITIONS)).map(([, , value]) => value);
    outcomes.get(client)!.push(outcomeOf(history, { beganMs, healedMs, stored, promise: client.promise }));
  }
  return outcomes;
}
