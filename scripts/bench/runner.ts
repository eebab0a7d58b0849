/**
 * Runs cells on the systems in alternating order (A B, B A, …), with only one system under load at a time.
 *
 * Plain load cells share one warmed-up cluster per system, and each has its own topics. Workloads with `heatAlone` get
 * a new cluster for each round and system. Cells with `ownCluster` start theirs themselves. In both cases no other
 * cluster is running. After a failure or timeout, all clusters are wiped and the next cell runs.
 */
import { mkdirSync, rmSync } from 'node:fs';
import { loadavg } from 'node:os';
import { FlotillaKind } from './flotilla-system.ts';
import { Freezer } from './freezer.ts';
import { takeSnapshot } from './machine.ts';
import { number } from './number-format.ts';
import { type CellResult, describeNoise, isNoisy, type Results, type RunResult } from './results.ts';
import type { Settler } from './settler.ts';
import type { System, SystemKind } from './system.ts';
import { type Cell, Context, type Scale, type Workload } from './workload.ts';
import { runConsume } from './workloads/consume.ts';
import { runProduce } from './workloads/produce.ts';

const NODES_DEFAULT = 3;
const SLOT_SHARED = 0;
const SLOT_OWN = 1;
const CELL_LIMIT_SECONDS = 240;
const HEAT_LIMIT_SECONDS = 1200;
const START_LIMIT_SECONDS = 180;
const WIPE_LIMIT_SECONDS = 60;

export interface RunnerOptions {
  readonly kinds: readonly SystemKind[];
  readonly rounds: number;
  readonly scale: Scale;
  readonly seconds: number;
  readonly warmupSeconds: number;
  /** The length of each warm-up load on a new shared cluster. */
  readonly heatSeconds: number;
  /** The minimum total warm-up. */
  readonly heatSecondsMin: number;
  readonly replicationFactor: number;
  readonly directory: string;
  readonly toolScript: string | undefined;
  /** How many noisy runs may be repeated in total. */
  readonly againMax: number;
  /** No run starts after this time. */
  readonly limitMinutes: number;
  readonly settler: Pick<Settler, 'settle'>;
  /** Called after each run. */
  readonly save: () => void;
}

export class Runner {
  readonly #options: RunnerOptions;
  readonly #shared = new Map<SystemKind, System>();
  /** The cluster of a workload that is alone on the machine. */
  #alone: { readonly kind: SystemKind; readonly workload: Workload; readonly system: System } | undefined;
  /** Everything started and not wiped yet. */
  readonly #live = new Set<System>();
  readonly #freezer = new Freezer();
  #progress = '';
  #againLeft: number;

  constructor(options: RunnerOptions) {
    this.#options = options;
    this.#againLeft = options.againMax;
  }

  /** Adds to `results`. A failed run is recorded and does not stop the others. */
  async run(
    selection: readonly { readonly workload: Workload; readonly cells: readonly Cell[] }[],
    results: Results,
  ): Promise<void> {
    const { kinds, rounds, limitMinutes } = this.#options;
    const limitMs = performance.now() + limitMinutes * 60_000;
    for (const [at, { workload, cells }] of selection.entries()) {
      const cellResults = new Map<Cell, CellResult>();
      for (const cell of cells) {
        const { id, label, x } = cell;
        const result = { workload: workload.name, cell: id, label, runs: [], failures: [] };
        cellResults.set(cell, { ...result, ...(x === undefined ? {} : { x }) });
      }
      results.cells.push(...cellResults.values());
      const warmUpRounds = this.#options.scale === 'full' ? (workload.warmUpRounds ?? 0) : 0;
      for (let round = -warmUpRounds; round < rounds; round++) {
        const order = round % 2 === 0 ? kinds : [...kinds].reverse();
        for (const { cell, kind } of turnsOf(workload, cells, order)) {
          if (round >= (cell.roundsMax ?? rounds)) continue;
          const step = round < 0 ? 'warm-up' : `round ${round + 1}/${rounds}`;
          this.#progress = `${at + 1}/${selection.length} ${cell.id}, ${step}, ${kind.name}`;
          if (performance.now() > limitMs) {
            cellResults.get(cell)!.failures?.push({ system: kind.name, round, error: 'Not run: the time was up' });
            continue;
          }
          await this.#attempt(workload, cell, kind, round, cellResults.get(cell)!);
          this.#options.save();
        }
        if (workload.heatAlone !== undefined) await this.wipe();
      }
    }
    await this.wipe();
  }

