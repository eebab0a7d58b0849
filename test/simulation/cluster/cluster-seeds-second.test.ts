import { expect, it } from 'vitest';
import { expectSeeds, SEEDS_TIMEOUT_MS } from './expect-seeds.ts';

it(
  'keeps its guarantees under faults, then recovers and settles (seeds 101 to 130)',
  async () => {
    await expect(expectSeeds(101, 130)).resolves.toBeUndefined();
  },
  SEEDS_TIMEOUT_MS,
);
