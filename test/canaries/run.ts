/**
 * `npm run canaries`: puts each known bug into a bundle of the sources, and runs the simulation until a check finds it.
 * Exits with 1 if a canary was not caught or no longer fits the code, or if its seed also fails without the bug.
 *
 * seeds.json has the seed that last caught each canary, unless that was seed 1. It is tried first, and `--save-seeds`
 * updates the file. It is only a cache: a bug that the default search does not find needs a story.
 */
import { spawn } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Command } from 'commander';
import { commaList, positiveNumber, wholeNumber } from '../../src/cli/option-values.ts';
import { CLUSTER_FAULTS } from '../simulation/cluster/cluster-plan.ts';
import { V8_OPTIONS } from '../simulation/v8-options.ts';
import { type Patch, withBundle } from '../simulation/with-bundle.ts';
import { CANARIES, type Canary } from './canaries.ts';

const command = new Command('npm run canaries --')
  .description('Injects known bugs one at a time, and checks that the simulation catches each.')
  .option('--only <NAMES>', 'comma-separated canaries to run', commaList)
  .option('--seeds <N>', 'maximum number of seeds per canary', wholeNumber(1), 300)
  .option('--first <SEED>', 'first seed; ignores the seeds in seeds.json', wholeNumber(0), 1)
  .option('--minutes <M>', 'time limit per canary', positiveNumber, 10)
  .option('--jobs <N>', 'canaries at a time', wholeNumber(1), availableParallelism())
  .option('--save-seeds', 'record the catching seeds in test/canaries/seeds.json', false)
  .allowExcessArguments(false)
  .parse();
const options = command.opts<{
  only?: readonly string[];
  seeds: number;
  first: number;
  minutes: number;
  jobs: number;
  saveSeeds: boolean;
}>();

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const SEEDS_FILE = join(ROOT, 'test/canaries/seeds.json');
const SIMULATION = 'test/simulation/run.ts';
/** Calm periods and consumer groups take the most time, and do not affect the required features. */
const BRIEF = '--jobs 1 --calm-seconds 0 --group-members 0';
/** The options of the simulation, with the slowest harness first. */
const HARNESSES: Record<Canary['harness'], string> = {
  cluster: '--jobs 1 --calm-seconds 0',
  core: '--scenario core',
  raft: '--scenario raft',
  partition: '--scenario partition',
  lake: `--require lake ${BRIEF}`,
  backup: '--scenario backup',
  lists: '--scenario lists',
  kafkajs: `--require kafkajs ${BRIEF} --topics 1 --partitions 1`,
  schemas: `--require schemas ${BRIEF}`,
  story: '--scenario',
};
/** For the core harness, whose seeds are very cheap, and for canaries that skip most seeds. */
const WIDER_SEARCH = 10;

type Outcome =
  | { readonly kind: 'caught'; readonly seed: number; readonly check: string }
  | { readonly kind: 'passed' | 'inconclusive'; readonly why: string };

/** The runs without a bug, by scenario and seed. */
const controls = new Map<string, Promise<Outcome>>();
const lastSeeds = JSON.parse(readFileSync(SEEDS_FILE, 'utf8')) as Record<string, number>;
const chosen = options.only?.map(canaryNamed) ?? CANARIES;
// Start the slowest first, so that the jobs finish at about the same time.
const waiting = Object.keys(HARNESSES).flatMap((name) => chosen.filter(({ harness }) => harness === name));
const startedMs = performance.now();
let missed = 0;
console.log('| canary | bug | harness | seed | caught by |\n|---|---|---|---|---|');
await withBundle(SIMULATION, (original) => {
  const startJob = (): Promise<void> => withBundle(SIMULATION, (mutant, patch) => work(original, mutant, patch));
  return Promise.all(Array.from({ length: options.jobs }, startJob));
});
const caught = chosen.length - missed;
console.log(`\n${caught} of ${chosen.length} caught in ${secondsSince(startedMs)} s`);
if (options.saveSeeds) saveSeeds();
process.exit(missed === 0 ? 0 : 1);

function saveSeeds(): void {
  const names = CANARIES.map(({ name }) => name).filter((name) => (lastSeeds[name] ?? 1) !== 1);
  writeFileSync(SEEDS_FILE, `${JSON.stringify(lastSeeds, names.sort(), 2)}\n`);
}

function canaryNamed(name: string): Canary {
  const canary = CANARIES.find((candidate) => candidate.name === name);
  return (
    canary ??
    command.error(`error: there is no canary "${name}"; these are: ${CANARIES.map((any) => any.name).join(', ')}`)
  );
}

async function work(original: string, mutant: string, patch: Patch): Promise<void> {
  for (let canary = waiting.shift(); canary !== undefined; canary = waiting.shift()) {
    const beganMs = performance.now();
    const outcome = await confirm(canary, await release(canary, mutant, patch), original);
    console.error(`${canary.name}: ${secondsSince(beganMs)} s`);
    if (outcome.kind !== 'caught') missed++;
    else lastSeeds[canary.name] = outcome.seed;
    const result =
      outcome.kind === 'caught' ? `${outcome.seed} | ${outcome.check}` : `– | **not caught**: ${outcome.why}`;
    console.log(`| ${canary.name} | ${canary.bug} | ${canary.harness} | ${result} |`);
  }
}

