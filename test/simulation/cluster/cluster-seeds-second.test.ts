import { expect, it } from 'vitest';
import { expectSeeds, SEEDS_TIMEOUT_MS } from './expect-seeds.ts';

it(
  'keeps its guarantees under faults, also with a schema registry and typed tables (seeds 101 to 136)',
  async () => {
    const { coverage } = await expectSeeds(101, 136);
    for (const name of ['registered', 'refused', 'deleted', 'read', 'exportedRecords'])
      expect(coverage[`schemas.${name}`], name).toBeGreaterThan(0);
  },
  SEEDS_TIMEOUT_MS,
);
