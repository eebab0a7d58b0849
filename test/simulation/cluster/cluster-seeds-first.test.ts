import { expect, it } from 'vitest';
import { drawPlan } from './cluster-plan.ts';
import { expectSeeds, SEEDS_TIMEOUT_MS } from './expect-seeds.ts';
import { FEATURES } from './seed-features.ts';

it('has every workload among its seeds', () => {
  const plans = Array.from({ length: 30 }, (_, at) => drawPlan(1 + at));
  expect(Object.entries(FEATURES).flatMap(([name, has]) => (plans.some(has) ? [] : name))).toEqual([]);
});

it(
  'keeps its guarantees under faults, then recovers and settles (seeds 1 to 30)',
  async () => {
    await expect(expectSeeds(1, 30)).resolves.toMatchObject({ seeds: 30 });
  },
  SEEDS_TIMEOUT_MS,
);
