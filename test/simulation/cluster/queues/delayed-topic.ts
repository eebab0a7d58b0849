/** A topic of jobs with keys, delays and priorities, for the share group. The queue's oracle does all the checking. */

import { ErrorCode } from '../../../../src/kafka-protocol/error-codes.ts';
import { PRIORITIES } from '../../../../src/kafka-protocol/job-kinds.ts';
import { createTopicsApi } from '../../../../src/kafka-protocol/messages/create-topics.ts';
import { SeededRandom } from '../../../../src/std/seeded-random.ts';
import { KeyedProducers } from '../combined/keyed-producers.ts';
import { readCommitted } from '../combined/read-committed.ts';
import type { Coverage } from '../coverage.ts';
import type { TierPlan } from '../tier-plan.ts';
import type { TextRecord } from '../transactions/transactional-producer.ts';
import { VirtualClient, type VirtualClientOptions } from '../virtual-client.ts';
import type { Workload } from '../workload.ts';
import { type BrokerClocks, DAY_MS, HOUR_MS } from './broker-clocks.ts';
import { DELAY_MAX_MS, DELAYED, type DelaysPlan } from './queue-plan.ts';

const RETRY_MS = 100;
/** Times are rounded to this, so that many jobs have the same. */
const GRAIN_MS = 100;

export interface DelayedTopicOptions {
  readonly client: Omit<VirtualClientOptions, 'random'>;
  readonly replicationFactor: number;
  readonly tier: TierPlan | undefined;
  readonly clocks: BrokerClocks;
}

export class DelayedTopic implements Workload {
  readonly name = 'the topic of delayed jobs';
  readonly #plan: DelaysPlan;
  readonly #options: DelayedTopicOptions;
  readonly #random: SeededRandom;
  #isActive = false;
  #isCreated = false;
  #ended: Promise<unknown> = Promise.resolve();

  constructor(plan: DelaysPlan, options: DelayedTopicOptions) {
    this.#plan = plan;
    this.#options = options;
    this.#random = new SeededRandom(plan.seed);
  }

  get isCreated(): boolean {
    return this.#isCreated;
  }

  start(): void {
    this.#isActive = true;
    this.#ended = this.#run().catch(this.#options.client.broken);
  }

  async stop(): Promise<void> {
    this.#isActive = false;
    await this.#ended;
  }

  addCoverage(coverage: Coverage): void {
    coverage['queues.delayedTopics'] = Number(this.#isCreated);
  }

  async #run(): Promise<void> {
    const client = this.#newClient();
    while (this.#isActive && !(await this.#create(client))) await client.rest(RETRY_MS);
    if (this.#isCreated) {
      const target = { ...this.#plan, topic: DELAYED, partitions: 1, adapt: this.#jobOf };
      const producers = new KeyedProducers(target, () => this.#isActive);
      await Promise.all([
        producers.writePlain(this.#newClient()),
        this.#plan.hasTransactions && producers.writeTransactions(this.#newClient()),
      ]);
      // It waits for the last transaction.
      await readCommitted(client, DELAYED, 0);
    }
    client.close();
  }

  readonly #jobOf = ({ key, value }: TextRecord): TextRecord => {
    const random = this.#random;
    const job = {
      key: random.chance(0.1) ? null : key,
      value,
      priority: this.#plan.hasPriorities ? random.pick(PRIORITIES) : undefined,
    };
    if (random.chance(0.4)) return job;
    const oddMs = this.#plan.hasDistantJobs ? [-HOUR_MS, 20 * DAY_MS] : [-HOUR_MS];
    const delayMs = random.chance(0.15) ? random.pick(oddMs) : random.below(DELAY_MAX_MS);
    return { ...job, runAtMs: GRAIN_MS * Math.floor((this.#options.clocks.slowestMs + delayMs) / GRAIN_MS) };
  };

  async #create(client: VirtualClient): Promise<boolean> {
    const { replicationFactor, tier } = this.#options;
    const { seed, hasDistantJobs, retention } = this.#plan;
    // With `auto`, only a group that has started keeps a job from expiring. Clocks that go back must not kill any.
    const isAuto = seed % 2 === 0 && !hasDistantJobs && Object.keys(retention).length === 0;
    const configs = Object.entries({
      'delayed.delivery.enable': isAuto ? 'auto' : 'true',
      ...(isAuto && { 'delayed.delivery.max.ms': `${10_000 * DAY_MS}` }),
      ...(tier && { ...tier.topicConfigs, 'local.retention.bytes': '0' }),
      'segment.bytes': '2000',
      ...retention,
    }).map(([name, value]) => ({ name, value }));
    const topics = [{ name: DELAYED, numPartitions: 1, replicationFactor, assignments: [], configs }];
    const response = await client.ask(createTopicsApi, 4, { topics, timeoutMs: 1_000, validateOnly: false }, 2_000);
    const errorCode = response?.topics[0]?.errorCode;
    this.#isCreated = errorCode === ErrorCode.NONE || errorCode === ErrorCode.TOPIC_ALREADY_EXISTS;
    if (!this.#isCreated) client.switchBroker();
    return this.#isCreated;
  }

  #newClient(): VirtualClient {
    return new VirtualClient({ ...this.#options.client, random: this.#random.fork() });
  }
}
