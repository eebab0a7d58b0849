import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

/** The clone or the installed package. Both this file and the bundles in dist/src lie two folders below it. */
export const PACKAGE_ROOT: string = fileURLToPath(new URL('../..', import.meta.url));

/** Large libraries in bundles of their own. Node would otherwise parse them at each start. */
export const LAZY_LIBRARIES = ['aws-sdk', 'foreign-parquet', 'parse-schema', 'web-tokens'] as const;

export function builtProgram(name: string): string {
  return join(PACKAGE_ROOT, 'dist', 'src', name);
}

/** The line that follows the code of each bundle. */
export function buildStamp(version: string, commit = ''): string {
  return `// Flotilla ${version} (${commit})`;
}
