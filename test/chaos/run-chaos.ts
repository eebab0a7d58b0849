import { execFile } from 'node:child_process';
import { join } from 'node:path';
import type { ScriptCluster } from '../support/script-cluster.ts';

/** Runs `npm run chaos` with the ports and the directory of `place`, and returns its output. */
export function runChaos(place: ScriptCluster, ...args: string[]): Promise<string> {
  const program = ['--import', 'tsx', join(import.meta.dirname, 'chaos.ts')];
  const options = ['--port', `${place.port}`, '--out', place.directory];
  return new Promise((resolve, reject) => {
    execFile(process.execPath, [...program, ...options, ...args], (error, output) =>
      error === null ? resolve(output) : reject(new Error(`${error.message}\n${output}`)),
    );
  });
}
