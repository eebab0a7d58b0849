/**
 * Runs backup seeds until one fails: `backup-seeds.ts --seeds A..B`. Each seed runs the quick model scenarios, and also
 * the whole-cluster simulation if its plan has a backup.
 */
import { SeededRandom } from '../../src/std/seeded-random.ts';
import { runBackupScenario } from '../simulation/backup/backup-scenario.ts';
import { runTakeOverScenario } from '../simulation/backup/take-over-scenario.ts';
import { drawPlan } from '../simulation/cluster/cluster-plan.ts';
import { runSeed } from '../simulation/cluster/seed-outcome.ts';

const [first, last] = process.argv.at(-1)!.split('..').map(Number) as [number, number];
for (let seed = first; seed <= last; seed++) {
  const message = (await scenarioOf(seed)) ?? (await clusterOf(seed));
  if (message === undefined) continue;
  console.error(`seed ${seed} failed: ${message}`);
  process.exit(1);
}
process.exit(0);

async function scenarioOf(seed: number): Promise<string | undefined> {
  try {
    await runBackupScenario(seed);
    await runTakeOverScenario(seed);
    return undefined;
  } catch (error) {
    return (error as Error).message.split('\n', 1)[0];
  }
}

async function clusterOf(seed: number): Promise<string | undefined> {
  if (drawPlan(new SeededRandom(seed).fork()).backup === undefined) return undefined;
  const outcome = await runSeed({ seed, limits: { calmMs: 0 }, twice: false });
  return outcome.kind === 'passed' ? undefined : outcome.message;
}
