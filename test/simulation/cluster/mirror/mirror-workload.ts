/** Two production mirrors copy a topic and a group into the cluster while they are killed, and an operator promotes both. */
import { promoteGroup } from '../../../../src/client/mirror/promote-group.ts';
import { promoteTopic } from '../../../../src/client/mirror/promote-topic.ts';
import { type MirrorReport, runMirror } from '../../../../src/client/mirror/run-mirror.ts';
import { createTopic } from '../../../../src/client/topics.ts';
import { MIRROR_CONFIG } from '../../../../src/std/mirror-configs.ts';
import { SeededRandom } from '../../../../src/std/seeded-random.ts';
import { Violation } from '../../raft-oracle.ts';
import { readCommitted } from '../combined/read-committed.ts';
import type { Coverage } from '../coverage.ts';
import { VirtualClient, type VirtualClientOptions } from '../virtual-client.ts';
import type { Workload } from '../workload.ts';
import { consumeEarly, type MovingGroup } from './early-consumer.ts';
import { produceEarly } from './early-producer.ts';
import { MirrorOracle } from './mirror-oracle.ts';
import {
  MIRRORED,
  MIRRORED_GROUP,
  type MirrorPlan,
  SOURCE_TOPIC_ID,
  type Surroundings,
  sourceConfigsOf,
} from './mirror-plan.ts';
import { MirrorProcess } from './mirror-process.ts';
import { SOURCE_BROKER, SourceCluster } from './source-cluster.ts';
import { SourceLoad } from './source-load.ts';

const STEP_MS = 50;
/** The time for the copy and the promotions, once the faults are healed. */
const FINISH_MS = 80_000;
/** A restore gives the group offsets in the restored copy too. */
const PATIENCE = { waitMs: 3_000, onWaiting() {}, ignoresOtherTopics: true };

export interface MirrorWorkloadOptions {
  readonly plan: Surroundings;
  readonly client: Omit<VirtualClientOptions, 'random'>;
  readonly log: (line: string) => void;
  readonly fail: (error: unknown) => void;
}

export class MirrorWorkload implements Workload {
  readonly name = 'the mirrored topic';
  readonly oracle: MirrorOracle;
  readonly #plan: MirrorPlan;
  readonly #options: MirrorWorkloadOptions;
  readonly #random: SeededRandom;
  readonly #source: SourceCluster;
  readonly #group: MovingGroup;
  #healedMs = Number.POSITIVE_INFINITY;
  #isOver = false;
  #lastProblem = '';
  #ended: Promise<unknown> = Promise.resolve();

