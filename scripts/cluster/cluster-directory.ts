/**
 * Where a cluster lives that FLOTILLA_DIR says nothing of: beside the sources in a clone, else in the user's home. An installed package is no place for data, as npm deletes it with the package at every
 * upgrade. Earlier versions kept it there; such a cluster is found, and moves home when it is started.
 */
import { existsSync, mkdirSync, renameSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { homeClusterDirectory } from '../../src/node/local-cluster.ts';

export function clusterDirectory(environment: NodeJS.ProcessEnv, root: string): string {
  if (isSet(environment.FLOTILLA_DIR)) return resolve(environment.FLOTILLA_DIR);
  return isClone(root) || isInPackage(environment, root) ? join(root, '.flotilla') : homeClusterDirectory(environment);
}

/** Whether the cluster lies in an installed package. */
export function isInPackage(environment: NodeJS.ProcessEnv, root: string): boolean {
  return !isSet(environment.FLOTILLA_DIR) && !isClone(root) && existsSync(join(root, '.flotilla', 'cluster.json'));
}

/** Moves the cluster that {@link isInPackage}, of which nothing runs. Returns what to tell the user. */
export function moveOutOfPackage(environment: NodeJS.ProcessEnv, root: string): string {
  const from = join(root, '.flotilla');
  const to = homeClusterDirectory(environment);
  try {
    if (existsSync(to)) throw new Error(`${to} exists`);
    mkdirSync(dirname(to), { recursive: true });
    renameSync(from, to);
    return `The cluster moved from ${from} to ${to}: npm deletes what lies in a package when it is upgraded`;
  } catch (error) {
    return `The cluster in ${from} will be deleted when npm upgrades the package. Stop it, move that directory, and set FLOTILLA_DIR to its new place. It could not be moved to ${to}: ${(error as Error).message}`;
  }
}

function isClone(root: string): boolean {
  return existsSync(join(root, 'src'));
}

function isSet(value: string | undefined): value is string {
  return value !== undefined && value !== '';
}
