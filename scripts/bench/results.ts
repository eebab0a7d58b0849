/** Benchmark results as stored in JSON, and their medians and spreads. */
import type { Environment } from './machine.ts';
import type { Figure } from './workload.ts';

/** One run of one cell on one system. */
export interface RunResult {
  readonly system: string;
  readonly round: number;
  /** The index of the result file. */
  readonly session?: number;
  readonly figures: readonly Figure[];
  /** The fraction of the CPU that other processes used, if the cell measures it. */
  readonly othersShare?: number;
  readonly stealShare?: number;
  /** The fraction that the idle systems' brokers used. */
  readonly restingShare?: number;
  readonly load: number;
  readonly remark?: string;
}

export interface CellResult {
  readonly workload: string;
  readonly cell: string;
  readonly label: string;
  readonly x?: number;
  readonly runs: RunResult[];
  /** Runs that ended with an error. */
  readonly failures?: Failure[];
}

export interface Failure {
  readonly system: string;
  readonly round: number;
  readonly error: string;
}

export interface Results {
  readonly environment: Environment;
  readonly command: string;
  readonly systems: readonly string[];
  readonly cells: CellResult[];
}

/** Above these shares a run counts as noisy. */
const OTHERS_SHARE_MAX = 0.05;
const STEAL_SHARE_MAX = 0.02;
const RESTING_SHARE_MAX = 0.05;

export function isNoisy(run: RunResult): boolean {
  return describeNoise(run) !== undefined;
}

/** Undefined for a quiet run. */
export function describeNoise(run: RunResult): string | undefined {
  const parts = [
    { share: run.othersShare ?? 0, max: OTHERS_SHARE_MAX, text: 'others' },
    { share: run.stealShare ?? 0, max: STEAL_SHARE_MAX, text: 'stolen by the hypervisor' },
    { share: run.restingShare ?? 0, max: RESTING_SHARE_MAX, text: 'idle systems beside it' },
  ].filter(({ share, max }) => share > max);
  if (parts.length === 0) return undefined;
  return parts.map(({ share, text }) => `${(share * 100).toFixed(0)} % ${text}`).join(', ');
}

/** The quiet runs, or all runs if most were noisy: a few lucky runs would give a misleading median. */
export function countedRuns(cell: CellResult, system: string): RunResult[] {
  const runs = cell.runs.filter((run) => run.system === system);
  const quiet = runs.filter((run) => !isNoisy(run));
  return quiet.length * 2 < runs.length ? runs : quiet;
}

export interface Spread {
  readonly median: number;
  readonly min: number;
  readonly max: number;
  readonly runs: number;
}

export interface Summary extends Spread {
  readonly figure: Omit<Figure, 'value'>;
}

export function summarize(cell: CellResult, system: string, name: string): Summary | undefined {
  const figures = countedRuns(cell, system).flatMap((run) => run.figures.filter((figure) => figure.name === name));
  const [first] = figures;
  const spread = spreadOf(figures.map(({ value }) => value));
  if (first === undefined || spread === undefined) return undefined;
  return { figure: { name: first.name, unit: first.unit, better: first.better }, ...spread };
}

/**
 * The median and spread of the per-round ratios. If the systems share no round, it is the ratio of their medians.
 * Undefined if a value is missing or the divisor is 0.
 */
export function ratioOf(cell: CellResult, ours: string, theirs: string, name: string): Spread | undefined {
  const byRound = (system: string): Map<string, number> => {
    const values = new Map<string, number[]>();
    for (const { session, round, figures } of countedRuns(cell, system)) {
      const key = `${session ?? ''} ${round}`;
      const found = figures.filter((figure) => figure.name === name).map(({ value }) => value);
      values.set(key, [...(values.get(key) ?? []), ...found]);
    }
    return new Map(
      [...values].flatMap(([round, all]) => {
        const spread = spreadOf(all);
        return spread === undefined ? [] : [[round, spread.median] as const];
      }),
    );
  };
  const theirRounds = byRound(theirs);
  const ratios = [...byRound(ours)].flatMap(([round, value]) => {
    const other = theirRounds.get(round);
    return other === undefined ? [] : [value / other];
  });
  if (ratios.length > 0) return spreadOf(ratios);
  const [one, other] = [summarize(cell, ours, name), summarize(cell, theirs, name)];
  return one === undefined || other === undefined ? undefined : spreadOf([one.median / other.median]);
}

/** Ignores values that are not finite. Undefined if none remain. */
export function spreadOf(values: readonly number[]): Spread | undefined {
  const sorted = values.filter(Number.isFinite).sort((a, b) => a - b);
  if (sorted.length === 0) return undefined;
  return { median: medianOf(sorted), min: sorted[0]!, max: sorted.at(-1)!, runs: sorted.length };
}

/** `values` must be sorted. */
function medianOf(values: readonly number[]): number {
  const middle = Math.floor(values.length / 2);
  return values.length % 2 === 1 ? values[middle]! : (values[middle - 1]! + values[middle]!) / 2;
}

/** Cells of several files; runs of the same cell are put together. */
export function mergeCells(all: readonly Results[]): CellResult[] {
  const merged = new Map<string, CellResult>();
  for (const [session, { cells }] of all.entries()) {
    for (const cell of cells) {
      // Rounds of different files are different rounds.
      const runs = cell.runs.map((run) => ({ ...run, session }));
      const failures = [...(cell.failures ?? [])];
      const known = merged.get(cell.cell);
      if (known === undefined) merged.set(cell.cell, { ...cell, runs, failures });
      else {
        known.runs.push(...runs);
        known.failures!.push(...failures);
      }
    }
  }
  return [...merged.values()];
}
