/**
 * The same client programs go through the same outages on Flotilla and on Apache Kafka, and must be no worse off on
 * Flotilla. The variables SYSTEMS, OUTAGES and CLIENTS select a part, each with a comma-separated list.
 */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { build } from '../../support/build.ts';
import { KillableKafka } from '../groups/killable-kafka.ts';
import { isInstalled } from '../install-programs.ts';
import { KillableCluster } from '../killable-cluster.ts';
import { CLIENTS, LIBRARIES, LIBRARIES_TO_INSTALL } from './clients.ts';
import { type Cluster, OUTAGES } from './outages.ts';
import type { Outcome } from './outcome.ts';
import { Results } from './results.ts';
import { runTrial } from './trial.ts';
import { problemsOf } from './verdict.ts';

const TRIAL_TIMEOUT_MS = 900_000;
const SYSTEMS: Readonly<Record<string, () => Cluster>> = {
  Flotilla: () => new KillableCluster(),
  Kafka: () => new KillableKafka(['group.initial.rebalance.delay.ms=0'], 'kafka-4.4-class'),
};

function selected(variable: string, choices: readonly string[]): string[] {
  const names = process.env[variable]?.split(',') ?? choices;
  const unknown = names.find((name) => !choices.includes(name));
  if (unknown !== undefined)
    throw new Error(`Unknown name in ${variable}: ${unknown}. Choose from: ${choices.join(', ')}`);
  return choices.filter((name) => names.includes(name));
}

const systems = selected('SYSTEMS', Object.keys(SYSTEMS));
const outages = selected('OUTAGES', Object.keys(OUTAGES));
// `npm run verify` reports a library that it could not install, and fails.
const libraries = selected('CLIENTS', LIBRARIES).filter(
  (library) => !LIBRARIES_TO_INSTALL.includes(library) || isInstalled(`outage-${library}`),
);
const clients = CLIENTS.filter(({ library }) => libraries.includes(library));
const results = new Results();

// The repairs of kafkajs come from the build, also on Kafka.
beforeAll(() => build());
afterAll(() => console.log(`${results.errors}\n\n${results.table}`));

describe.each(systems)('on %s', (system) => {
  const cluster = SYSTEMS[system]!();
  test.each(outages)('the clients are observed during %s', { timeout: TRIAL_TIMEOUT_MS }, async (outage) => {
    for (const [{ label }, outcomes] of await runTrial(cluster, outage, clients))
      results.add({ client: label, outage: OUTAGES[outage]!.label, system }, outcomes);
  });
});

test.runIf(systems.includes('Flotilla')).each(outages)('%s: no client is worse off on Flotilla', (name) => {
  const outage = OUTAGES[name]!;
  const problems = clients.flatMap((client) => {
    const on = (system: string): readonly Outcome[] =>
      results.at({ client: client.label, outage: outage.label, system });
    return problemsOf(client, outage, on('Flotilla'), on('Kafka')).map((problem) => `${client.label}: ${problem}`);
  });
  expect(problems).toEqual([]);
});
