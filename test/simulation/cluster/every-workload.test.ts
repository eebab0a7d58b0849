import { expect, it } from 'vitest';
import { drawPlan } from './cluster-plan.ts';
import { expectSeeds, SEEDS_TIMEOUT_MS } from './expect-seeds.ts';
import { FEATURES } from './seed-features.ts';

const SEEDS = 17;

it('has every workload among its seeds', () => {
  const plans = Array.from({ length: SEEDS }, (_, at) => drawPlan(1 + at));
  expect(Object.entries(FEATURES).flatMap(([name, has]) => (plans.some(has) ? [] : name))).toEqual([]);
});

it(
  `keeps its guarantees through kills, power losses and other faults (seeds 1 to ${SEEDS})`,
  async () => {
    const { faults } = await expectSeeds(1, SEEDS);
    expect(Object.keys(faults)).toEqual(expect.arrayContaining(['kill', 'powerLoss']));
  },
  SEEDS_TIMEOUT_MS,
);
