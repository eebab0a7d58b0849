/** The project's performance goals. Each compares a figure with a limit, another system or another cell. */

import { number, renderRatio, renderSpread } from './number-format.ts';
import { type CellResult, ratioOf, type Spread, type Summary, spreadOf, summarize } from './results.ts';

interface Goal {
  readonly text: string;
  readonly cell: string;
  readonly figure: string;
  readonly ratio?: { readonly atLeast: number } | { readonly atMost: number };
  readonly atMost?: number;
  /** The system to compare with. The default is the first other one. */
  readonly to?: string;
  /** Compare with this cell of Flotilla instead. */
  readonly toCell?: string;
}

const OURS = 'Flotilla';
const DEFAULT_PEER = 'Kafka';
const FSYNC_PEER = 'Kafka-fsync';
const EARLIER = 'Earlier';
const CPU = 'CPU of all brokers';
/** Differences below 5% are noise on a shared host. */
const NO_LOWER = { atLeast: 0.95 };
const NO_HIGHER = { atMost: 1.05 };

const ratioGoals = (
  cells: readonly string[],
  text: string,
  figure: string,
  ratio: NonNullable<Goal['ratio']>,
  to: string,
): Goal[] => cells.map((cell) => ({ text: `${text}, ${cell}`, cell, figure, ratio, to }));

const LARGE = '64 KB batches, records/s';
const GOALS: readonly Goal[] = [
  ...ratioGoals(['java-producer-12', 'produce-12'], LARGE, 'throughput', { atLeast: 1.2 }, DEFAULT_PEER),
  ...ratioGoals(['java-producer-100', 'produce-100'], LARGE, 'throughput', { atLeast: 1 }, DEFAULT_PEER),
  ...ratioGoals(
    ['java-producer-12', 'java-producer-100', 'produce-12', 'produce-100'],
    LARGE,
    'throughput',
    { atLeast: 4 },
    FSYNC_PEER,
  ),
  { text: '64 KB batches, CPU s/GB, produce-12', cell: 'produce-12', figure: CPU, atMost: 9.5 },
  { text: '64 KB batches, CPU s/GB, produce-100', cell: 'produce-100', figure: CPU, atMost: 13 },
  ...ratioGoals(['keys-12', 'keys-100'], 'random keys, CPU s/GB', CPU, { atMost: 0.65 }, EARLIER),
  ...ratioGoals(['produce-1', 'produce-1000'], LARGE, 'throughput', NO_LOWER, EARLIER),
  ...ratioGoals(['consume-hot', 'consume-cached', 'consume-cold'], 'consume, MB/s', 'throughput', NO_LOWER, EARLIER),
  ...ratioGoals(['trickle-1', 'trickle-3'], '1,000 partitions, CPU', 'CPU for the consumer', { atMost: 0.2 }, EARLIER),
  ...ratioGoals(['latency-200', 'latency-2000'], 'acknowledged p50, ms', 'acknowledged p50', NO_HIGHER, EARLIER),
  ...ratioGoals(['latency-200', 'latency-2000'], 'acknowledged p99, ms', 'acknowledged p99', NO_HIGHER, EARLIER),
  {
    text: 'acknowledged p99 at half of the own maximum, ms',
    cell: 'latency-half',
    figure: 'acknowledged p99',
    atMost: 15,
  },
  {
    text: 'leader killed, longest pause, ms',
    cell: 'failover-kill',
    figure: 'pause, worst',
    atMost: 300,
  },
  {
    text: 'leader frozen, longest pause, ms',
    cell: 'failover-pause-impatient',
    figure: 'pause, worst',
    atMost: 3000,
  },
  {
    text: 'leader frozen, with sockets that give up, longest pause, ms',
    cell: 'failover-pause-sockets',
    figure: 'pause, worst',
    atMost: 3000,
  },
  {
    text: 'all killed, 1.7 GB in 1,100 partitions: first acknowledged record, s',
    cell: 'restart-1100-1700',
    figure: 'first acknowledged record',
    atMost: 2,
  },
  { text: 'the same: all partitions led, s', cell: 'restart-1100-1700', figure: 'all partitions led', atMost: 4 },
  {
    text: 'start of an empty cluster: first acknowledged record, s',
    cell: 'start-empty',
    figure: 'first acknowledged record',
    atMost: 1.5,
  },
  { text: 'RSS of a broker, idle, MB', cell: 'start-empty', figure: 'RSS of the largest broker, idle', atMost: 120 },
  {
    text: 'RSS of a broker after throughput, MB',
    cell: 'produce-12',
    figure: 'RSS of the largest broker',
    atMost: 350,
  },
  { text: '1,000 partitions created, s', cell: 'many-1000', figure: 'created and led', atMost: 3 },
  { text: 'idle CPU with 4,000 partitions, % of a core', cell: 'many-4000', figure: 'idle CPU of a broker', atMost: 3 },
  {
    text: 'failover of all leaders of a broker, 4,000 partitions, s',
    cell: 'many-4000',
    figure: 'all leaders of a killed broker replaced',
    atMost: 1,
  },
  { text: 'RSS with 4,000 partitions, MB', cell: 'many-4000', figure: 'RSS of the largest broker', atMost: 500 },
  {
    text: 'throughput beside 1,000 idle connections',
    cell: 'connections-1000',
    figure: 'throughput',
    ratio: { atLeast: 0.9 },
    toCell: 'connections-0',
  },
  {
    text: 'throughput with 200 producers and 200 consumers instead of 3 and 3',
    cell: 'clients-200',
    figure: 'throughput',
    ratio: { atLeast: 0.9 },
    toCell: 'clients-3',
  },
];

