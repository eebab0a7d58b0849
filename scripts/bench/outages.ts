/**
 * `npx tsx scripts/bench/outages.ts --kafka`: how long each fault pauses applications with default settings.
 * It needs root on Linux, `ip`, a C compiler and Python.
 */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Argument, Command } from 'commander';
import { wholeNumber } from '../../src/cli/option-values.ts';
import { build } from '../../test/support/build.ts';
import { markdownTable } from './markdown-table.ts';
import { FAULTS } from './outages/faults.ts';
import { installLibrdkafka } from './outages/librdkafka-clients.ts';
import { type Pauses, renderPauses } from './outages/pauses.ts';
import type { Trial } from './outages/trial.ts';
import { KAFKA_SCRIPT, runPeerTool } from './peer-system.ts';
import { HOSTS, runInPrivateNetwork } from './private-network.ts';

const program = new Command('outages')
  .addArgument(new Argument('[faults...]', 'the default is all of them').choices(Object.keys(FAULTS)))
  .option('--kafka', 'measure Apache Kafka too; needs Java and Maven', false)
  .option('--rounds <N>', 'each round has new clusters and another victim', wholeNumber(1), 3)
  .option('--seconds <N>', 'duration of a fault', wholeNumber(10), 40)
  .parse();
const { kafka, rounds, seconds } = program.opts<{ kafka: boolean; rounds: number; seconds: number }>();
const systems: Trial['system'][] = kafka ? ['Flotilla', 'Kafka'] : ['Flotilla'];

build();
installLibrdkafka();
if (kafka) await runPeerTool(KAFKA_SCRIPT, ['install']);

const rows: { labels: string[]; runs: Pauses[] }[] = [];
for (const fault of program.args.length > 0 ? program.args : Object.keys(FAULTS)) {
  const sides = systems.map((system) => ({ system, runs: [] as Pauses[] }));
  for (let round = 0; round < rounds; round++) {
    for (const { system, runs } of round % 2 === 0 ? sides : sides.toReversed()) {
      runs.push(measure({ system, fault, victim: HOSTS[round % HOSTS.length]!, seconds }));
      console.error(`[${fault}, round ${round + 1}/${rounds}, ${system}] ${JSON.stringify(runs.at(-1))}`);
    }
  }
  rows.push(...sides.map(({ system, runs }, at) => ({ labels: [at === 0 ? FAULTS[fault]!.label : '', system], runs })));
}
for (const kind of ['send', 'delivery'] as const) console.log(`\nThe slowest ${kind}, in seconds:\n\n${table(kind)}`);

function measure(trial: Trial): Pauses {
  const folder = mkdtempSync(join(tmpdir(), 'flotilla-outages-'));
  const file = join(folder, 'pauses.json');
  try {
    if (!runInPrivateNetwork([join(import.meta.dirname, 'outages/trial.ts'), JSON.stringify(trial), file]))
      throw new Error(`The trial of ${trial.fault} on ${trial.system} failed`);
    return JSON.parse(readFileSync(file, 'utf8'));
  } finally {
    rmSync(folder, { recursive: true });
  }
}

function table(kind: keyof Pauses): string {
  const clients = Object.keys(rows[0]!.runs[0]![kind]);
  const header = ['Fault', 'System', ...clients];
  const lines = rows.map(({ labels, runs }) => [
    ...labels,
    ...clients.map((client) => renderPauses(runs.map((pauses) => pauses[kind][client]!))),
  ]);
  return markdownTable(header, lines);
}
