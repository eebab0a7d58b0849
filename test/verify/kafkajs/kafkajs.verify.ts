/** The same kafkajs programs run on Flotilla and on Apache Kafka, and must be no worse off on Flotilla. */
import { afterAll, describe, expect, test, vi } from 'vitest';
import { KillableKafka } from '../groups/killable-kafka.ts';
import { KillableCluster } from '../killable-cluster.ts';
import { PROGRAMS, type Program, rollingRestart } from './programs.ts';
import { type Outcome, Trial } from './trial.ts';

const ROLLING_RESTART = 'a rolling restart';
const NOISE = { repeats: 0, rejoins: 0, pauseMs: 1_500, slowestSendMs: 1_500 };
/** A member notices a rebalance at its next heartbeat, and repeats the records whose commit was rejected. */
const REBALANCE_NOISE = { ...NOISE, repeats: 6, pauseMs: 4_500 };
const TOLERANCES: Readonly<Record<string, typeof NOISE>> = {
  'a hung handler': { ...REBALANCE_NOISE, pauseMs: 6_000 },
  'a member joins and leaves': REBALANCE_NOISE,
  // How often the coordinator moves is chance.
  [ROLLING_RESTART]: { ...REBALANCE_NOISE, repeats: 24, rejoins: 3 },
};

// Under NODE_ENV=test, kafkajs has other retry settings than in production.
vi.hoisted(() => vi.stubEnv('NODE_ENV', 'production'));

const outcomes: Record<string, Outcome> = {};
afterAll(() => console.table(Object.fromEntries(Object.entries(outcomes).sort())));

describe.each([
  ['Flotilla', () => new KillableCluster()],
  [
    'Kafka',
    () => new KillableKafka(['leader.imbalance.check.interval.seconds=5', 'group.initial.rebalance.delay.ms=0']),
  ],
] as const)('on %s', (system, create) => {
  const cluster = create();
  const run = async (programs: Readonly<Record<string, Program>>): Promise<void> => {
    const trials = Object.keys(programs).map((name) => ({ name, trial: new Trial(cluster.bootstrap, name) }));
    for (const { trial } of trials) await trial.createTopic();
    await Promise.all(
      trials.map(async ({ name, trial }) => {
        await programs[name]!(trial, cluster);
        outcomes[`${name}: ${system}`] = await trial.finish();
      }),
    );
  };
  test('the programs run to their end', () => run(PROGRAMS));
  test('a program runs through a rolling restart', () => run({ [ROLLING_RESTART]: rollingRestart }));
});

test.each([...Object.keys(PROGRAMS), ROLLING_RESTART])(
  '%s: Flotilla skips nothing, and is no worse than Kafka',
  (name) => {
    const [flotilla, kafka] = [outcomes[`${name}: Flotilla`]!, outcomes[`${name}: Kafka`]!];
    expect(flotilla.skipped).toBe(0);
    const tolerance = TOLERANCES[name] ?? NOISE;
    for (const figure of Object.keys(tolerance) as (keyof typeof NOISE)[]) {
      expect.soft(flotilla[figure], figure).toBeLessThanOrEqual(kafka[figure] + tolerance[figure]);
    }
  },
);
