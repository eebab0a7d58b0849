/** The simulation's command line. See `npm run simulate -- --help`. */
import { availableParallelism } from 'node:os';
import { Command, InvalidArgumentError, Option } from 'commander';
import { commaList, positiveNumber, seedRange, wholeNumber } from '../../src/cli/option-values.ts';
import { CLUSTER_FAULTS, drawPlan } from './cluster/cluster-plan.ts';
import { coveringSeeds } from './cluster/covering-seeds.ts';
import type { PlanLimits } from './cluster/plan-limits.ts';
import { runCluster } from './cluster/run-cluster.ts';
import { FEATURE_NAMES, featuresOf } from './cluster/seed-features.ts';
import { serveSeeds, WORKER_OPTION } from './cluster/seed-workers.ts';
import { PLAIN_SCENARIOS } from './plain-scenarios.ts';
import { runPlain } from './run-plain.ts';

interface Options {
  readonly scenario: string;
  readonly seed?: number;
  readonly seeds: readonly [first: number, last: number];
  readonly minutes?: number;
  readonly trace: boolean;
  readonly repeatEvery: number;
  readonly keepGoing: boolean;
  readonly totals?: string;
  readonly commit?: string;
  readonly jobs: number;
  readonly require?: readonly string[];
  readonly cover?: true;
  readonly hashes: boolean;
  readonly shrink: boolean;
  readonly onlyFaults?: readonly string[];
  readonly seconds?: number;
  readonly calmSeconds?: number;
  readonly topics?: number;
  readonly partitions?: number;
  readonly groupMembers?: number;
}

if (process.argv.includes(WORKER_OPTION)) {
  serveSeeds();
  await new Promise(() => undefined);
}

const CLUSTER = 'cluster';
/** Some features never come together, and `--minutes` has no last seed. */
const SEARCHED_MAX = 100_000;
/** Options that apply to every scenario. */
const COMMON = new Set(['scenario', 'seed', 'seeds', 'minutes', 'trace', 'repeatEvery', 'keepGoing']);

const command = new Command('npm run simulate --')
  .description(
    'Runs the deterministic simulation: whole brokers and clients under faults, or a smaller scenario (a single layer, or a scripted story).',
  )
  .addOption(
    new Option('--scenario <NAME>', 'the scenario to run')
      .choices([CLUSTER, ...Object.keys(PLAIN_SCENARIOS)])
      .default(CLUSTER),
  )
  .option('--seed <N>', 'run a single seed', wholeNumber(0))
  .option('--seeds <FIRST..LAST>', 'the range of seeds', seedRange, [1, 100] as const)
  .option('--minutes <M>', 'run for this long, starting at the first of --seeds', positiveNumber)
  .option('--trace', 'print events as they happen', false)
  .option('--repeat-every <K>', 'run every K-th seed twice to check determinism; 0 disables this', wholeNumber(0), 50)
  .option('--keep-going', 'continue after a failed seed', false)
  .option(
    '--jobs <N>',
    'worker processes (this and the options below: cluster only)',
    wholeNumber(1),
    availableParallelism(),
  )
  .option('--totals <FILE>', 'accumulate results in this file, and resume from it')
  .option('--commit <NAME>', 'the commit to record in --totals (default: the checked-out one)')
  .addOption(
    new Option('--require <A,B>', 'skip the seeds that lack one of these features or faults')
      .argParser((text, before: readonly string[] = []) => [...before, ...listOf(text, FEATURE_NAMES)])
      .conflicts('totals'),
  )
  .addOption(
    new Option('--cover', 'run only a few seeds that together have every workload').conflicts(['require', 'minutes']),
  )
  .option('--hashes', 'print the hash of each seed', false)
  .option('--shrink', 'look for a smaller plan under which a failing seed still fails', false)
  .option('--only-faults <A,B|none>', 'limit the plan to these faults', (text) =>
    text === 'none' ? [] : listOf(text, CLUSTER_FAULTS),
  )
  .option('--seconds <S>', 'limit the length of the busy period', positiveNumber)
  .option('--calm-seconds <S>', 'limit the length of the calm period', (text) =>
    text === '0' ? 0 : positiveNumber(text),
  )
  .option('--topics <N>', 'upper limit for the plan', wholeNumber(1))
  .option('--partitions <N>', 'upper limit for the plan', wholeNumber(1))
  .option('--group-members <N>', 'upper limit for the plan', wholeNumber(0))
  .allowExcessArguments(false)
  .parse();
const options = command.opts<Options>();

const { scenario: name, minutes, trace, repeatEvery, keepGoing } = options;
const [first, lastGiven] = options.seed === undefined ? options.seeds : [options.seed, options.seed];
const last = minutes === undefined || options.seed !== undefined ? lastGiven : Number.POSITIVE_INFINITY;
const range = { first, last, minutes, trace, repeatEvery, keepGoing };
const failed = await run();
// Flush stderr, or a pipe may lose the end of a failure report.
await new Promise((resolve) => process.stderr.write('', resolve));
process.exit(failed === 0 ? 0 : 1);

/** Returns the number of failed seeds. */
function run(): Promise<number> {
  const scenario = PLAIN_SCENARIOS[name];
  if (scenario !== undefined) {
    refuseClusterOptions();
    return runPlain({ ...range, scenario, name });
  }
  const covering = options.cover && coveringSeeds(first, last);
  const isWanted = (seed: number): boolean => {
    if (covering) return covering.includes(seed);
    if (options.require === undefined) return true;
    const features = featuresOf(drawPlan(seed));
    return options.require.every((name) => features.has(name));
  };
  for (let seed = first; !isWanted(seed); seed++) {
    if (seed === Math.min(last, first + SEARCHED_MAX))
      command.error(`error: no seed of ${first}..${seed} has ${options.require}`);
  }
  return runCluster({
    ...range,
    isWanted,
    totalsPath: options.totals,
    commit: options.commit,
    jobs: trace ? 1 : Math.min(options.jobs, last - first + 1),
    hashes: options.hashes,
    shrink: options.shrink,
    limits: limitsGiven(),
  });
}

function refuseClusterOptions(): void {
  for (const option of command.options) {
    const key = option.attributeName();
    if (COMMON.has(key) || command.getOptionValueSource(key) !== 'cli') continue;
    command.error(`error: option '${option.long}' is for --scenario ${CLUSTER} only`);
  }
}

function limitsGiven(): PlanLimits {
  const given = <N extends string>(name: N, value: number | undefined, factor = 1): { [name in N]?: number } =>
    value === undefined ? {} : ({ [name]: value * factor } as { [name in N]: number });
  return {
    ...(options.onlyFaults === undefined ? {} : { faults: options.onlyFaults }),
    ...given('chaosMs', options.seconds, 1000),
    ...given('calmMs', options.calmSeconds, 1000),
    ...given('topics', options.topics),
    ...given('partitions', options.partitions),
    ...given('groupMembers', options.groupMembers),
  };
}

function listOf(text: string, known: readonly string[]): readonly string[] {
  for (const name of commaList(text)) {
    if (!known.includes(name)) throw new InvalidArgumentError(`"${name}" is none of ${known.join(', ')}.`);
  }
  return commaList(text);
}
