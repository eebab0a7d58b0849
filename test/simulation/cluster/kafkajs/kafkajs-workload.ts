/** The kafkajs clients of a run with their topics: senders, consumers, and an operator who exempts clients. */
import { SeededRandom } from '../../../../src/std/seeded-random.ts';
import { Violation } from '../../raft-oracle.ts';
import type { Coverage } from '../coverage.ts';
import { newestImage } from '../node-image.ts';
import type { SimulatedNode } from '../simulated-node.ts';
import { VirtualClient, type VirtualClientOptions } from '../virtual-client.ts';
import type { Workload } from '../workload.ts';
import { Application } from './application.ts';
import { asFailure } from './client-failure.ts';
import { type ClientOptions, ClientProcess, type ClientSettings, DEFAULT_SETTINGS } from './client-process.ts';
import { ClusterView, type Routes } from './cluster-view.ts';
import { watchPromise } from './gateway-promise.ts';
import { createTopic, exemptClients } from './kafkajs-admin.ts';
import type { KafkajsPlan, SenderPlan } from './kafkajs-plan.ts';
import { ModelConsumer } from './model-consumer.ts';
import { runFetchers } from './model-fetchers.ts';
import { ModelProducer } from './model-producer.ts';
import { nameOf, ProducerSession, type TopicPartition } from './producer-session.ts';
import { countSends } from './send-coverage.ts';
import { SendLedger } from './send-ledger.ts';

const RETRY_MS = 50;
/** How long sends may continue after the stop, before their process exits. */
const EXIT_AFTER_MS = 3_000;
const SWITCH_PAUSE_MS = 800;
const EXEMPTIONS = ['*', 'sender-0', 'tool,s*-1', 'consumer-*'];
const BRISK: ClientSettings = { requestTimeoutMs: 3_000, metadataMaxAgeMs: 1_000, initialRetryMs: 20, retries: 3 };

export interface KafkajsWorkloadOptions {
  readonly plan: KafkajsPlan;
  readonly client: Omit<VirtualClientOptions, 'random'>;
  readonly nodes: readonly SimulatedNode[];
  readonly replicationFactor: number;
  readonly configs: Readonly<Record<string, string>>;
  /** The cluster begins at a lower feature level, or clients are exempted by others than the plan's operator. */
  readonly mayLackGateway: boolean;
  readonly log: (line: string) => void;
}

export class KafkajsWorkload implements Workload {
  readonly name = 'the kafkajs topic';
  readonly ledger = new SendLedger();
  readonly topics: readonly string[];
  readonly applications: Application[] = [];
  readonly #options: KafkajsWorkloadOptions;
  readonly #random: SeededRandom;
  readonly #admin: VirtualClient;
  readonly #partitions = new Map<number, TopicPartition>();
  readonly #processes: ClientProcess[] = [];
  readonly #consumers: ModelConsumer[] = [];
  readonly #tasks: Promise<unknown>[] = [];
  readonly #counts = { lostResponses: 0, switchTurns: 0 };
  #isActive = false;
  #isReady = false;

  constructor(options: KafkajsWorkloadOptions) {
    this.#options = options;
    this.#random = new SeededRandom(options.plan.seed);
    this.#admin = new VirtualClient({ ...options.client, random: this.#random.fork() });
    this.topics = Array.from({ length: options.plan.topics }, (_, at) => `kafkajs-${at}`);
  }

  /** Its topics exist, and its clients run. */
  get isReady(): boolean {
    return this.#isReady;
  }

