import { execFile } from 'node:child_process';
import { builtFile } from './build.ts';
import type { ClusterLayout } from './cluster-layout.ts';

const TIMEOUT_MS = 120_000;

/** Runs the built `flotilla` against a cluster of real processes. `output` includes its error messages. */
export function flotillaProcess(
  { root, bootstrap }: ClusterLayout,
  args: readonly string[],
  onOutput: (text: string) => void = () => {},
): Promise<{ readonly output: string; readonly code: number | null }> {
  return new Promise((resolve) => {
    const child = execFile(
      builtFile('flotilla.cjs', root),
      [...args, '--bootstrap-server', bootstrap.join()],
      { timeout: TIMEOUT_MS },
      (_, stdout, stderr) => resolve({ output: stdout + stderr, code: child.exitCode }),
    );
    child.stdout!.on('data', onOutput);
  });
}
