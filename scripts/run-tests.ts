/** Runs the tests of `npm test`, or with `--rest` all the others. Further arguments go to vitest. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { constants, setPriority } from 'node:os';
import { fileURLToPath } from 'node:url';
import { runContained } from '../test/support/run-contained.ts';
import { PROJECTS } from '../vitest.config.ts';

const VITEST = [fileURLToPath(new URL('../node_modules/vitest/vitest.mjs', import.meta.url)), 'run'];
const FIRST = ['smoke', 'unit'];
/** A test at a low priority can take ten times as long. */
const STARVED = ['--testTimeout', '1200000', '--hookTimeout', '1200000'];

function vitest(args: readonly string[]): Promise<boolean> {
  return runContained(process.execPath, [...VITEST, ...args]);
}

function only(projects: readonly string[]): string[] {
  return projects.flatMap((name) => ['--project', name]);
}

/** Tests with real brokers often wait, so the simulation runs beside them on the CPU time that they leave. */
async function runRest(options: readonly string[]): Promise<boolean> {
  const simulation = spawn(process.execPath, [
    ...VITEST,
    ...only(['simulation']),
    '--reporter',
    'dot',
    ...STARVED,
    ...options,
  ]);
  setPriority(simulation.pid!, constants.priority.PRIORITY_BELOW_NORMAL);
  process.on('exit', () => simulation.kill());
  const report: Buffer[] = [];
  for (const stream of [simulation.stdout, simulation.stderr]) stream.on('data', (chunk) => report.push(chunk));
  const others = Object.keys(PROJECTS).filter((name) => ![...FIRST, 'simulation'].includes(name));
  const [[code], othersPassed] = await Promise.all([once(simulation, 'close'), vitest([...only(others), ...options])]);
  // The output of a failed run ends with its failures.
  if (code !== 0 || othersPassed) process.stdout.write(Buffer.concat(report));
  return code === 0 && othersPassed;
}

function run(args: readonly string[]): Promise<boolean> {
  const options = args.filter((each) => each !== '--rest');
  // A file pattern or a project selects from all tests.
  if (options.some((each) => !each.startsWith('-') || each.startsWith('--project'))) return vitest(options);
  return args.includes('--rest') ? runRest(options) : vitest([...only(FIRST), ...options]);
}

process.exitCode = (await run(process.argv.slice(2))) ? 0 : 1;
