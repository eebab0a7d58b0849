import { expect, it } from 'vitest';
import { drawPlan } from './cluster-plan.ts';
import { coveringSeeds } from './covering-seeds.ts';
import { expectSeeds, SEEDS_TIMEOUT_MS } from './expect-seeds.ts';
import { FEATURES } from './seed-features.ts';

/** No other test runs these seeds. */
const RANGE = [201, 600] as const;
const seeds = coveringSeeds(...RANGE);

it('has every workload among its seeds', () => {
  const plans = seeds.map((seed) => drawPlan(seed));
  expect(Object.entries(FEATURES).flatMap(([name, has]) => (plans.some(has) ? [] : name))).toEqual([]);
});

it(
  `keeps its guarantees under faults (seeds ${seeds.join(', ')})`,
  async () => {
    await expect(expectSeeds(...RANGE, { onlyCovers: true })).resolves.toMatchObject({ seeds: seeds.length });
  },
  SEEDS_TIMEOUT_MS,
);
