/**
 * Tests against third-party programs, which the other tests leave out because they need installing:
 * `npm run verify -- s3`. Programs that are not on the PATH are installed once into `~/.cache/flotilla-verify`.
 */
import { mkdirSync } from 'node:fs';
import { homedir } from 'node:os';
import { delimiter, join } from 'node:path';
import { Command } from 'commander';
import { ROOT } from '../support/build.ts';
import { runContained } from '../support/run-contained.ts';
import { CHECKS, type Check } from './checks.ts';
import { installMissing, isInstalled } from './install-programs.ts';

interface Outcome {
  readonly result: 'passed' | 'failed' | 'not installed';
  readonly missing: readonly string[];
}

const TOOLS = join(homedir(), '.cache/flotilla-verify');
const PLACE = {
  cwd: ROOT,
  env: { ...process.env, TOOLS, PATH: `${process.env.PATH}${delimiter}${join(TOOLS, 'bin')}` },
};
const VITEST = [join(ROOT, 'node_modules/vitest/vitest.mjs'), 'run', '--config', 'test/verify/vitest.config.ts'];
const USAGE_ERROR = 2;

async function verify(check: Check, vitestOptions: readonly string[]): Promise<Outcome> {
  const { programs, clients = {}, needs, tests } = check;
  const failures = installMissing(programs, PLACE);
  let hasFailed = false;
  if (failures.length === 0) {
    failures.push(...installMissing(clients, PLACE));
    // vitest matches parts of paths, and some files in subfolders have the same names.
    const files = tests.map((name) => `test/verify/${name}`);
    hasFailed = !(await runContained(process.execPath, [...VITEST, ...files, ...vitestOptions], PLACE));
  }
  // These come after the tests, whose output would bury them.
  for (const failure of failures) console.error(`\n${failure}`);
  if (!hasFailed && failures.length === 0) return { result: 'passed', missing: [] };
  const missing = [...needs, ...Object.keys({ ...programs, ...clients })].filter((each) => !isInstalled(each, PLACE));
  return { result: hasFailed ? 'failed' : 'not installed', missing };
}

async function verifyEach(names: readonly string[], vitestOptions: readonly string[]): Promise<void> {
  mkdirSync(TOOLS, { recursive: true });
  const rows = [['CHECK', 'RESULT', 'MINUTES', 'MISSING']];
  for (const [at, name] of names.entries()) {
    console.log(`\nChecking ${name} (${at + 1} of ${names.length})`);
    const beganMs = performance.now();
    const { result, missing } = await verify(CHECKS[name]!, vitestOptions);
    if (result !== 'passed') process.exitCode = 1;
    rows.push([name, result, ((performance.now() - beganMs) / 60_000).toFixed(1), missing.join(', ')]);
  }
  console.log(`\n${table(rows)}`);
}

function list(): string {
  const rows = Object.entries(CHECKS).map(([name, { minutes, needs, note }]) => [
    name,
    `${minutes}`,
    `${needs.join(', ')}${note === undefined ? '' : ` (${note})`}`.trim(),
  ]);
  return table([['CHECK', 'MINUTES', 'NEEDS'], ...rows]);
}

function table(rows: readonly (readonly string[])[]): string {
  const widths = rows[0]!.map((_, column) => Math.max(...rows.map((row) => row[column]!.length)));
  const lines = rows.map((row) => row.map((cell, column) => cell.padEnd(widths[column]!)).join('  '));
  return lines.map((line) => line.trimEnd()).join('\n');
}

const command = new Command('npm run verify --')
  .description('Tests real brokers with third-party programs. Other options go to vitest, such as -t PATTERN.')
  .usage('[CHECKS...] [options]')
  .argument('[CHECKS...]')
  .option('--list', 'show the checks, how long they take and what they need')
  .option('--all', 'run every check')
  .allowUnknownOption()
  .parse();
const options = command.opts<{ list?: true; all?: true }>();
const firstOption = command.args.findIndex((word) => word.startsWith('-'));
const named = firstOption < 0 ? command.args : command.args.slice(0, firstOption);
const unknown = named.find((name) => !Object.hasOwn(CHECKS, name));

if (options.list) console.log(list());
else if (unknown !== undefined)
  command.error(`Unknown check: ${unknown}. Choose from: ${Object.keys(CHECKS).join(', ')}`);
else if (named.length === 0 && !options.all)
  command.error(`Name the checks to run, or use --all.\n\n${list()}`, { exitCode: USAGE_ERROR });
else await verifyEach(options.all ? Object.keys(CHECKS) : named, command.args.slice(named.length));
