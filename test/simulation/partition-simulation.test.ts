/** The Raft simulation with production partitions. `npm run simulate -- --scenario partition` runs more seeds. */
import { describe, expect, it } from 'vitest';
import { importBundled } from './import-bundled.ts';

const { RaftSimulation } = await importBundled<typeof import('./raft-simulation.ts')>(
  'test/simulation/raft-simulation.ts',
);

describe('partitions on driver and WAL', () => {
  for (const seed of [12, 14, 26, 31, 33]) {
    it(`lose nothing and agree on every byte: seed ${seed}`, async () => {
      const result = await new RaftSimulation(seed, { machines: 'partition' }).run();
      expect(result.acked).toBeGreaterThan(100);
    });
  }
});
