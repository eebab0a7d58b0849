/** Runs cluster seeds from a bundle in a child process. The test runner's module system would double the time. */
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { V8_OPTIONS } from '../v8-options.ts';
import { withBundle } from '../with-bundle.ts';
import type { TotalsData } from './run-totals.ts';

const ROOT = fileURLToPath(new URL('../../..', import.meta.url));
const OUTPUT_BYTES_MAX = 64 * 2 ** 20;
const STORY_CHARACTERS = 8_000;

/** Returns the totals. Rejects with the timeline of the first seed that fails. */
export function runBundledSeeds(first: number, last: number, options: readonly string[]): Promise<TotalsData> {
  return withBundle('test/simulation/run.ts', async (program) => {
    const totals = `${program}.json`;
    const range = ['--seeds', `${first}..${last}`, '--totals', totals, '--commit', 'here'];
    await run([...V8_OPTIONS, program, '--jobs', '1', ...range, ...options]);
    return JSON.parse(readFileSync(totals, 'utf8')) as TotalsData;
  });
}

function run(parameters: readonly string[]): Promise<void> {
  return new Promise((resolve, reject) => {
    execFile(process.execPath, [...parameters], { cwd: ROOT, maxBuffer: OUTPUT_BYTES_MAX }, (error, output, errors) => {
      if (error === null) resolve();
      else
        reject(new Error(`${error.message}\n${output.slice(-STORY_CHARACTERS)}\n${errors.slice(-STORY_CHARACTERS)}`));
    });
  });
}
