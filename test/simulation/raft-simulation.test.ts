import { describe, expect, it } from 'vitest';
import { importBundled } from './import-bundled.ts';
import type { SimulationResult } from './raft-simulation.ts';

const { RaftSimulation } = await importBundled<typeof import('./raft-simulation.ts')>(
  'test/simulation/raft-simulation.ts',
);

/** `SEEDS=1..2000` runs more. Replay a failure with `npm run simulate -- --scenario raft --seed N --trace`. */
const [first, last] = (process.env.SEEDS ?? '1..14').split('..').map(Number) as [number, number];

async function run(seed: number): Promise<SimulationResult> {
  try {
    return await new RaftSimulation(seed).run();
  } catch (error) {
    throw new Error(`Seed ${seed} failed; repeat it with: npm run simulate -- --scenario raft --seed ${seed} --trace`, {
      cause: error,
    });
  }
}

describe('RaftSimulation', () => {
  it(`keeps its guarantees under faults and settles afterwards (seeds ${first} to ${last})`, async () => {
    let acked = 0;
    let faults = 0;
    let segmentsReused = 0;
    for (let seed = first; seed <= last; seed++) {
      const result = await run(seed);
      acked += result.acked;
      segmentsReused += result.segmentsReused;
      for (const count of Object.values(result.faults)) faults += count;
    }
    // A run in which nothing happens proves nothing.
    const seeds = last - first + 1;
    expect(acked).toBeGreaterThan(300 * seeds);
    expect(faults).toBeGreaterThan(5 * seeds);
    if (seeds >= 14) expect(segmentsReused).toBeGreaterThan(0);
  });

  it('is deterministic for a seed', async () => {
    const [some, other] = [await run(3), await run(3)];
    expect(other).toEqual(some);
  });
});