  get #isCompacted(): boolean {
    return this.#options.configs['cleanup.policy'] === 'compact';
  }

  /** The first replica has applied a batch, of any topic. */
  appended(groupId: number, bytes: Uint8Array): void {
    const partition = this.#partitions.get(groupId);
    if (partition !== undefined) this.ledger.appended(nameOf(partition), bytes);
  }

  start(): void {
    this.#isActive = true;
    this.#spawn(this.#begin());
  }

  /** Starts a consumer whose fetchers run independently, as in kafkajs. */
  startFetchers(clientId: string, settings: ClientSettings, maxWaitMs: number) {
    const view = this.#newView(clientId, { settings });
    const consumer = this.#newConsumer(view, false);
    this.#spawn(runFetchers(view, consumer, maxWaitMs));
    return { consumer, exit: () => view.process.exit() };
  }

  /** Once the faults are healed. Resolves when all clients have ended and no transaction is open. */
  async stop(): Promise<void> {
    this.#isActive = false;
    for (const application of this.applications) application.stop();
    const exit = (): void => {
      for (const process of this.#processes.splice(0)) process.exit();
    };
    const timer = this.#options.client.time.after(EXIT_AFTER_MS, exit);
    await Promise.all(this.#tasks);
    timer.cancel();
    exit();
    this.#admin.close();
    if (!this.#isReady) return;
    for (const { isInTransaction, options } of this.applications) {
      if (isInTransaction) await this.#insist(options.name, (view) => ProducerSession.open(view, options.name));
    }
    await this.#insist('last-sender', (view) => this.#sendEverywhere(view));
  }

  /** Reads everything with new consumers, and judges all sends. */
  async readLast(): Promise<void> {
    if (!this.#isReady) return;
    for (const readsCommitted of [true, false]) {
      await this.#insist('last-consumer', async (view) => {
        const consumer = this.#newConsumer(view, readsCommitted);
        while (!consumer.isAtEnd) await consumer.poll(RETRY_MS, 200_000);
      });
    }
    this.ledger.judge();
  }

  addCoverage(coverage: Coverage): void {
    const recordsRead = this.#consumers.reduce((sum, consumer) => sum + consumer.recordsRead, 0);
    const redirects = this.#consumers.reduce((sum, consumer) => sum + consumer.redirects, 0);
    for (const [name, count] of Object.entries({
      ...countSends(this.ledger),
      ...this.#counts,
      recordsRead,
      redirects,
    })) {
      coverage[`kafkajs.${name}`] = count;
    }
  }

  #newView(clientId: string, own: Partial<ClientOptions>): ClusterView {
    const { client, plan, nodes, mayLackGateway } = this.#options;
    const random = this.#random.fork();
    const process = new ClientProcess({
      time: client.time,
      network: client.network,
      broken: client.broken,
      random,
      bootstrap: random.shuffle(client.bootstrap),
      clientId,
      address: `host-${plan.seed}`,
      settings: DEFAULT_SETTINGS,
      losesResponse: () => {
        const isLost = this.#isActive && random.chance(plan.lostResponses);
        if (isLost) this.#counts.lostResponses++;
        return isLost;
      },
      ...own,
    });
    this.#processes.push(process);
    return new ClusterView(process, this.topics, (port) => {
      const node = nodes.find((each) => each.port === port)!;
      const wasOn = mayLackGateway || plan.turnsSwitch ? watchPromise(node, clientId) : () => true;
      return (leaders) => {
        const isPromised = wasOn();
        if (isPromised) expectOneLeader(node, leaders);
        return isPromised;
      };
    });
  }

  #spawn(task: Promise<unknown>): void {
    this.#tasks.push(task.catch(this.#options.client.broken));
  }

  async #begin(): Promise<void> {
    const { plan, replicationFactor, configs, nodes } = this.#options;
    const shape = { partitions: plan.partitions, replicationFactor, configs };
    for (const topic of this.topics) {
      const placements = () => newestImage(nodes)?.topics.get(topic)?.partitions;
      while (this.#isActive && placements() === undefined) {
        await createTopic(this.#admin, topic, shape);
        await this.#admin.rest(RETRY_MS);
      }
      if (!this.#isActive) return;
      for (const { groupId, partition } of placements()!) this.#partitions.set(groupId, { topic, partition });
    }
    this.#isReady = true;
    for (const [at, sender] of plan.senders.entries()) this.#spawn(this.#newApplication(`sender-${at}`, sender).run());
    for (const [at, isCommitted] of plan.consumers.entries()) this.#spawn(this.#consume(`consumer-${at}`, isCommitted));
    if (plan.turnsSwitch) this.#spawn(this.#turnSwitch());
  }

  #newApplication(name: string, plan: SenderPlan): Application {
    const { client, log } = this.#options;
    const application = new Application({
      name,
      plan: { ...plan, isKeyed: plan.isKeyed || this.#isCompacted },
      topics: this.topics,
      ledger: this.ledger,
      paceMs: this.#options.plan.paceMs,
      tempo: client.tempo,
      newView: () =>
        this.#newView(name, { settings: plan.settings, ...(!plan.hasOneAddress && { address: undefined }) }),
      log,
    });
    this.applications.push(application);
    return application;
  }

  #newConsumer(view: ClusterView, readsCommitted: boolean): ModelConsumer {
    const partitions = [...this.#partitions.values()];
    const { ledger } = this;
    const consumer = new ModelConsumer({ view, ledger, partitions, readsCommitted, isCompacted: this.#isCompacted });
    this.#consumers.push(consumer);
    return consumer;
  }

  async #consume(name: string, readsCommitted: boolean): Promise<void> {
    const { tempo } = this.#options.client;
    const view = this.#newView(name, { settings: this.#random.pick([DEFAULT_SETTINGS, BRISK]) });
    const { random } = view.process.options;
    let consumer = this.#newConsumer(view, readsCommitted);
    while (this.#isActive) {
      if (random.chance(0.01)) consumer = this.#newConsumer(view, readsCommitted);
      if (random.chance(0.1)) await consumer.seekToEnd().catch(asFailure);
      await consumer.poll(random.pick([0, 50, 500]), random.pick([500, 1_000_000])).catch(asFailure);
      await this.#admin.sleep(random.below(Math.min(2 * RETRY_MS * tempo.scale, 2_000)));
    }
  }

  async #turnSwitch(): Promise<void> {
    const { log, client } = this.#options;
    for (let isOn = true; this.#isActive; isOn = !isOn) {
      await this.#admin.sleep(this.#random.below(SWITCH_PAUSE_MS) * client.tempo.faultScale);
      const value = isOn ? this.#random.pick(EXEMPTIONS) : 'tool';
      if (!(await exemptClients(this.#admin, value))) continue;
      log(`clients without a gateway: ${value}`);
      this.#counts.switchTurns++;
    }
  }

  /**
   * Each attempt uses new addresses, because some may map to an unreachable gateway. It also starts at the next broker,
   * because kafkajs never leaves a paused seed.
   */
  async #insist(clientId: string, attempt: (view: ClusterView) => Promise<unknown>): Promise<void> {
    const ports = this.#options.client.bootstrap;
    for (let isDone = false, turn = 0; !isDone; turn++) {
      const bootstrap = ports.map((_, at) => ports[(at + turn) % ports.length]!);
      const view = this.#newView(clientId, { settings: BRISK, address: undefined, bootstrap });
      const outcome = await attempt(view).then(() => undefined, asFailure);
      view.process.exit();
      isDone = outcome === undefined;
      if (!isDone) await this.#admin.sleep(RETRY_MS);
    }
  }

  async #sendEverywhere(view: ClusterView): Promise<void> {
    const promises = { name: 'the last sender', isIdempotent: false, keepsOrder: false, storesOnce: false };
    const drafts = [...this.#partitions.values()].map(({ topic, partition }) => ({
      topic,
      key: partition,
      sizeBytes: 12,
    }));
    const send = this.ledger.begin(promises, drafts);
    await new ModelProducer(view, undefined).send(send.messages, false, this.ledger.watch(send));
    this.ledger.resolved(send);
  }
}

function expectOneLeader({ brokerId }: SimulatedNode, leaders: Routes['leaders']): void {
  const named = new Set([...leaders.values()].flat());
  if (named.size > 1) throw new Violation(`Broker ${brokerId} names brokers ${[...named]} as leaders to kafkajs`);
}