  async #attempt(workload: Workload, cell: Cell, kind: SystemKind, round: number, into: CellResult): Promise<void> {
    try {
      const result = await this.#runCell(workload, cell, kind, round);
      this.#report(result);
      if (round < 0) return;
      into.runs.push(result);
      if (!isNoisy(result) || this.#againLeft === 0) return;
      this.#againLeft -= 1;
      this.#say('repeating the run, because the machine was not quiet');
      const again = await this.#runCell(workload, cell, kind, round);
      this.#report(again);
      into.runs.push(again);
    } catch (error) {
      into.failures?.push({ system: kind.name, round, error: (error as Error).message });
      this.#say(`FAILED: ${(error as Error).stack}`);
      // The failed run may have left state that would distort the next one.
      await this.wipe();
    }
  }

  /** Deletes all clusters, by force if necessary. */
  async wipe(): Promise<void> {
    this.#freezer.release();
    for (const system of this.#live) {
      await limited(system.wipe(), WIPE_LIMIT_SECONDS, 'Wiping the cluster').catch((error: Error) => {
        this.#say(`${error.message}; killed`);
        this.#destroy(system);
      });
    }
    this.#live.clear();
    this.#shared.clear();
    this.#alone = undefined;
  }

  /** A synchronous {@link wipe}. */
  wipeNow(): void {
    for (const system of this.#live) this.#destroy(system);
    this.#live.clear();
  }

  #destroy(system: System): void {
    if (!system.managed) return;
    for (const pid of system.pids().values()) {
      try {
        process.kill(pid, 'SIGKILL');
      } catch {
        // It has already exited.
      }
    }
    rmSync(system.dataDirectory!, { recursive: true, force: true });
  }

  async #runCell(workload: Workload, cell: Cell, kind: SystemKind, round: number): Promise<RunResult> {
    const system = await this.#systemFor(workload, cell, kind);
    try {
      await this.#options.settler.settle((text) => this.#say(text));
      const load = loadavg()[0]!;
      const { figures, usage, remark } = await this.#within(
        cell.limitSeconds ?? CELL_LIMIT_SECONDS,
        system,
        this.#options.seconds,
        async (context) => {
          const outcome = await cell.run(context);
          if (cell.ownCluster !== true && cell.machineOnly !== true) await context.deleteTopics();
          return outcome;
        },
      );
      return {
        system: cell.machineOnly === true ? 'machine' : kind.name,
        round,
        figures,
        load,
        ...(usage === undefined
          ? {}
          : { othersShare: usage.othersShare, stealShare: usage.stealShare, restingShare: usage.restingShare }),
        ...(remark === undefined ? {} : { remark }),
      };
    } finally {
      if (cell.ownCluster === true) await this.wipe();
    }
  }

  async #systemFor(workload: Workload, cell: Cell, kind: SystemKind): Promise<System> {
    if (cell.machineOnly === true) {
      if (workload.freezesOthers === true) this.#freezer.freeze(this.#live);
      else await this.wipe();
      return NO_SYSTEM;
    }
    if (cell.ownCluster === true) {
      if (!kind.managed) throw new Error('This needs a cluster that can be started and killed');
      await this.wipe();
      return this.#create(kind, cell.nodes ?? NODES_DEFAULT, SLOT_OWN);
    }
    if (workload.heatAlone !== undefined) return this.#aloneFor(workload, workload.heatAlone, kind);
    if (this.#alone !== undefined) await this.wipe();
    const known = this.#shared.get(kind);
    if (workload.freezesOthers === true) this.#freezer.freeze([...this.#live].filter((other) => other !== known));
    await this.#freezer.thaw(known);
    if (known !== undefined) return known;
    const { heatSeconds, heatSecondsMin } = this.#options;
    const heat = (context: Context) => (workload.heat ?? heatThroughput)(context, heatSecondsMin);
    const system = await this.#startCluster(kind, SLOT_SHARED, heatSeconds, heat);
    this.#shared.set(kind, system);
    return system;
  }

  async #aloneFor(workload: Workload, heat: (context: Context) => Promise<void>, kind: SystemKind): Promise<System> {
    if (this.#alone?.kind === kind && this.#alone.workload === workload) return this.#alone.system;
    await this.wipe();
    const system = await this.#startCluster(kind, SLOT_OWN, this.#options.seconds, heat);
    this.#alone = { kind, workload, system };
    return system;
  }

  async #startCluster(
    kind: SystemKind,
    slot: number,
    heatSeconds: number,
    heat: (context: Context) => Promise<void>,
  ): Promise<System> {
    const system = this.#create(kind, NODES_DEFAULT, slot);
    this.#say('starting the cluster');
    const tookMs = await limited(system.start(), START_LIMIT_SECONDS, 'Starting the cluster');
    this.#say(`started in ${number(tookMs / 1000)} s; warming up`);
    await this.#within(HEAT_LIMIT_SECONDS + this.#options.heatSecondsMin, system, heatSeconds, heat);
    return system;
  }

  #create(kind: SystemKind, nodes: number, slot: number): System {
    const system = kind.create({ nodes, slot });
    this.#live.add(system);
    return system;
  }

  /** On timeout, rejects and aborts `work`. */
  async #within<T>(
    limitSeconds: number,
    system: System,
    seconds: number,
    work: (context: Context) => Promise<T>,
  ): Promise<T> {
    const controller = new AbortController();
    const context = this.#contextOf(system, seconds, controller.signal);
    try {
      return await limited(work(context), limitSeconds, 'The run');
    } catch (error) {
      controller.abort(error);
      throw error;
    }
  }

  #contextOf(system: System, seconds: number, signal: AbortSignal): Context {
    const { scale, replicationFactor, directory, toolScript, warmupSeconds } = this.#options;
    mkdirSync(directory, { recursive: true });
    return new Context({
      system,
      scale,
      seconds,
      warmupSeconds: Math.min(seconds, warmupSeconds),
      replicationFactor,
      directory,
      toolScript,
      signal,
      takeSnapshot: () => {
        const resting = [...this.#live].filter((other) => other !== system);
        return takeSnapshot(
          [...system.pids().values()],
          resting.flatMap((other) => [...other.pids().values()]),
        );
      },
    });
  }

  #report(result: RunResult): void {
    const figures = result.figures.map(({ name, unit, value }) => `${name} ${number(value)} ${unit}`).join(', ');
    const noise = isNoisy(result) ? `; NOT QUIET: ${describeNoise(result)}` : '';
    const remark = result.remark === undefined ? '' : `; ${result.remark}`;
    this.#say(`${figures}${noise}${remark}`);
  }

  #say(text: string): void {
    console.error(`[${this.#progress}] ${text}`);
  }
}

