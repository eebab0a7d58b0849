/** Runs seeds in worker processes. Each gets one seed at a time, so that a slow seed holds up no others. */
import { type ChildProcess, fork } from 'node:child_process';
import { runSeed, type SeedOutcome, type SeedTask } from './seed-outcome.ts';

export const WORKER_OPTION = '--worker';
const SLOW_SEED_MS = 120_000;

/** A worker's main loop. It exits with its parent. */
export function serveSeeds(): void {
  process.on('disconnect', () => process.exit(0));
  process.on('message', (task: SeedTask) => {
    void runSeed(task).then((outcome) => process.send?.(outcome));
  });
}

/**
 * Runs tasks in `jobs` processes, and reports outcomes in task order. `next` returns undefined at the end, and `done`
 * returns whether to continue. Rejects if a worker exits unexpectedly.
 */
export function runInProcesses(
  jobs: number,
  next: () => SeedTask | undefined,
  done: (outcome: SeedOutcome) => boolean,
): Promise<void> {
  return new Promise((resolve, reject) => {
    const order: number[] = [];
    const finished = new Map<number, SeedOutcome>();
    const children = new Set<ChildProcess>();
    let ending = false;
    const end = (settle: () => void): void => {
      ending = true;
      for (const child of children) child.kill('SIGKILL');
      settle();
    };
    const give = (child: ChildProcess): void => {
      const task = next();
      if (task !== undefined) {
        order.push(task.seed);
        child.send(task);
        // Outcomes are reported in order, so nothing else is printed until this one ends.
        const slow = setTimeout(() => console.log(`seed ${task.seed} is still running`), SLOW_SEED_MS).unref();
        child.once('message', () => clearTimeout(slow));
        return;
      }
      children.delete(child);
      child.kill('SIGKILL');
      if (children.size === 0) end(resolve);
    };
    const take = (outcome: SeedOutcome): boolean => {
      finished.set(outcome.seed, outcome);
      for (let first = finished.get(order[0]!); first !== undefined; first = finished.get(order[0]!)) {
        order.shift();
        finished.delete(first.seed);
        if (!done(first)) return false;
      }
      return true;
    };
    for (let job = 0; job < jobs; job++) {
      const child = fork(process.argv[1]!, [WORKER_OPTION]);
      children.add(child);
      child.on('message', (outcome: SeedOutcome) => {
        if (ending) return;
        if (take(outcome)) give(child);
        else end(resolve);
      });
      child.on('exit', (code) => {
        if (!ending && children.has(child)) end(() => reject(new Error(`A worker process exited with ${code}`)));
      });
      give(child);
    }
  });
}
