import { expect, it } from 'vitest';
import { drawPlan } from './cluster-plan.ts';
import { expectSeeds, SEEDS_TIMEOUT_MS } from './expect-seeds.ts';
import { FEATURES, featuresOf } from './seed-features.ts';

const WANTED = [...Object.keys(FEATURES), 'kill', 'powerLoss'];
/** Seeds with three brokers that no other test runs. */
const CANDIDATES = Array.from({ length: 400 }, (_, at) => ({ seed: 200 + at, plan: drawPlan(200 + at) })).filter(
  ({ plan }) => plan.brokers === 3,
);

/** Each seed is the one that adds the most of what is still missing. */
function chooseSeeds(missing: readonly string[]): { seed: number; added: string[] }[] {
  const best = CANDIDATES.map(({ seed, plan }) => ({
    seed,
    added: [...featuresOf(plan)].filter((name) => missing.includes(name)),
  })).reduce((some, other) => (other.added.length > some.added.length ? other : some));
  return best.added.length === 0 ? [] : [best, ...chooseSeeds(missing.filter((name) => !best.added.includes(name)))];
}

const chosen = chooseSeeds(WANTED);

it('has every workload among its seeds', () => {
  expect(chosen.flatMap(({ added }) => added).sort()).toEqual(WANTED.toSorted());
});

it.each(chosen.map(({ seed, added }) => [seed, added.join(', ')] as const))(
  'keeps its guarantees under faults in seed %i, with %s',
  async (seed) => void (await expectSeeds(seed, seed)),
  SEEDS_TIMEOUT_MS,
);
