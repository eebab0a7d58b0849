/** Runs a program plain and repaired, step by step on one cluster, so that both meet the same faults. */
import type { Admin } from 'kafkajs';
import type { Cluster } from '../../src/testing/testing.d.cts';
import { kafkaOf, startCluster } from '../support/testing-package.ts';
import { until } from '../support/until.ts';
import { Application, MESSAGE_BYTES_MAX, type Mode, type StepResult } from './application.ts';
import { BROKERS, type Fault, type Program, type Sends, TOPIC_COUNT, type TransactionStep } from './programs.ts';

const MODES: readonly Mode[] = ['plain', 'repaired'];

export interface Stored {
  readonly label: string;
  readonly topic: number;
  readonly partition: number;
}

export interface Observation extends StepResult {
  /** What has become visible during the step, in the order of each partition. */
  readonly stored: readonly Stored[];
}

export interface Comparison extends Record<Mode, Observation> {
  readonly at: number;
  readonly step: Sends | TransactionStep;
  /** For each topic, the partition counts that it has had. The last is the present one. */
  readonly counts: readonly (readonly number[])[];
  /** Whether the producers have connected since the last change of a topic. */
  readonly hasReconnected: boolean;
  /** No fault has ended just before the step, or lasts during it, and no call is too large for the link's timeout. */
  readonly isCalm: boolean;
}

export async function runProgram(program: Program): Promise<Comparison[]> {
  const cluster = await startCluster({ productionRouting: true });
  const run = new Run(cluster, program);
  try {
    return await run.all();
  } finally {
    await run.disconnect();
    await cluster.stop();
  }
}

class Run {
  readonly #cluster: Cluster;
  readonly #program: Program;
  readonly #applications: readonly Application[];
  readonly #counts: number[][];
  #hasReconnected = true;
  /** Ends the faults that last until the next calls are over. */
  #repairs: (() => Promise<void>)[] = [];

  constructor(cluster: Cluster, program: Program) {
    this.#cluster = cluster;
    this.#program = program;
    this.#applications = MODES.map((mode) => new Application(mode, cluster.brokers, program));
    this.#counts = Array.from({ length: TOPIC_COUNT }, () => []);
  }

  async all(): Promise<Comparison[]> {
    for (const topic of this.#counts.keys()) await this.#create(topic, this.#program.partitions);
    await this.#both((application) => application.connect());
    await this.#warmUp(false);
    const comparisons: Comparison[] = [];
    for (const [at, step] of this.#program.steps.entries()) {
      if (step.kind === 'reconnect') await this.#reconnect();
      else if (step.kind === 'grow') await this.#grow(step.topic, step.by, step.without);
      else if (step.kind === 'recreate') await this.#recreate(step.topic, step.partitions);
      else comparisons.push(await this.#work(step, at));
    }
    return comparisons;
  }

  async disconnect(): Promise<void> {
    await this.#both((application) => application.disconnect());
  }

  get #presentCounts(): number[] {
    return this.#counts.map((each) => each.at(-1)!);
  }

  #both<T>(work: (application: Application) => Promise<T>): Promise<T[]> {
    return Promise.all(this.#applications.map(work));
  }

  async #reconnect(): Promise<void> {
    await this.disconnect();
    await this.#both((application) => application.connect());
    this.#hasReconnected = true;
  }

