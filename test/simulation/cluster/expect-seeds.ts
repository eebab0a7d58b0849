/** Runs a range of cluster seeds in CI. Each range has its own test file, so that they run in parallel. */
import { expect } from 'vitest';
import { runBundledSeeds } from './bundled-seeds.ts';
import { coveringSeeds } from './covering-seeds.ts';
import type { TotalsData } from './run-totals.ts';

/** Many short runs; the long ones are for `npm run simulate`. */
const OPTIONS = ['--seconds', '1.5', '--calm-seconds', '15', '--repeat-every', '25'];
/** Allows for a busy machine. */
export const SEEDS_TIMEOUT_MS = 1_200_000;

export async function expectSeeds(first: number, last: number, { onlyCovers = false } = {}): Promise<TotalsData> {
  const totals = await runBundledSeeds(first, last, onlyCovers ? [...OPTIONS, '--cover'] : OPTIONS);
  const seeds = onlyCovers ? coveringSeeds(first, last).length : last - first + 1;
  expect(totals.failed).toEqual([]);
  expect(totals.seeds).toBe(seeds);
  // A run in which nothing happens proves nothing.
  expect(totals.acknowledged).toBeGreaterThan(100 * seeds);
  let faults = 0;
  for (const count of Object.values(totals.faults)) faults += count;
  expect(faults).toBeGreaterThan(2 * seeds);
  return totals;
}