function secondsSince(ms: number): number {
  return Math.round((performance.now() - ms) / 1000);
}

/** Only the bundle gets the bug; no file of the sources is touched. */
async function release(canary: Canary, mutant: string, patch: Patch): Promise<Outcome> {
  const texts = new Map<string, string>();
  for (const { file, find, replace } of [canary, ...(canary.also ?? [])]) {
    const path = join(ROOT, file);
    const text = texts.get(path) ?? readFileSync(path, 'utf8');
    const found = text.split(find).length - 1;
    if (found !== 1) return { kind: 'inconclusive', why: `the patch matches ${file} ${found} times` };
    texts.set(
      path,
      text.replace(find, () => replace),
    );
  }
  await patch(texts);
  return search(canary, mutant);
}

async function search(canary: Canary, program: string): Promise<Outcome> {
  const lastSeed = lastSeeds[canary.name];
  if (lastSeed !== undefined && lastSeed !== options.first && command.getOptionValueSource('first') !== 'cli') {
    const outcome = await hunt(canary, program, lastSeed, 1);
    if (outcome.kind === 'caught') return outcome;
  }
  const seeds = options.seeds * (canary.harness === 'core' || canary.requires !== undefined ? WIDER_SEARCH : 1);
  return hunt(canary, program, options.first, seeds);
}

/** A failure is a catch only if the original program passes the same seed. */
async function confirm(canary: Canary, outcome: Outcome, original: string): Promise<Outcome> {
  if (outcome.kind !== 'caught') return outcome;
  const key = `${optionsOf(canary)} ${outcome.seed}`;
  if (!controls.has(key)) controls.set(key, hunt(canary, original, outcome.seed, 1));
  const control = await controls.get(key)!;
  if (control.kind === 'passed') return outcome;
  const reason = control.kind === 'caught' ? control.check : control.why;
  return { kind: 'inconclusive', why: `seed ${outcome.seed} does not pass without the bug: ${reason}` };
}

function optionsOf({ harness, story, requires, isFocused }: Canary): string[] {
  const faults = CLUSTER_FAULTS.filter((fault) => requires?.includes(fault));
  return [
    ...['--repeat-every', '0', ...HARNESSES[harness].split(' ')],
    ...(story === undefined ? [] : [story]),
    ...(requires === undefined ? [] : [`--require=${requires}`]),
    ...(isFocused ? [`--only-faults=${faults.join() || 'none'}`] : []),
  ];
}

/** Runs seeds until one fails. */
function hunt(canary: Canary, program: string, first: number, seeds: number): Promise<Outcome> {
  const { minutes } = options;
  const range = `${first}..${first + seeds - 1}`;
  const child = spawn(process.execPath, [...V8_OPTIONS, program, ...optionsOf(canary), '--seeds', range], {
    stdio: ['ignore', 'pipe', 'pipe'],
    // Each of hundreds of processes would load certificates that it does not need.
    env: { ...process.env, NODE_EXTRA_CA_CERTS: '' },
  });
  // Kept apart, or a chunk of one could land inside a line of the other.
  const outputs = ['', ''];
  for (const [at, stream] of [child.stdout, child.stderr].entries()) {
    stream.setEncoding('utf8').on('data', (chunk: string) => {
      outputs[at] += chunk;
    });
  }
  let isTooLate = false;
  const timer = setTimeout(() => {
    isTooLate = true;
    child.kill('SIGKILL');
  }, minutes * 60_000);
  return new Promise((resolve) => {
    child.on('close', (code) => {
      clearTimeout(timer);
      const output = outputs.join('\n');
      const failure = /^seed (\d+) (?:failed|FAILED): *(.*)$/m.exec(output);
      if (failure !== null) {
        const check = checkOf(failure[2]!);
        // The compiler never sees a patch, so it may use a name that no longer exists.
        if (/is not (defined|a function)/.test(check))
          resolve({ kind: 'inconclusive', why: `the patch is broken: ${check}` });
        else resolve({ kind: 'caught', seed: Number(failure[1]), check });
      } else if (isTooLate) resolve({ kind: 'inconclusive', why: `nothing in ${minutes} minutes` });
      else if (code === 0) resolve({ kind: 'passed', why: `nothing in ${seeds} seeds` });
      else
        resolve({
          kind: 'inconclusive',
          why: `the process exited: ${output.trim().split('\n').at(-1) ?? ''}`,
        });
    });
  });
}

/** Strips run-specific details, and characters that would break a Markdown table. */
function checkOf(message: string): string {
  return message
    .replaceAll('|', '/')
    .replace(/\p{Cc}/gu, '')
    .replace(/\s*\(?\{.*$/, '')
    .slice(0, 110);
}
