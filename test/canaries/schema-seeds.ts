/** Runs the cluster seeds that have a schema registry, until one fails. `--seeds A..B` counts only those seeds. */
import { hasRegistry } from '../simulation/cluster/cluster-plan.ts';
import { runSeed } from '../simulation/cluster/seed-outcome.ts';

const [first, last] = process.argv.at(-1)!.split('..').map(Number) as [number, number];
for (let seed = 1, count = 0; count < last; seed++) {
  if (!hasRegistry(seed) || ++count < first) continue;
  // Calm periods and consumer groups take the most time, and do not affect the registry.
  const outcome = await runSeed({ seed, limits: { calmMs: 0, groupMembers: 0 }, twice: false });
  if (outcome.kind === 'passed') continue;
  console.error(`seed ${count} failed: ${outcome.message} (cluster seed ${seed})`);
  process.exit(1);
}
process.exit(0);
