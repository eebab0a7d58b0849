/**
 * The cluster directory when FLOTILLA_DIR is not set: beside the sources in a clone, otherwise in the user's home,
 * because npm deletes an installed package's directory at every upgrade. A cluster that an earlier version created in
 * the package is still found, and is moved at its next start.
 */
import { existsSync, mkdirSync, renameSync } from 'node:fs';
import { dirname, join, resolve, sep } from 'node:path';
import { homeClusterDirectory } from '../node/local-cluster.ts';

export function clusterDirectory(environment: NodeJS.ProcessEnv, root: string): string {
  if (isSet(environment.FLOTILLA_DIR)) return resolve(environment.FLOTILLA_DIR);
  return isClone(root) || isInPackage(environment, root) ? join(root, '.flotilla') : homeClusterDirectory(environment);
}

export function isInPackage(environment: NodeJS.ProcessEnv, root: string): boolean {
  return !isSet(environment.FLOTILLA_DIR) && !isClone(root) && existsSync(join(root, '.flotilla', 'cluster.json'));
}

/** The cluster must be stopped. Returns a message for the user. */
export function moveOutOfPackage(environment: NodeJS.ProcessEnv, root: string): string {
  const from = join(root, '.flotilla');
  const to = homeClusterDirectory(environment);
  try {
    if (existsSync(to)) throw new Error(`${to} exists`);
    mkdirSync(dirname(to), { recursive: true });
    renameSync(from, to);
    return `Moved the cluster from ${from} to ${to}, because npm deletes a package's directory on upgrade`;
  } catch (error) {
    return `The cluster in ${from} will be deleted when npm upgrades the package. Stop it, move that directory, and set FLOTILLA_DIR to the new location. It could not be moved to ${to}: ${(error as Error).message}`;
  }
}

/** Bun installs a git URL with its sources. */
function isClone(root: string): boolean {
  return existsSync(join(root, 'src')) && !root.split(sep).includes('node_modules');
}

function isSet(value: string | undefined): value is string {
  return value !== undefined && value !== '';
}
