/**
 * `npm run bench`: runs named workloads against Flotilla, alone or in turns with another system, on temporary clusters.
 * docs/internals/benchmarking.md explains the method and the output.
 */

import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { loadavg, tmpdir } from 'node:os';
import { basename, dirname, join, relative, resolve } from 'node:path';
import { Command, Option } from 'commander';
import { positiveNumber, wholeNumber } from '../../src/cli/option-values.ts';
import { build } from '../../test/support/build.ts';
import { speakTls } from '../../test/support/clients/raw-client.ts';
import { comparison } from './comparison/comparison.ts';
import { flotillaWithTls } from './comparison/flotilla-with-tls.ts';
import { comparedRows, drawComparison, renderComparison } from './comparison/report.ts';
import { writeKeystore } from './comparison/tls.ts';
import { CpuGroup } from './cpu-group.ts';
import { FlotillaKind, type FlotillaOptions } from './flotilla-system.ts';
import { GivenKind } from './given-system.ts';
import { describeEnvironment, takeSnapshot, usageBetween } from './machine.ts';
import { describeNativeRates } from './native-rates.ts';
import { KAFKA_SCRIPT, PeerKind, peerHome, runPeerTool } from './peer-system.ts';
import { drawPictures } from './pictures.ts';
import { mergeCells, type Results } from './results.ts';
import { Runner } from './runner.ts';
import { Settler } from './settler.ts';
import type { SystemKind } from './system.ts';
import { renderReport, renderSummary, warningsOf } from './tables.ts';
import { type Cell, type Scale, sleep, type Workload } from './workload.ts';
import { WORKLOADS } from './workloads/index.ts';

const FSYNC_PORT_OFFSET = 200;
/** Not 50, which is the distance from a broker's HTTP port to its schema registry. */
const EARLIER_PORT_OFFSET = 20;
/** The length of each warm-up run on a new cluster. */
const HEAT_SECONDS = 5;
/** Waiting for more members would only lengthen the runs. */
const PROMPT_GROUPS = 'group.initial.rebalance.delay.ms=0';
/** Otherwise a thawed Kafka fences its brokers, and its leaders end up on one of them. */
const SURVIVES_FREEZE = [
  'broker.session.timeout.ms',
  'controller.quorum.fetch.timeout.ms',
  'replica.lag.time.max.ms',
].map((name) => `${name}=3600000`);
const DEFAULTS = {
  short: { rounds: 1, seconds: 4, warmupSeconds: 1, again: 0 },
  full: { rounds: 3, seconds: 8, warmupSeconds: 2, again: 10 },
  comparison: { rounds: 5, seconds: 8, warmupSeconds: 2, again: 0 },
};
const MARK_BEGIN = '<!-- bench: begin -->';
const MARK_END = '<!-- bench: end -->';

interface Options {
  readonly list?: true;
  readonly workload?: string[];
  readonly short?: true;
  readonly rounds?: number;
  readonly seconds?: number;
  readonly warmupSeconds?: number;
  readonly heatSeconds?: number;
  readonly again?: number;
  readonly minutes?: number;
  readonly earlier?: string;
  readonly kafka?: true;
  readonly peerScript?: string;
  readonly peer?: 'default' | 'fsync' | 'both' | 'none';
  readonly fsyncProperty: string;
  readonly property: string[];
  readonly bootstrap?: string[];
  readonly pids?: string[];
  readonly ca?: string;
  readonly replicationFactor: number;
  readonly directory?: string;
  readonly port: number;
  readonly peerPort: number;
  readonly json?: string;
  readonly markdown?: string;
  readonly tables?: string;
  readonly pictures?: string;
  readonly render?: string[];
}

