/** Installs the dependencies unless they are up to date. This is JavaScript, because it runs first. */
import { spawnSync } from 'node:child_process';
import { statSync } from 'node:fs';

const installed = statSync('node_modules/.package-lock.json', { throwIfNoEntry: false });
if (installed === undefined || statSync('package-lock.json').mtimeMs > installed.mtimeMs) {
  // cluster.sh installs under a lock, so a cluster can be started at the same time. Windows cannot run it.
  const command = process.platform === 'win32' ? 'npm ci --include=dev' : './cluster.sh help';
  process.exitCode = spawnSync(command, { shell: true, stdio: ['ignore', 'ignore', 'inherit'] }).status ?? 1;
}
