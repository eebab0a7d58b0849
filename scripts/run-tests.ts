/**
 * Runs the tests for `npm test`. Tests with real brokers often wait, so the simulation runs beside them at a low
 * priority, on the CPU time that they leave. Arguments select tests for a single run of vitest.
 */
import { type ChildProcess, type StdioOptions, spawn } from 'node:child_process';
import { once } from 'node:events';
import { constants, setPriority } from 'node:os';
import { fileURLToPath } from 'node:url';

const VITEST = fileURLToPath(new URL('../node_modules/vitest/vitest.mjs', import.meta.url));
/** A test at that priority can take ten times as long. */
const STARVED = ['--testTimeout', '1200000', '--hookTimeout', '1200000'];

function vitest(args: readonly string[], stdio: StdioOptions = 'inherit'): ChildProcess {
  return spawn(process.execPath, [VITEST, 'run', ...args], { stdio });
}

async function passes(child: ChildProcess): Promise<boolean> {
  const [code] = await once(child, 'close');
  return code === 0;
}

async function runAll(): Promise<boolean> {
  // Its report comes last, and is short so that the failures of the other tests stay in view.
  const simulation = vitest(['--project', 'simulation', '--reporter', 'dot', ...STARVED], ['ignore', 'pipe', 'pipe']);
  setPriority(simulation.pid!, constants.priority.PRIORITY_BELOW_NORMAL);
  const report: Buffer[] = [];
  for (const stream of [simulation.stdout!, simulation.stderr!]) stream.on('data', (chunk) => report.push(chunk));
  const others = vitest(['--project', '!simulation']);
  const results = await Promise.all([passes(simulation), passes(others)]);
  process.stdout.write(Buffer.concat(report));
  return results.every(Boolean);
}

const args = process.argv.slice(2);
process.exitCode = (await (args.length === 0 ? runAll() : passes(vitest(args)))) ? 0 : 1;
