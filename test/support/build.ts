import { execFileSync } from 'node:child_process';
import { join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';

export const ROOT = fileURLToPath(new URL('../..', import.meta.url));

/** Builds what is out of date. Only another work tree may install, because npm ci deletes the modules in use. */
export function build(root = ROOT): void {
  const env = { ...process.env, ...(relative(root, ROOT) === '' && { FLOTILLA_NO_INSTALL: '1' }) };
  execFileSync(join(root, 'cluster.sh'), ['help'], { env, stdio: ['ignore', 'ignore', 'inherit'] });
}

export function builtFile(name: string, root = ROOT): string {
  return join(root, 'dist/src', name);
}
