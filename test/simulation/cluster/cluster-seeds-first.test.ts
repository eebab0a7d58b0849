import { expect, it } from 'vitest';
import { expectSeeds, SEEDS_TIMEOUT_MS } from './expect-seeds.ts';

it(
  'keeps its guarantees under faults, then recovers and settles (seeds 1 to 30)',
  async () => {
    await expect(expectSeeds(1, 30)).resolves.toMatchObject({ seeds: 30 });
  },
  SEEDS_TIMEOUT_MS,
);
