import { describe, expect, it } from 'vitest';
import { importBundled } from '../import-bundled.ts';
import type { ClusterResult } from './cluster-simulation.ts';

const { ClusterSimulation } = await importBundled<typeof import('./cluster-simulation.ts')>(
  'test/simulation/cluster/cluster-simulation.ts',
);

/** Allows for JIT warm-up and a busy machine. */
const SEED_TIMEOUT_MS = 1_200_000;

async function run(seed: number): Promise<ClusterResult> {
  try {
    return await new ClusterSimulation(seed).run();
  } catch (error) {
    throw new Error(`Seed ${seed} failed; repeat it with: npm run simulate -- --seed ${seed} --trace`, {
      cause: error,
    });
  }
}

describe('ClusterSimulation', () => {
  it(
    'is deterministic for a seed',
    async () => {
      const [some, other] = [await run(1008), await run(1008)];
      expect(other).toEqual(some);
    },
    SEED_TIMEOUT_MS,
  );
});
