/** Imports a module of the simulation as one bundled file, which runs faster than in the test runner's module system. */
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { bundleProgram } from './bundle-program.ts';

/** Inside of the project, where packages are found. */
const DIST = fileURLToPath(new URL('../../dist', import.meta.url));

/** `entry` is relative to the project. */
export async function importBundled<Module>(entry: string): Promise<Module> {
  mkdirSync(DIST, { recursive: true });
  const directory = mkdtempSync(join(DIST, 'bundled-'));
  try {
    // Vitest leaves .mjs files to Node.
    const file = join(directory, 'module.mjs');
    await bundleProgram(entry, file);
    return (await import(file)) as Module;
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}