/** Cells in turn on all systems; or, where clusters are alone, all cells on one system before the next. */
function turnsOf(
  workload: Workload,
  cells: readonly Cell[],
  kinds: readonly SystemKind[],
): { readonly cell: Cell; readonly kind: SystemKind }[] {
  if (workload.heatAlone !== undefined) return kinds.flatMap((kind) => cells.map((cell) => ({ cell, kind })));
  return cells.flatMap((cell) => {
    const able = cell.flotillaOnly === true ? kinds.filter((kind) => kind instanceof FlotillaKind) : kinds;
    const used = cell.machineOnly === true ? able.slice(0, 1) : able;
    return used.map((kind) => ({ cell, kind }));
  });
}

/** Warm-up repeats while the cluster keeps getting faster. JIT compilation takes longer on few cores. */
const HEAT_STRETCHES_MAX = 4;
const FASTER = 1.07;

/** Warms up with large batches, small batches and reads. */
async function heatThroughput(context: Context, secondsMin: number): Promise<void> {
  const endMs = performance.now() + secondsMin * 1000;
  const stretches = context.scale === 'short' ? { min: 1, max: 1 } : { min: 2, max: HEAT_STRETCHES_MAX };
  for (const load of [{ batchBytes: 65_536 }, { batchBytes: 4096, partitionsPerRequest: 12 }]) {
    let best = 0;
    for (let stretch = 1; stretch <= stretches.max; stretch++) {
      const { figures } = await runProduce(context, { partitions: 12, recordBytes: 1024, ...load });
      await context.deleteTopics();
      const { value } = figures.find(({ name }) => name === 'throughput')!;
      if (stretch >= stretches.min && value < best * FASTER) break;
      best = Math.max(best, value);
    }
    await runConsume(context, { megabytes: 48, seconds: context.seconds / 4, evict: false });
    await context.deleteTopics();
  }
  while (performance.now() < endMs) {
    await runProduce(context, { partitions: 12, recordBytes: 1024, batchBytes: 65_536 });
    await context.deleteTopics();
  }
}

async function limited<T>(work: Promise<T>, seconds: number, what: string): Promise<T> {
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<never>((_, reject) => {
    timer = setTimeout(() => reject(new Error(`${what} took more than ${seconds} s`)), seconds * 1000);
  });
  // Ignore a failure after the timeout.
  work.catch(() => undefined);
  try {
    return await Promise.race([work, late]);
  } finally {
    clearTimeout(timer);
  }
}

/** Stands for a cluster where none is needed. */
const NO_SYSTEM: System = {
  name: 'machine',
  endpoints: [],
  managed: false,
  dataDirectory: undefined,
  pids: () => new Map(),
  metrics: async () => undefined,
  start: async () => 0,
  revive: async () => {},
  stop: async () => {},
  wipe: async () => {},
};
