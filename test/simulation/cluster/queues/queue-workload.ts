/** Configures the share group, and runs its members. */
import type { MetadataImage } from '../../../../src/broker/cluster/metadata/metadata-image.ts';
import { ErrorCode } from '../../../../src/kafka-protocol/error-codes.ts';
import { createTopicsApi } from '../../../../src/kafka-protocol/messages/create-topics.ts';
import { incrementalAlterConfigsApi } from '../../../../src/kafka-protocol/messages/incremental-alter-configs.ts';
import { SeededRandom } from '../../../../src/std/seeded-random.ts';
import type { ClusterPlan } from '../cluster-plan.ts';
import { TOPIC_NAMES, TRIMMED } from '../cluster-workload.ts';
import { COMBINED } from '../combined/combined-plan.ts';
import type { Coverage } from '../coverage.ts';
import { MIRRORED } from '../mirror/mirror-plan.ts';
import type { SimulatedNode } from '../simulated-node.ts';
import { TRANSACTIONAL } from '../transactions/transactional-topic.ts';
import { VirtualClient, type VirtualClientOptions } from '../virtual-client.ts';
import type { BrokerClocks } from './broker-clocks.ts';
import { DeployedWorker } from './deployed-worker.ts';
import { GroupOperator } from './group-operator.ts';
import { JobOperator } from './job-operator.ts';
import { ModelShareConsumer } from './model-share-consumer.ts';
import type { QueueOracle } from './queue-oracle.ts';
import { configRequest, DEAD_LETTERS, DELAY_MAX_MS, DELAYED, type QueuePlan } from './queue-plan.ts';

const RETRY_MS = 100;
const ADMIN_MS = 2_000;

export interface QueueWorkloadOptions
  extends Pick<QueuePlan, 'seed' | 'members' | 'hasWorker' | 'hasOperator' | 'limits'> {
  readonly topics: readonly string[];
  readonly oracle: QueueOracle;
  readonly clocks: BrokerClocks;
  readonly replicationFactor: number;
  readonly client: Omit<VirtualClientOptions, 'random'>;
  readonly image: () => MetadataImage | undefined;
}

export function queueTopicsOf({ combined, transactions, trims, queues, mirror }: ClusterPlan): string[] {
  return [
    TOPIC_NAMES[0],
    combined && COMBINED,
    transactions && TRANSACTIONAL,
    trims && TRIMMED,
    queues?.delays && DELAYED,
    mirror && MIRRORED,
  ].flatMap((name) => name || []);
}

export class QueueWorkload {
  readonly oracle: QueueOracle;
  readonly #options: QueueWorkloadOptions;
  readonly #random: SeededRandom;
  readonly #members: (ModelShareConsumer | DeployedWorker | JobOperator | GroupOperator)[] = [];
  readonly #groupOperator: GroupOperator | undefined;
  #isDraining = false;
  /** Jobs with a later time need not run before the end. */
  #horizonMs = 0;
  #ended: Promise<unknown> = Promise.resolve();

  constructor(options: QueueWorkloadOptions) {
    this.oracle = options.oracle;
    this.#options = options;
    this.#random = new SeededRandom(options.seed);
    const { limits, client, oracle } = options;
    if (limits === undefined || oracle.limitChecks === undefined) return;
    const admin = new VirtualClient({ ...client, random: new SeededRandom(limits.seed) });
    this.#groupOperator = new GroupOperator(admin, limits, oracle.limitChecks);
  }

  start(): void {
    this.#ended = this.#run().catch(this.#options.client.broken);
  }

  drain(healed: readonly SimulatedNode[]): void {
    const { clocks } = this.#options;
    this.#horizonMs = clocks.mustAgree(healed) ? clocks.slowestMs + DELAY_MAX_MS : 0;
    this.#isDraining = true;
    for (const member of this.#members) member.phase = 'draining';
  }

  /** There are no members if the feature level stayed too low, or the faults lasted through the setup. */
  backlog(): string | undefined {
    return this.#members.length === 0 ? undefined : this.oracle.backlog(this.#horizonMs);
  }

  async stop(): Promise<void> {
    for (const member of this.#members) member.phase = 'stopped';
    await this.#ended;
  }

  addCoverage(coverage: Coverage): void {
    Object.assign(coverage, this.oracle.coverage, { 'queues.drained': Number(this.#members.length > 0) });
    Object.assign(coverage, this.oracle.limitChecks?.coverage);
  }

  async #run(): Promise<void> {
    const { members, topics, oracle, image } = this.#options;
    const admin = this.#newClient();
    while (!this.#isDraining && !(await this.#prepare(admin))) {
      admin.switchBroker();
      await admin.rest(RETRY_MS);
    }
    admin.close();
    const topicOf = (topicId: string): string | undefined => image()?.topicById(topicId)?.name;
    for (let at = 0; at < members && !this.#isDraining; at++)
      this.#members.push(
        new ModelShareConsumer({ client: this.#newClient(), memberId: `member-${at}`, topics, oracle, topicOf }),
      );
    if (this.#options.hasWorker && !this.#isDraining)
      this.#members.push(
        new DeployedWorker(this.#newClient(), this.#random.pick(topics), oracle, this.#options.clocks),
      );
    if (this.#options.hasOperator && oracle.rules.deadLetters !== 'none' && !this.#isDraining)
      this.#members.push(new JobOperator(this.#newClient()));
    if (this.#groupOperator !== undefined && !this.#isDraining) this.#members.push(this.#groupOperator);
    await Promise.all(this.#members.map((member) => member.run()));
  }

  async #prepare(admin: VirtualClient): Promise<boolean> {
    const { replicationFactor, oracle, image } = this.#options;
    const configured = await admin.ask(incrementalAlterConfigsApi, 1, configRequest(oracle.rules), ADMIN_MS);
    if (configured?.responses[0]?.errorCode !== ErrorCode.NONE) return false;
    if (this.#groupOperator !== undefined && !(await this.#groupOperator.setLimits())) return false;
    if (oracle.rules.deadLetters === 'none') return true;
    const configs = [{ name: 'errors.deadletterqueue.group.enable', value: 'true' }];
    const topics = [{ name: DEAD_LETTERS, numPartitions: 1, replicationFactor, assignments: [], configs }];
    await admin.ask(createTopicsApi, 4, { topics, timeoutMs: RETRY_MS, validateOnly: false }, ADMIN_MS);
    return image()?.topics.has(DEAD_LETTERS) === true;
  }

  #newClient(): VirtualClient {
    return new VirtualClient({ ...this.#options.client, random: this.#random.fork() });
  }
}