  constructor(plan: MirrorPlan, options: MirrorWorkloadOptions) {
    this.#plan = plan;
    this.#options = options;
    this.#random = new SeededRandom(plan.seed);
    this.#source = new SourceCluster(this.#random.fork(), sourceConfigsOf(plan));
    this.#group = { lastOffsets: undefined, isPromoted: false, mayExpire: options.plan.faults.includes('daysPass') };
    this.oracle = new MirrorOracle(this.#source, options.fail);
  }

  start(): void {
    this.#source.failing = this.#random.pick([0, 0.05]);
    this.#ended = this.#run().catch(this.#options.fail);
  }

  async stop(): Promise<void> {
    this.#healedMs = this.#options.client.time.now;
    this.#source.failing = 0;
    // With a broker down for good, it may be impossible to create the topic.
    this.#isOver = !this.oracle.isCreated;
    await this.#ended;
    await this.readLast();
  }

  async readLast(): Promise<void> {
    const client = this.#newClient();
    for (const partition of this.#source.partitions.keys()) {
      if (this.oracle.copyOf(partition) === undefined) continue;
      const flaw = this.oracle.flawOfView(partition, await readCommitted(client, MIRRORED, partition));
      if (flaw !== undefined) throw new Violation(`${MIRRORED}-${partition} ${flaw}`);
    }
    client.close();
  }

  addCoverage(coverage: Coverage): void {
    Object.assign(coverage, this.oracle.coverage, { 'mirror.promotedGroups': Number(this.#group.isPromoted) });
  }

  get #isHealed(): boolean {
    return this.#healedMs !== Number.POSITIVE_INFINITY;
  }

  async #run(): Promise<void> {
    const { plan, client } = this.#options;
    const [source, oracle] = [this.#source, this.oracle];
    const { startMax } = this.#plan;
    const load = new SourceLoad({ plan, startMax, random: this.#random.fork(), time: client.time, source, oracle });
    await this.#createWithOwnConfigs();
    const isPromoting = this.#plan.promotesAfterMs !== undefined;
    const isDone = (isIn: boolean): boolean => this.#isOver || (this.#isHealed && (isIn || !isPromoting));
    const mirrors = [this.#keepMirroring(), this.#keepMirroring()];
    await Promise.all([
      this.#moveTopic(load),
      this.#moveGroup(load),
      produceEarly(this.#newClient(), isDone),
      consumeEarly(this.#newClient(), this.#group, isDone),
    ]);
    this.#isOver = true;
    await Promise.all(mirrors);
  }

  /** The export and tiering must be on from the first record. Otherwise a mirror creates the topic. */
  async #createWithOwnConfigs(): Promise<void> {
    const { lake, tier } = this.#options.plan;
    if (lake === undefined && tier === undefined) return;
    // The local retention must not exceed the one that comes from the source.
    const tiering = tier && {
      ...tier.topicConfigs,
      ...(this.#plan.policy === 'short' && { 'local.retention.bytes': '0' }),
    };
    const own = { ...tiering, ...lake?.topicConfigs, [MIRROR_CONFIG.topicId]: SOURCE_TOPIC_ID };
    const configs = Object.entries(own).map(([name, value]) => ({ name, value }));
    await this.#command(({ clusters }) =>
      this.oracle.isCreated ? Promise.resolve() : createTopic(clusters.target, MIRRORED, { partitions: 1, configs }),
    );
  }

  async #keepMirroring(): Promise<void> {
    const random = this.#random;
    while (!this.#isOver) {
      const process = this.#newProcess();
      let isRunning = true;
      runMirror(process.clusters, {
        servers: [SOURCE_BROKER],
        signal: new AbortController().signal,
        hasTopic: (topic) => topic === MIRRORED,
        hasGroup: () => true,
        // The source never removes a tombstone, but its delete.retention.ms is short so that the target does.
        acceptsLoss: () => this.#plan.policy === 'compact',
        onReport: (report) => this.#noteReport(report),
        onTask() {},
      }).catch(() => {
        isRunning = false;
      });
      while (isRunning && !this.#isOver) {
        await this.#sleep(STEP_MS);
        if (this.#isHealed) continue;
        if (random.chance(0.02)) isRunning = false;
        else if (random.chance(0.03)) process.resetConnections();
        else if (random.chance(0.01)) await process.stall(random.below(3_000));
      }
      void process.crash();
    }
  }

  async #moveTopic(load: SourceLoad): Promise<void> {
    const { partitions } = this.#source;
    await this.#runOnSource(() => load.produce());
    for (const log of partitions) log.endTransactions();
    if (this.#plan.promotesAfterMs === undefined) return this.#awaitCopy();
    if (!(await this.#command(({ clusters }) => promoteTopic(clusters, MIRRORED, PATIENCE)))) return;
    const ends = [this.oracle.promotedOffsets, partitions.map((_, at) => this.oracle.copyOf(at)?.end ?? 0)];
    const expected = partitions.map(({ end }) => end);
    if (ends.some((each) => `${each}` !== `${expected}`))
      throw new Violation(`${MIRRORED} is promoted at ${ends[0]} and ends at ${ends[1]}, its source at ${expected}`);
  }

  async #awaitCopy(): Promise<void> {
    const { plan } = this.#options;
    // The share group may keep a record from being deleted.
    const isTrimmed = plan.queues === undefined && plan.lake === undefined;
    const isCopied = (): boolean =>
      this.#source.partitions.every(({ start, end }, partition) => {
        const copy = this.oracle.copyOf(partition);
        return copy?.end === end && (copy.start === start || !isTrimmed);
      });
    while (!this.#isOver && !isCopied()) await this.#pause();
  }

  async #moveGroup(load: SourceLoad): Promise<void> {
    await this.#runOnSource(() => load.commit());
    if (this.#plan.promotesAfterMs === undefined) return;
    this.#group.lastOffsets = this.#source.offsets;
    this.#group.isPromoted = await this.#command(({ clusters }) => promoteGroup(clusters, MIRRORED_GROUP, PATIENCE));
  }

  async #runOnSource(step: () => void): Promise<void> {
    const { time } = this.#options.client;
    const untilMs = time.now + (this.#plan.promotesAfterMs ?? Number.POSITIVE_INFINITY) * (0.5 + this.#random.next());
    for (; !this.#isHealed && time.now < untilMs; await this.#sleep(this.#random.below(STEP_MS))) step();
  }

  /** Repeats a command, each time in a new process, and kills some of them. Returns true once one has succeeded. */
  async #command(run: (process: MirrorProcess) => Promise<unknown>): Promise<boolean> {
    for (; !this.#isOver; await this.#pause()) {
      const process = this.#newProcess();
      const ended = run(process).then(
        () => true,
        (error: Error) => this.#note(error.message),
      );
      const isKilled = !this.#isHealed && this.#random.chance(0.3);
      const hasSucceeded = await Promise.race([ended, ...(isKilled ? [this.#sleep(this.#random.below(2_500))] : [])]);
      void process.crash();
      if (hasSucceeded) return true;
    }
    return false;
  }

  #pause(): Promise<void> {
    if (this.#options.client.time.now < this.#healedMs + FINISH_MS) return this.#sleep(2 * STEP_MS);
    throw new Violation(`The mirror has not finished ${FINISH_MS} ms after everything healed: ${this.#lastProblem}`);
  }

  #noteReport({ topics, groups }: MirrorReport): void {
    for (const { problem } of [...topics, ...groups]) if (problem !== null) this.#note(problem.cause);
  }

  #note(problem: string): void {
    if (problem !== this.#lastProblem) this.#options.log(`mirror: ${problem}`);
    this.#lastProblem = problem;
  }

  #sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.#options.client.time.after(ms, () => resolve()));
  }

  #newProcess(): MirrorProcess {
    return new MirrorProcess({ ...this.#options.client, random: this.#random.fork() }, this.#source);
  }

  #newClient(): VirtualClient {
    return new VirtualClient({ ...this.#options.client, random: this.#random.fork() });
  }
}
