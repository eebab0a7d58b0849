/** Bundles a program of the simulation into one file, which runs faster than in the test runner's module system. */
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build, type Plugin } from 'esbuild';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
/** Inside the project, where the bundle finds its packages. */
const DIST = join(ROOT, 'dist');

/** `entry` is relative to the project. The bundle has a temporary folder of its own, which is deleted after `use`. */
export async function withBundle<T>(
  entry: string,
  use: (file: string) => Promise<T>,
  plugins: Plugin[] = [],
): Promise<T> {
  mkdirSync(DIST, { recursive: true });
  const directory = mkdtempSync(join(DIST, 'bundle-'));
  // Vitest leaves .mjs files to Node.
  const outfile = join(directory, 'program.mjs');
  try {
    await build({
      absWorkingDir: ROOT,
      entryPoints: [entry],
      outfile,
      bundle: true,
      platform: 'node',
      target: 'node20',
      format: 'esm',
      packages: 'external',
      logLevel: 'warning',
      plugins,
    });
    return await use(outfile);
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}
