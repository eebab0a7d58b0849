import { execFile } from 'node:child_process';
import { dirname, join } from 'node:path';
import type { ChaosCluster } from '../chaos/cluster/chaos-cluster.ts';

const TIMEOUT_MS = 120_000;

/** Runs the built `flotilla` against a cluster of real processes. `output` includes its error messages. */
export function flotillaProcess(
  { options, bootstrap }: Pick<ChaosCluster, 'options' | 'bootstrap'>,
  args: readonly string[],
  onOutput: (text: string) => void = () => {},
): Promise<{ readonly output: string; readonly code: number | null }> {
  const program = join(dirname(options.program), 'dist/src/flotilla.cjs');
  const servers = bootstrap.map(({ host, port }) => `${host}:${port}`).join();
  return new Promise((resolve) => {
    const child = execFile(
      program,
      [...args, '--bootstrap-server', servers],
      { timeout: TIMEOUT_MS },
      (_, stdout, stderr) => resolve({ output: stdout + stderr, code: child.exitCode }),
    );
    child.stdout!.on('data', onOutput);
  });
}
