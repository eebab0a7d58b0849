/** Runs the cluster seeds that have an Iceberg export, until one fails: `lake-seeds.ts --seeds A..B`. */
import { SeededRandom } from '../../src/std/seeded-random.ts';
import { drawPlan } from '../simulation/cluster/cluster-plan.ts';
import { runSeed } from '../simulation/cluster/seed-outcome.ts';

const [first, last] = process.argv.at(-1)!.split('..').map(Number) as [number, number];
for (let seed = first; seed <= last; seed++) {
  if (drawPlan(new SeededRandom(seed).fork()).lake === undefined) continue;
  // Calm periods and consumer groups take the most time, and do not affect tables.
  const outcome = await runSeed({ seed, limits: { calmMs: 0, groupMembers: 0 }, twice: false });
  if (outcome.kind === 'passed') continue;
  console.error(`seed ${seed} failed: ${outcome.message}`);
  process.exit(1);
}
process.exit(0);