/** Undefined if the results cover no goal. */
export function renderGoals(cells: readonly CellResult[]): string | undefined {
  const rows = GOALS.flatMap((goal) => {
    const row = rowOf(goal, cells);
    return row === undefined ? [] : [`| ${row.join(' | ')} |`];
  });
  if (rows.length === 0) return undefined;
  return ['| | Flotilla | compared with | ratio | goal | met |', '|---|---|---|---|---|---|', ...rows].join('\n');
}

function rowOf(goal: Goal, cells: readonly CellResult[]): string[] | undefined {
  const cell = cells.find((candidate) => candidate.cell === goal.cell);
  const ours = cell === undefined ? undefined : summarize(cell, OURS, goal.figure);
  if (cell === undefined || ours === undefined) return undefined;
  if (goal.ratio === undefined) {
    // Pauses are judged by the worst round, and everything else by the median.
    const value = goal.figure.includes('worst') ? ours.max : ours.median;
    return [goal.text, renderSpread(ours), '', '', `≤ ${goal.atMost}`, value <= goal.atMost! ? 'yes' : '**no**'];
  }
  const aim = 'atLeast' in goal.ratio ? `≥ ${goal.ratio.atLeast}x` : `≤ ${goal.ratio.atMost}x`;
  const compared = goal.toCell === undefined ? withSystem(goal, cell) : withCell(goal, ours, goal.toCell, cells);
  if (compared === undefined) {
    return goal.toCell === undefined ? [goal.text, renderSpread(ours), '–', '–', aim, '–'] : undefined;
  }
  const { median } = compared.ratio;
  const met = 'atLeast' in goal.ratio ? median >= goal.ratio.atLeast : median <= goal.ratio.atMost;
  return [goal.text, renderSpread(ours), compared.with, renderRatio(compared.ratio), aim, met ? 'yes' : '**no**'];
}

interface Comparison {
  readonly with: string;
  readonly ratio: Spread;
}

function withSystem(goal: Goal, cell: CellResult): Comparison | undefined {
  const other = summarize(cell, goal.to!, goal.figure);
  const ratio = ratioOf(cell, OURS, goal.to!, goal.figure);
  return other === undefined || ratio === undefined ? undefined : { with: `${goal.to} ${number(other.median)}`, ratio };
}

function withCell(goal: Goal, ours: Summary, name: string, cells: readonly CellResult[]): Comparison | undefined {
  const cell = cells.find((candidate) => candidate.cell === name);
  const other = cell === undefined ? undefined : summarize(cell, OURS, goal.figure);
  const ratio = other === undefined ? undefined : spreadOf([ours.median / other.median]);
  return other === undefined || ratio === undefined ? undefined : { with: `${name} ${number(other.median)}`, ratio };
}
