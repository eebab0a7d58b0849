/** Runs the seeds of the whole-cluster simulation that have kafkajs clients, until one fails: `--seeds A..B`. */
import { SeededRandom } from '../../src/std/seeded-random.ts';
import { drawPlan } from '../simulation/cluster/cluster-plan.ts';
import { runSeed } from '../simulation/cluster/seed-outcome.ts';

const [first, last] = process.argv.at(-1)!.split('..').map(Number) as [number, number];
for (let seed = first; seed <= last; seed++) {
  if (drawPlan(new SeededRandom(seed).fork()).kafkajs === undefined) continue;
  const outcome = await runSeed({
    seed,
    limits: { calmMs: 0, groupMembers: 0, topics: 1, partitions: 1 },
    twice: false,
  });
  if (outcome.kind === 'passed') continue;
  console.error(`seed ${seed} failed: ${outcome.message}`);
  process.exit(1);
}
process.exit(0);