const words = (text: string, before: string[] = []): string[] => [
  ...before,
  ...text.split(',').filter((word) => word !== ''),
];
const options = new Command()
  .name('npm run bench --')
  .description('Measures Flotilla, alone or in turns with another system.')
  .option('--list', 'show the workloads and their cells')
  .option(
    '--workload <NAMES...>',
    'workloads or single cells (default: the everyday ones with --short, else all)',
    words,
  )
  .option('--short', 'fewer cells, shorter runs: below 3 minutes without --workload')
  .option('--rounds <N>', 'rounds; medians are printed (default: 3, for compare 5, with --short 1)', wholeNumber(1))
  .option('--seconds <N>', 'duration of each measurement (default: 8, with --short 4)', positiveNumber)
  .option('--warmup-seconds <N>', 'warm-up before each measurement (default: 2, with --short 1)', positiveNumber)
  .option('--heat-seconds <N>', 'minimum warm-up of each new cluster', positiveNumber)
  .option('--again <N>', 'how many noisy runs to repeat (default: 10, for compare or with --short 0)', wholeNumber(0))
  .option('--minutes <N>', 'start no run after this time; the remaining runs count as failed', positiveNumber)
  .option('--earlier <DIRECTORY>', 'work tree of an earlier version of Flotilla to compare with')
  .addOption(
    new Option('--kafka', 'download and start Apache Kafka, and compare everyday work; needs Java and Maven').conflicts(
      ['peerScript', 'bootstrap'],
    ),
  )
  .option('--peer-script <PATH>', 'script of another system to compare with')
  .addOption(
    new Option(
      '--peer <VARIANT>',
      'default settings, an fsync before each acknowledgement, both, or only its tools (default: default, for compare both)',
    ).choices(['default', 'fsync', 'both', 'none']),
  )
  .option('--fsync-property <KEY=VALUE>', 'the property that makes the peer fsync', 'log.flush.interval.messages=1')
  .option('--property <KEY=VALUE>', 'property of the Flotilla brokers, for experiments; repeatable', words, [])
  .option('--bootstrap <TARGET...>', 'measure running clusters, each given as [NAME=]HOST:PORT[,…]')
  .option('--pids <LIST...>', 'PID,… of the brokers of each cluster of --bootstrap: adds their CPU time')
  .option('--ca <FILE>', 'connect to --bootstrap over TLS, trusting this CA (PEM)')
  .option('--replication-factor <N>', 'replicas of the topics', wholeNumber(1), 3)
  .option('--directory <PATH>', 'data directory of the clusters (default: a temporary directory)')
  .option('--port <N>', 'Flotilla uses ports from here to 300 above', wholeNumber(1024, 65_235), 25_000)
  .option('--peer-port <N>', 'the peer uses ports from here to 400 above', wholeNumber(1024, 65_135), 25_500)
  .option('--json <FILE>', 'write all figures of all runs, after each run')
  .option('--markdown <FILE>', 'write tables and charts; if the file has markers, only between them')
  .option('--tables <FILE>', 'write a table of each workload')
  .option('--pictures <DIRECTORY>', 'write curves as SVG')
  .option('--render <FILES...>', 'render tables and charts from these JSON files, without measuring')
  .parse()
  .opts<Options>();

const scale: Scale = options.short === true ? 'short' : 'full';
if (options.list === true) listWorkloads();
else if (options.render !== undefined) {
  publish(options.render.map((file) => JSON.parse(readFileSync(file, 'utf8')) as Results));
} else await measure();

function listWorkloads(): void {
  for (const { name, about, everyday, cells } of [comparison, ...WORKLOADS]) {
    console.log(`${name}${everyday ? ' (everyday)' : ''}: ${about}`);
    console.log(
      `    ${cells(scale)
        .map(({ id }) => id)
        .join(' ')}`,
    );
  }
}

