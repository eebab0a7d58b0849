import { describe, expect, it } from 'vitest';
import { importBundled } from '../import-bundled.ts';
import type { ClusterResult } from './cluster-simulation.ts';

const { ClusterSimulation } = await importBundled<typeof import('./cluster-simulation.ts')>(
  'test/simulation/cluster/cluster-simulation.ts',
);

/** Seeds that once found a bug. */
const REGRESSIONS: readonly (readonly [seed: number, found: string])[] = [
  [1001, 'catch-up: a follower that had applied more than its new leader stopped the leader'],
  [238, 'catch-up: a follower that had campaigned in vain forgot its leader and refused its catch-ups forever'],
  [1010, 'catch-up: a full channel at its beginning left the follower frozen for half a minute'],
  [710364, 'repair: what lies below the log start of a damaged file was asked of peers that gave only what lies above'],
  [800034, 'idempotence: a batch that timed out twice was called out of order, as more than five had followed it'],
  [900548, 'metadata: a restart before the deletion was known committed created a removed replica again, empty'],
  [802697, 'the simulation: bytes that arrived right after a pause overtook those from during it'],
  [23317, 'the simulation: it wiped two voters after a drain had shrunk the metadata quorum to three'],
  [31554, 'registration: an older broker that had connected before the first feature level was admitted, and stopped'],
  [31885, 'groups: a removed classic member rejoined a KIP-848 group with its old id, and committed a lost partition'],
  [16, 'the simulation: a table could not be compared after another engine had merged files of it'],
];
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
  for (const [seed, found] of REGRESSIONS) {
    it(`passes regression seed ${seed}: ${found}`, () => run(seed), SEED_TIMEOUT_MS);
  }

  it(
    'is deterministic for a seed',
    async () => {
      const [some, other] = [await run(1008), await run(1008)];
      expect(other).toEqual(some);
    },
    SEED_TIMEOUT_MS,
  );
});
