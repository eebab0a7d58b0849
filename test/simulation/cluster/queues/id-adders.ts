/** Two production queues add, replace and cancel jobs with a few ids in the topic of delayed jobs, and declare the same schedules. */
import { PRIORITIES } from '../../../../src/kafka-protocol/job-kinds.ts';
import { AddJobError } from '../../../../src/queue/adding/add-call.ts';
import { openQueueOn } from '../../../../src/queue/open-queue.ts';
import type { AddOutcome, NewJob, OpenQueue } from '../../../../src/queue/queue.d.cts';
import { SeededRandom } from '../../../../src/std/seeded-random.ts';
import { Violation } from '../../raft-oracle.ts';
import type { Coverage } from '../coverage.ts';
import type { VirtualClientOptions } from '../virtual-client.ts';
import type { Workload } from '../workload.ts';
import { type BrokerClocks, DAY_MS } from './broker-clocks.ts';
import type { IdOracle } from './id-oracle.ts';
import { DELAY_MAX_MS, DELAYED } from './queue-plan.ts';
import { WorkerProcess } from './worker-process.ts';

const PAUSE_MS = 300;
const WINDOW_MS = 2_000;
const IDS = 8;
const KEYS = [null, 'with-id'];

export interface IdAddersOptions {
  readonly seed: number;
  readonly client: Omit<VirtualClientOptions, 'random'>;
  readonly oracle: IdOracle;
  readonly clocks: BrokerClocks;
  readonly hasTopic: () => boolean;
  readonly fail: (error: unknown) => void;
}

export class IdAdders implements Workload {
  readonly name = 'the queues with job ids';
  readonly #options: IdAddersOptions;
  readonly #random: SeededRandom;
  /** The values that a queue has said are not stored. */
  readonly #dropped: string[] = [];
  #count = 0;
  #isActive = false;
  #ended: Promise<unknown> = Promise.resolve();

  constructor(options: IdAddersOptions) {
    this.#options = options;
    this.#random = new SeededRandom(options.seed);
  }

  start(): void {
    this.#isActive = true;
    this.#ended = Promise.all([this.#run(), this.#run()]).catch(this.#options.fail);
  }

  async stop(): Promise<void> {
    this.#isActive = false;
    await this.#ended;
    const stored = this.#dropped.find((value) => this.#options.oracle.offsets.has(value));
    if (stored !== undefined) throw new Violation(`The job "${stored}" is stored, though its queue said otherwise`);
  }

  addCoverage(coverage: Coverage): void {
    Object.assign(coverage, this.#options.oracle.coverage);
  }

  async #run(): Promise<void> {
    const process = new WorkerProcess({ ...this.#options.client, random: this.#random.fork() });
    const options = { brokers: process.brokers, sasl: process.sasl, topic: DELAYED, timeoutMs: 5_000 };
    const calls: Promise<void>[] = [];
    let queue: OpenQueue | undefined;
    while (this.#isActive) {
      await process.sleep(this.#random.below(PAUSE_MS * this.#options.client.tempo.scale));
      if (this.#options.hasTopic()) queue ??= await openQueueOn(process.newMachine(), options).catch(() => undefined);
      if (queue === undefined) continue;
      calls.push(this.#add(queue));
      if (this.#random.chance(0.3)) calls.push(this.#cancel(queue));
      if (calls.length % 10 === 1) calls.push(this.#declare(queue));
      if (this.#random.chance(0.05)) process.resetConnections();
    }
    await Promise.all(calls);
    // The cluster must become quiet. The yearly schedule and the long windows stay, for the recovery and the backup.
    await process.sleep(2 * WINDOW_MS);
    for (let left = 3; queue && left > 0; left--)
      await queue.removeSchedule('often').catch(() => process.sleep(PAUSE_MS));
    await queue?.close();
  }

  async #declare(queue: OpenQueue): Promise<void> {
    const value = `version ${this.#random.below(2)}`;
    await queue.setSchedule({ id: 'often', everyMs: 1_000, value }).catch(() => undefined);
    await queue.setSchedule({ id: 'yearly', everyMs: 366 * DAY_MS }).catch(() => undefined);
  }

  async #cancel(queue: OpenQueue): Promise<void> {
    const [id, key] = [`${this.#random.below(IDS)}`, this.#random.pick(KEYS)];
    const { oracle, fail } = this.#options;
    const found = await queue.get(id, { key }).catch(() => undefined);
    if (found === undefined) return;
    if (found.value !== null && oracle.offsets.get(`${found.value}`) !== found.offset)
      fail(new Violation(`The job "${found.value}" is not at offset ${found.offset}`));
    const outcome = await queue.cancel(id, { key, offset: found.offset }).catch(() => 'unknown');
    if (outcome === 'cancelled' || outcome === 'running') oracle.checkCancel(found.offset);
  }

  async #add(queue: OpenQueue): Promise<void> {
    const jobs = Array.from({ length: this.#random.between(1, 4) }, () => this.#newJob());
    const outcomes: readonly AddOutcome[] = await queue.add(jobs).catch((error: unknown) => {
      if (error instanceof AddJobError) return error.outcomes;
      throw error;
    });
    for (const [at, outcome] of outcomes.entries()) {
      const value = `${jobs[at]!.value}`;
      if (outcome === 'unknown') continue;
      if (outcome === 'not-stored' || outcome.isDuplicate) this.#dropped.push(value);
      else if (this.#options.oracle.offsets.get(value) !== outcome.offset)
        this.#options.fail(new Violation(`The job "${value}" is not at offset ${outcome.offset}`));
    }
  }

  #newJob(): NewJob {
    const random = this.#random;
    const job = { key: random.pick(KEYS), value: `added ${this.#count++}` };
    const runAt = random.chance(0.3)
      ? new Date(this.#options.clocks.slowestMs + random.below(DELAY_MAX_MS))
      : undefined;
    if (random.chance(0.25)) return job;
    const idWindowMs = random.chance(0.03) ? 300 * DAY_MS : random.pick([0, 0, WINDOW_MS]);
    const newer = random.chance(0.3) && { replace: random.chance(0.7), priority: random.pick(PRIORITIES) };
    return { ...job, runAt, id: `${random.below(IDS)}`, idWindowMs, ...newer };
  }
}
