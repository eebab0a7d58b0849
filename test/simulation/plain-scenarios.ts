/** The scenarios other than the whole cluster: single layers under random faults, and stories. */
import { RandomCluster } from '../scenarios/random-cluster.ts';
import { runBackupScenario } from './backup/backup-scenario.ts';
import { runTakeOverScenario } from './backup/take-over-scenario.ts';
import { RaftSimulation } from './raft-simulation.ts';
import type { MachineKind } from './simulated-broker.ts';
import { STORIES } from './stories/stories.ts';

export interface PlainResult {
  /** The event hash, if the scenario computes one. */
  readonly hash: number | undefined;
  readonly counts: Readonly<Record<string, number>>;
}

/** Rejects on failure. Not every scenario supports `trace`. */
export type PlainScenario = (seed: number, trace: ((line: string) => void) | undefined) => Promise<PlainResult>;

const CORE_STEPS = 800;

function drivers(machines: MachineKind): PlainScenario {
  return async (seed, trace) => {
    const { hash, faults, ...counts } = await new RaftSimulation(seed, { trace, machines }).run();
    return { hash, counts: { ...counts, ...faults } };
  };
}

function withoutResult(run: (seed: number) => unknown): PlainScenario {
  return async (seed) => {
    await run(seed);
    return { hash: undefined, counts: {} };
  };
}

export const PLAIN_SCENARIOS: Readonly<Record<string, PlainScenario>> = {
  core: withoutResult((seed) => new RandomCluster(seed).run(CORE_STEPS)),
  backup: withoutResult((seed) => runBackupScenario(seed).then(() => runTakeOverScenario(seed))),
  lists: withoutResult((seed) => runBackupScenario(seed, true)),
  raft: drivers('list'),
  partition: drivers('partition'),
  ...Object.fromEntries(Object.entries(STORIES).map(([name, tell]) => [name, withoutResult(tell)])),
};
