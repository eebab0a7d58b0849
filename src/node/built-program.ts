import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

/** The clone or the installed package. Both this file and the bundles in dist/src lie two folders below it. */
export const PACKAGE_ROOT: string = fileURLToPath(new URL('../..', import.meta.url));

export function builtProgram(name: string): string {
  return join(PACKAGE_ROOT, 'dist', 'src', name);
}
