/** Installs the dependencies unless they are up to date, like cluster.sh. This is JavaScript, because it runs first. */
import { execSync } from 'node:child_process';
import { statSync } from 'node:fs';

const installed = statSync('node_modules/.package-lock.json', { throwIfNoEntry: false });
if (installed === undefined || statSync('package-lock.json').mtimeMs > installed.mtimeMs) {
  console.error('Installing dependencies (npm ci) ...');
  execSync('npm ci --include=dev --loglevel=error', { stdio: 'inherit' });
}
