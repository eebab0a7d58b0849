/** The long form is `PROGRAMS=1000 FAST_CHECK_SEED=N npx vitest run test/differential`. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { type Difference, differencesIn } from './differences.ts';
import { type Program, programs } from './programs.ts';
import { runProgram } from './run-program.ts';

const PROGRAMS = Number(process.env.PROGRAMS ?? 16);
const PROGRAM_MS_MAX = 120_000;

const compare = async (program: Program): Promise<Difference[]> => differencesIn(program, await runProgram(program));

/** A stall of this process looks like a slow link, so what depends on time counts only if it happens twice. */
async function differencesOf(program: Program): Promise<Difference[]> {
  const found = await compare(program);
  const dependsOnTime = ({ rule }: Difference): boolean =>
    rule === 'round trips' || (rule === 'duplicated' && !program.idempotent);
  return found.length > 0 && found.every(dependsOnTime) ? compare(program) : found;
}

// Shrinking would take a cluster for each attempt, and the programs are small already.
test.concurrent.each(
  (await fc.sample(programs, { numRuns: PROGRAMS })).map((program, number) => ({ program, number })),
)('program $number is no worse off with the repairs', { timeout: PROGRAM_MS_MAX }, async ({ program }) => {
  expect(await differencesOf(program), JSON.stringify(program)).toEqual([]);
});
