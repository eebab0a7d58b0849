/** Bundles a program of the simulation into one file, which runs faster than in the test runner's module system. */
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { context, type Plugin } from 'esbuild';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
/** Inside the project, where the bundle finds its packages. */
const DIST = join(ROOT, 'dist');

/** Writes the bundle again, with these texts in place of the source files at their absolute paths. */
export type Patch = (texts: ReadonlyMap<string, string>) => Promise<void>;

/** `entry` is relative to the project. The bundle has a temporary folder of its own, which is deleted after `use`. */
export async function withBundle<T>(entry: string, use: (file: string, patch: Patch) => Promise<T>): Promise<T> {
  mkdirSync(DIST, { recursive: true });
  const directory = mkdtempSync(join(DIST, 'bundle-'));
  // Vitest leaves .mjs files to Node.
  const outfile = join(directory, 'program.mjs');
  let patched: ReadonlyMap<string, string> = new Map();
  const patches: Plugin = {
    name: 'patches',
    setup: ({ onLoad }) => {
      onLoad({ filter: /\.ts$/ }, ({ path }) => {
        const contents = patched.get(path);
        return contents === undefined ? undefined : { contents, loader: 'ts' };
      });
    },
  };
  const bundler = await context({
    absWorkingDir: ROOT,
    entryPoints: [entry],
    outfile,
    bundle: true,
    platform: 'node',
    target: 'node26',
    format: 'esm',
    packages: 'external',
    logLevel: 'warning',
    plugins: [patches],
  });
  try {
    await bundler.rebuild();
    return await use(outfile, async (texts) => {
      patched = texts;
      await bundler.rebuild();
    });
  } finally {
    await bundler.dispose();
    rmSync(directory, { recursive: true, force: true });
  }
}
