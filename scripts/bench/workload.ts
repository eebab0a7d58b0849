/** A workload consists of cells. Each cell runs on every system in turn and yields figures. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { createTopic, deleteTopic, leadersOf, type TopicLeaders } from '../../test/support/clients/raw-client.ts';
import type { CpuSnapshot, CpuUsage } from './machine.ts';
import { PartitionProbe } from './partition-probe.ts';
import type { System } from './system.ts';

/** `short` takes a few minutes. `full` is for published figures. */
export type Scale = 'short' | 'full';

export interface Figure {
  readonly name: string;
  readonly unit: string;
  /** Which way is better; undefined where neither is. */
  readonly better: 'higher' | 'lower' | undefined;
  readonly value: number;
}

export interface Outcome {
  readonly figures: readonly Figure[];
  /** CPU use during the measurement. */
  readonly usage?: CpuUsage | undefined;
  /** A caveat, for example that requests were rejected. */
  readonly remark?: string | undefined;
}

export interface Cell {
  /** The workload's name, a hyphen and the variant. */
  readonly id: string;
  readonly label: string;
  /** Position on the curve of the workload. */
  readonly x?: number;
  /** The cell starts its own cluster, and no other cluster runs meanwhile. */
  readonly ownCluster?: boolean;
  readonly flotillaOnly?: boolean;
  /** Brokers of the cluster; 3 unless given. */
  readonly nodes?: number;
  /** Runs once a round, while no cluster runs. */
  readonly machineOnly?: boolean;
  /** Limits the rounds of slow cells whose results hardly vary. */
  readonly roundsMax?: number;
  /** A run that takes longer fails. */
  readonly limitSeconds?: number;
  run(context: Context): Promise<Outcome>;
}

export interface Workload {
  readonly name: string;
  readonly about: string;
  /** Part of a short run that names no workloads. */
  readonly everyday: boolean;
  cells(scale: Scale): readonly Cell[];
  /**
   * If set, each round gets a new cluster that this function warms up, and no other system runs. It suits workloads
   * that even an idle neighbor would disturb.
   */
  readonly heatAlone?: (context: Context) => Promise<void>;
  /** Replaces the usual warm-up of the shared clusters. It must last for at least `secondsMin`. */
  readonly heat?: (context: Context, secondsMin: number) => Promise<void>;
  /** The shared clusters that a run does not use are frozen, and so keep their warm-up. */
  readonly freezesOthers?: boolean;
  /** Rounds before the first, which do not count. A short run has none. */
  readonly warmUpRounds?: number;
  /** Pictures: one panel for each figure named, over `x`. */
  readonly curve?: { readonly xLabel: string; readonly figures: readonly string[]; readonly title: string };
}

export class Context {
  readonly system: System;
  readonly scale: Scale;
  /** The length of one measurement. */
  readonly seconds: number;
  readonly warmupSeconds: number;
  readonly replicationFactor: number;
  /** Directory for files of the cell, on the disk that the brokers use. */
  readonly directory: string;
  /** The script with another system's tools, if there is one. */
  readonly toolScript: string | undefined;
  /** Aborted when the cell's time is up. */
  readonly signal: AbortSignal;
  readonly #takeSnapshot: () => CpuSnapshot;
  readonly #topics: string[] = [];

  constructor(options: {
    readonly system: System;
    readonly scale: Scale;
    readonly seconds: number;
    readonly warmupSeconds: number;
    readonly replicationFactor: number;
    readonly directory: string;
    readonly toolScript: string | undefined;
    readonly signal: AbortSignal;
    readonly takeSnapshot: () => CpuSnapshot;
  }) {
    this.system = options.system;
    this.scale = options.scale;
    this.seconds = options.seconds;
    this.warmupSeconds = options.warmupSeconds;
    this.replicationFactor = options.replicationFactor;
    this.directory = options.directory;
    this.toolScript = options.toolScript;
    this.signal = options.signal;
    this.#takeSnapshot = options.takeSnapshot;
  }

  get bootstrap(): string {
    return this.system.endpoints.map(({ host, port }) => `${host}:${port}`).join(',');
  }

  get pids(): number[] {
    return [...this.system.pids().values()];
  }

  takeSnapshot(): CpuSnapshot {
    return this.#takeSnapshot();
  }

  /**
   * Creates a topic for the duration of the cell. `serving` waits until every partition has acknowledged a record,
   * `led` until all leaders are known, and `empty` one second longer. Metadata lists leaders before they serve; with
   * 1,000 partitions, Kafka does so many seconds early.
   */
  async createTopic(
    partitions: number,
    {
      ready = 'serving',
      configs = {},
      isKept = false,
      topic = `bench-${process.pid}-${topicsMade++}`,
    }: {
      readonly topic?: string;
      readonly ready?: 'serving' | 'empty' | 'led';
      readonly configs?: Readonly<Record<string, string>>;
      /** The topic outlives the cell. */
      readonly isKept?: boolean;
    } = {},
  ): Promise<TopicLeaders & { readonly topic: string }> {
    const { endpoints } = this.system;
    const [bootstrap] = endpoints;
    if (!isKept) this.#topics.push(topic);
    const { replicationFactor } = this;
    const created = await createTopic(bootstrap!, { name: topic, partitions, replicationFactor, configs });
    if (ready === 'led') return { ...created, topic };
    if (ready === 'serving') {
      // --bootstrap may name only one of the brokers.
      const brokers = new Map(
        [...endpoints, ...created.leaders.values()].map((each) => [`${each.host}:${each.port}`, each]),
      );
      await new PartitionProbe([...brokers.values()], topic, [...created.leaders.keys()]).run();
    }
    await sleep(SERVE_MS);
    return { ...(await leadersOf(bootstrap!, topic)), topic };
  }

  async deleteTopics(): Promise<void> {
    for (const topic of this.#topics.splice(0)) await deleteTopic(this.system.endpoints[0]!, topic);
  }
}

/** Keeps the work of creating a topic out of the measurement. */
const SERVE_MS = 1_000;

let topicsMade = 0;

export const sleep = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

/** Flushes dirty pages, so that the next run does not pay for them. */
export async function syncDisks(): Promise<void> {
  await promisify(execFile)('sync');
}