  async #create(topic: number, partitions: number): Promise<void> {
    const configs = { 'max.message.bytes': MESSAGE_BYTES_MAX };
    await this.#both((application) => this.#cluster.createTopic(application.topic(topic), { partitions, configs }));
    this.#counts[topic]!.push(partitions);
  }

  /** A broker that is cut off before the growth goes on reporting the old count. */
  async #grow(topic: number, by: number, without: number | undefined): Promise<void> {
    await this.#repair();
    if (without !== undefined) await this.#inflict({ kind: 'isolate', broker: without });
    const count = this.#counts[topic]!.at(-1)! + by;
    const topicPartitions = this.#applications.map((application) => ({ topic: application.topic(topic), count }));
    await this.#administer((admin) => admin.createPartitions({ topicPartitions }), without);
    this.#counts[topic]!.push(count);
    this.#hasReconnected = false;
  }

  async #recreate(topic: number, partitions: number): Promise<void> {
    await this.#repair();
    const topics = this.#applications.map((application) => application.topic(topic));
    await this.#administer((admin) => admin.deleteTopics({ topics }));
    await this.#create(topic, partitions);
    this.#hasReconnected = false;
  }

  async #administer(work: (admin: Admin) => Promise<unknown>, without?: number): Promise<void> {
    const brokers = this.#cluster.brokers.filter((_, at) => BROKERS[at] !== without);
    const admin = kafkaOf(this.#cluster, { brokers }).admin();
    await admin.connect();
    await work(admin).finally(() => admin.disconnect());
  }

  async #warmUp(isLarge: boolean): Promise<void> {
    await this.#both((application) => application.warmUp(this.#presentCounts, isLarge));
  }

  async #work(step: Sends | TransactionStep, at: number): Promise<Comparison> {
    const shape = step.kind === 'sends' ? step.link : 'far';
    const timesOut = shape === 'narrow' && step.calls.some(({ isTooLarge }) => isTooLarge);
    const isCalm = step.fault === undefined && this.#repairs.length === 0 && !timesOut;
    for (const { link } of this.#applications) link.shape = shape;
    if (step.kind === 'sends' && shape === 'far' && isCalm) await this.#warmUp(step.pace === 'waves');
    const writes = this.#applications[1]!.link.writes;
    const isPrepared = step.fault?.kind === 'lost response' || step.fault?.kind === 'rejection';
    if (isPrepared) await this.#inflict(step.fault!);
    let isDone = false;
    const working = this.#both((application) =>
      step.kind === 'sends' ? application.sends(step, at) : application.transaction(step, at),
    ).finally(() => {
      isDone = true;
    });
    if (step.fault !== undefined && !isPrepared) {
      await until(() => isDone || this.#applications[1]!.link.writes > writes, undefined, 1);
      await this.#repair();
      await this.#inflict(step.fault);
    }
    const results = await working;
    await this.#repair();
    const stored = await this.#both((application) => this.#storedBy(application, at));
    const [plain, repaired] = results.map((result, mode) => ({ ...result, stored: stored[mode]! }));
    const counts = this.#counts.map((each) => [...each]);
    return { at, step, counts, hasReconnected: this.#hasReconnected, isCalm, plain: plain!, repaired: repaired! };
  }

  async #inflict(fault: Fault): Promise<void> {
    const cluster = this.#cluster;
    if (fault.kind === 'restart') return cluster.restart(fault.broker);
    if (fault.kind === 'kill') {
      await cluster.kill(fault.broker);
      this.#repairs.push(() => cluster.restart(fault.broker));
      return;
    }
    const faults =
      fault.kind === 'isolate'
        ? [await cluster.partition([fault.broker])]
        : await this.#both((application) => {
            const match = { api: 'Produce', topic: application.topic(0) } as const;
            return fault.kind === 'rejection' ? cluster.fail(match, 'NOT_ENOUGH_REPLICAS') : cluster.loseAnswer(match);
          });
    for (const each of faults) this.#repairs.push(() => each.end());
  }

  async #repair(): Promise<void> {
    for (const repair of this.#repairs.splice(0)) await repair();
  }

  /** Records with `acks: 0` may still be under way, so it first waits for a later record in each partition. */
  async #storedBy(application: Application, at: number): Promise<Stored[]> {
    const step = this.#program.steps[at]!;
    const hasUnacknowledged =
      step.kind === 'sends' && !this.#program.idempotent && step.calls.some(({ acks }) => acks === 0);
    application.link.shape = 'near';
    if (hasUnacknowledged) await application.warmUp(this.#presentCounts, false);
    const stored: Stored[] = [];
    for (const topic of this.#counts.keys()) {
      for (const { value, partition } of await this.#cluster.records(application.topic(topic))) {
        if (value!.startsWith(`${at}.`)) stored.push({ label: value!.split(' ')[0]!, topic, partition });
      }
    }
    return stored;
  }
}