async function measure(): Promise<void> {
  const selection = select();
  const isComparison = selection.some(({ workload }) => workload === comparison);
  if (isComparison && (options.kafka !== true || selection.length > 1))
    throw new Error('The workload compare needs --kafka, and runs without other workloads');
  if (options.ca !== undefined) speakTls(readFileSync(options.ca, 'utf8'));
  const group = CpuGroup.enter();
  const directory =
    options.directory === undefined ? mkdtempSync(join(tmpdir(), 'flotilla-bench-')) : resolve(options.directory);
  const peerScript = options.kafka ? KAFKA_SCRIPT : options.peerScript && resolve(options.peerScript);
  const kinds = await kindsOf(directory, peerScript, isComparison);
  const results: Results = {
    environment: { ...describeEnvironment(group.description), libraries: describeNativeRates() },
    command: `npm run bench -- ${process.argv.slice(2).join(' ')}`,
    systems: kinds.map(({ name }) => name),
    cells: [],
  };
  const save = (): void => {
    results.environment.loadAtEnd = loadavg()[0]!;
    if (options.json !== undefined) writeFileSync(options.json, `${JSON.stringify(results, null, 1)}\n`);
  };
  const defaults = DEFAULTS[isComparison && scale === 'full' ? 'comparison' : scale];
  const { rounds, seconds, warmupSeconds, again } = { ...defaults, ...options };
  const runner = new Runner({
    kinds,
    scale,
    seconds,
    rounds,
    warmupSeconds,
    heatSeconds: scale === 'short' ? seconds : HEAT_SECONDS,
    heatSecondsMin: options.heatSeconds ?? 0,
    againMax: again,
    limitMinutes: options.minutes ?? Number.POSITIVE_INFINITY,
    replicationFactor: options.replicationFactor,
    directory: join(directory, 'files'),
    toolScript: peerScript,
    settler: new Settler(),
    save,
  });
  const cleanUp = (): void => {
    if (options.directory === undefined) rmSync(directory, { recursive: true, force: true });
    group.leave();
  };
  for (const signal of ['SIGINT', 'SIGTERM'] as const) {
    process.on(signal, () => {
      // Clean up synchronously, because the sender of the signal may not wait.
      runner.wipeNow();
      cleanUp();
      console.error(`${signal}: the clusters are wiped`);
      process.exit(130);
    });
  }
  const quiet = takeSnapshot([], []);
  await sleep(1_000);
  const { othersShare } = usageBetween(quiet, takeSnapshot([], []));
  console.error(`Other processes use ${(othersShare * 100).toFixed(0)} % of the CPU before the benchmark starts`);
  const startedMs = performance.now();
  try {
    await runner.run(selection, results);
  } finally {
    await runner.wipe();
    cleanUp();
  }
  console.error(`Took ${((performance.now() - startedMs) / 1000).toFixed(0)} s`);
  publish([results]);
  process.exit(results.cells.some(({ failures }) => (failures ?? []).length > 0) ? 1 : 0);
}

function publish(all: readonly Results[]): void {
  const cells = mergeCells(all).filter(({ runs, failures }) => runs.length + failures!.length > 0);
  const environments = all.map(({ environment }) => environment);
  const warnings = warningsOf(cells).map((warning) => `> ${warning}\n`);
  const withWarnings = (report: string): string => [...warnings, report].join('\n');
  const tables = withWarnings(renderReport(cells, environments));
  console.log(tables);
  if (options.tables !== undefined) writeFileSync(options.tables, tables);
  const pictures = options.pictures === undefined ? [] : drawPictures(cells, options.pictures);
  const compared = comparedRows(cells.filter(({ workload }) => workload === comparison.name));
  const table = compared.length === 0 ? undefined : renderComparison(compared);
  if (table !== undefined) console.log(table);
  if (table !== undefined && options.pictures !== undefined) {
    pictures.push(join(options.pictures, 'comparison.svg'));
    writeFileSync(pictures.at(-1)!, drawComparison(compared));
  }
  for (const file of pictures) console.error(`Wrote ${file}`);
  if (options.markdown === undefined) return;
  const summary = withWarnings(renderSummary(cells, environments, table));
  writeMarkdown(options.markdown, `${summary}${linksTo(pictures, options.markdown)}`);
}

