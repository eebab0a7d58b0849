/**
 * One topic on which transactions, compaction, tiering, export and backup are switched on and off under faults. The
 * topic, its table, each recovery point and each restored copy must have the last committed value of every key.
 */
import type { NamedHole } from '../../../../src/admin-api/restore.ts';
import type { PartitionStateMachine } from '../../../../src/broker/partition/partition-state-machine.ts';
import { ErrorCode } from '../../../../src/kafka-protocol/error-codes.ts';
import { createTopicsApi } from '../../../../src/kafka-protocol/messages/create-topics.ts';
import type { OffsetRange } from '../../../../src/std/offset-range.ts';
import { SeededRandom } from '../../../../src/std/seeded-random.ts';
import { Violation } from '../../raft-oracle.ts';
import type { ClusterPlan } from '../cluster-plan.ts';
import type { Coverage } from '../coverage.ts';
import { VirtualClient, type VirtualClientOptions } from '../virtual-client.ts';
import type { Workload } from '../workload.ts';
import { COMBINED, type CombinedPlan } from './combined-plan.ts';
import { FeatureSwitch } from './feature-switch.ts';
import { KeyedHistory } from './keyed-history.ts';
import { KeyedProducers } from './keyed-producers.ts';
import { readCommitted } from './read-committed.ts';

const RETRY_MS = 50;
const NAP_MS = 1_000;
const DIRECTORY = new RegExp(`^topics/${COMBINED}-(\\d+)\\.`);

export interface CombinedTopicOptions {
  readonly plan: ClusterPlan;
  readonly client: Omit<VirtualClientOptions, 'random'>;
  readonly log: (line: string) => void;
  readonly fail: (error: unknown) => void;
}

export class CombinedTopic implements Workload {
  readonly name = 'the combined topic';
  readonly features: FeatureSwitch;
  isCreated = false;
  readonly #plan: CombinedPlan;
  readonly #options: CombinedTopicOptions;
  readonly #random: SeededRandom;
  /** By partition, and by group. */
  readonly #histories: readonly KeyedHistory[];
  readonly #ofGroups = new Map<number, KeyedHistory>();
  #isActive = false;
  #ended: Promise<unknown> = Promise.resolve();
  #copies = 0;

  constructor(plan: CombinedPlan, options: CombinedTopicOptions) {
    this.#plan = plan;
    this.#options = options;
    this.#random = new SeededRandom(plan.seed);
    this.#histories = Array.from({ length: plan.partitions }, () => new KeyedHistory());
    this.features = new FeatureSwitch(this.#newClient(), options.plan, options.log);
  }

  /** To be called for every replica that a broker opens. */
  watch(groupId: number, { log }: PartitionStateMachine): void {
    const partition = DIRECTORY.exec(log.directory)?.[1];
    if (partition !== undefined) this.#ofGroups.set(groupId, this.#histories[Number(partition)]!);
  }

  /** Undefined for the groups of other topics. */
  historyOf(groupId: number): KeyedHistory | undefined {
    return this.#ofGroups.get(groupId);
  }

  start(): void {
    this.#isActive = true;
    this.#ended = this.#run().catch(this.#options.fail);
  }

  /** Resolves when nothing is written any more and no transaction is open. */
  async stop(): Promise<void> {
    this.#isActive = false;
    await this.#ended;
    if (!this.isCreated) return;
    await this.features.end();
    await this.readLast();
  }

  /** Checks the topic through a consumer. */
  async readLast(): Promise<void> {
    if (!this.isCreated) return;
    const client = this.#newClient();
    for (const [partition, history] of this.#histories.entries()) {
      const view = await readCommitted(client, COMBINED, partition);
      const isCut = view.from > 0 && !this.features.mayHaveLeftBucket;
      const flaw = isCut ? `begins at offset ${view.from}` : history.flawOfView(view, view.records);
      if (flaw !== undefined) throw new Violation(`${COMBINED}-${partition} ${flaw}`);
    }
    client.close();
  }

  /** Checks a restored copy through a consumer. `rangeOf` gives a partition's offsets in the recovery point. */
  async checkCopy(
    client: VirtualClient,
    topic: string,
    rangeOf: (partition: number) => OffsetRange,
    holes: readonly NamedHole[] = [],
  ): Promise<void> {
    for (const [partition, history] of this.#histories.entries()) {
      const { records } = await readCommitted(client, topic, partition);
      const hole = holes.find((each) => each.topic === topic && each.partition === partition);
      const flaw = history.flawOfView(rangeOf(partition), records, hole?.unknownOutcomes);
      if (flaw !== undefined) throw new Violation(`The restored ${topic}-${partition} ${flaw}`);
    }
    this.#copies++;
  }

  addCoverage(coverage: Coverage): void {
    for (const [change, count] of Object.entries(this.features.changes)) coverage[`combined.${change}`] = count;
    coverage['combined.compacted'] = Number(this.#histories.some(({ compactedTo }) => compactedTo > 0));
    coverage['combined.restoredCopies'] = this.#copies;
  }

  async #run(): Promise<void> {
    const client = this.#newClient();
    while (this.#isActive && !(await this.#create(client))) await client.rest(RETRY_MS);
    client.close();
    if (!this.isCreated) return;
    const producers = new KeyedProducers({ ...this.#plan, topic: COMBINED }, () => this.#isActive);
    await Promise.all([
      producers.writePlain(this.#newClient()),
      this.#plan.hasTransactions && producers.writeTransactions(this.#newClient()),
      this.#switchFeatures(client),
    ]);
  }

  async #switchFeatures(client: VirtualClient): Promise<void> {
    const { tempo } = client.options;
    await this.features.begin();
    for (let leftMs = 0; this.#isActive;) {
      if (leftMs <= 0) leftMs = 1 + this.#random.below(2 * this.#plan.switchEveryMs);
      const napMs = Math.min(NAP_MS, leftMs * tempo.scale);
      leftMs -= Math.ceil(napMs / tempo.scale);
      await client.sleep(napMs);
      if (leftMs <= 0 && this.#isActive) await this.features.switchOne();
    }
  }

  async #create(client: VirtualClient): Promise<boolean> {
    const { partitions: numPartitions, deleteRetentionMs } = this.#plan;
    const configs = Object.entries({
      'retention.ms': '-1',
      'segment.bytes': '2000',
      'min.cleanable.dirty.ratio': '0.1',
      'max.compaction.lag.ms': '1000',
      'delete.retention.ms': `${deleteRetentionMs}`,
    }).map(([name, value]) => ({ name, value }));
    const { replicationFactor } = this.#options.plan;
    const topics = [{ name: COMBINED, numPartitions, replicationFactor, assignments: [], configs }];
    const answer = await client.ask(createTopicsApi, 4, { topics, timeoutMs: 1_000, validateOnly: false }, 2_000);
    const errorCode = answer?.topics[0]?.errorCode;
    this.isCreated = errorCode === ErrorCode.NONE || errorCode === ErrorCode.TOPIC_ALREADY_EXISTS;
    if (!this.isCreated) client.switchBroker();
    return this.isCreated;
  }

  #newClient(): VirtualClient {
    return new VirtualClient({ ...this.#options.client, random: this.#random.fork() });
  }
}
