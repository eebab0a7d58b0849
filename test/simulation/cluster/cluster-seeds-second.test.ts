import { expect, it } from 'vitest';
import { expectSeeds, SEEDS_TIMEOUT_MS } from './expect-seeds.ts';

it(
  'keeps its guarantees under faults, then recovers and settles (seeds 101 to 130)',
  async () => {
    await expect(expectSeeds(101, 130)).resolves.toMatchObject({ seeds: 30 });
  },
  SEEDS_TIMEOUT_MS,
);

it(
  'does so with a schema registry and a typed table (seeds 400 to 405)',
  async () => {
    const { coverage } = await expectSeeds(400, 405);
    for (const name of ['registered', 'refused', 'deleted', 'read', 'exportedRecords'])
      expect(coverage[`schemas.${name}`], name).toBeGreaterThan(0);
  },
  SEEDS_TIMEOUT_MS,
);