/** The pictures as a section of the page at `page`; nothing if there are none. */
function linksTo(pictures: readonly string[], page: string): string {
  if (pictures.length === 0) return '';
  const links = pictures.map((file) => `![${basename(file, '.svg')}](${relative(dirname(page), file)})`);
  return `\n${links.join('\n\n')}`;
}

/** If the page has the two markers, only the text between them is replaced. */
function writeMarkdown(file: string, text: string): void {
  const page = existsSync(file) ? readFileSync(file, 'utf8') : '';
  const begin = page.indexOf(MARK_BEGIN);
  const end = page.indexOf(MARK_END);
  if (begin < 0 || end < begin) return writeFileSync(file, text);
  writeFileSync(file, `${page.slice(0, begin)}${MARK_BEGIN}\n\n${text.trim()}\n\n${page.slice(end)}`);
}

function select(): { workload: Workload; cells: readonly Cell[] }[] {
  const wanted = options.workload ?? (options.kafka && [comparison.name]);
  if (wanted === undefined) {
    return WORKLOADS.filter(({ everyday }) => scale === 'full' || everyday).map((workload) => ({
      workload,
      cells: workload.cells(scale),
    }));
  }
  const selection: { workload: Workload; cells: Cell[] }[] = [];
  for (const name of wanted) {
    const { workload, cells } = find(name);
    const last = selection.at(-1);
    // Cells of a workload stay together: they may share a cluster.
    if (last?.workload === workload) last.cells.push(...cells);
    else selection.push({ workload, cells: [...cells] });
  }
  return selection;
}

function find(name: string): { workload: Workload; cells: readonly Cell[] } {
  for (const workload of [comparison, ...WORKLOADS]) {
    if (workload.name === name) return { workload, cells: workload.cells(scale) };
    // A single cell may be one that only the full variant has.
    const cell = [...workload.cells(scale), ...workload.cells('full')].find(({ id }) => id === name);
    if (cell !== undefined) return { workload, cells: [cell] };
  }
  throw new Error(`There is no workload or cell "${name}"; --list shows them`);
}

async function kindsOf(
  directory: string,
  peerScript: string | undefined,
  isComparison: boolean,
): Promise<SystemKind[]> {
  if (options.bootstrap !== undefined) {
    return options.bootstrap.map((text, i) => {
      const pids = (options.pids?.[i] ?? '').split(',').filter((pid) => pid !== '');
      return new GivenKind(text, pids.map(Number), i);
    });
  }
  console.error('Building');
  build();
  const common = isComparison ? [...(await writeKeystore(directory)), PROMPT_GROUPS] : [];
  const flotilla = (own: Pick<FlotillaOptions, 'name' | 'port' | 'repository'>): SystemKind => {
    const all = { ...own, directory, properties: [...common, ...options.property] };
    return isComparison ? flotillaWithTls(all) : new FlotillaKind(all);
  };
  const kinds = [flotilla({ name: 'Flotilla', port: options.port })];
  if (options.earlier !== undefined) {
    const repository = resolve(options.earlier);
    build(repository);
    const port = options.port + EARLIER_PORT_OFFSET;
    kinds.push(flotilla({ name: 'Earlier', port, repository }));
  }
  if (peerScript === undefined) return kinds;
  console.error(`Installing the peer into ${peerHome()}`);
  await runPeerTool(peerScript, ['install']);
  const peer = { script: peerScript, directory };
  const properties = isComparison ? [...common, ...SURVIVES_FREEZE] : common;
  const variant = options.peer ?? (isComparison ? 'both' : 'default');
  if (variant === 'default' || variant === 'both') {
    kinds.push(new PeerKind({ ...peer, name: 'Kafka', port: options.peerPort, properties }));
  }
  if (variant === 'fsync' || variant === 'both') {
    const port = options.peerPort + FSYNC_PORT_OFFSET;
    kinds.push(
      new PeerKind({ ...peer, name: 'Kafka-fsync', port, properties: [...properties, options.fsyncProperty] }),
    );
  }
  return kinds;
}
