/** Three whole brokers, a client and the cluster oracle, for stories. There is no workload or fault by default. */

import { PartitionStateMachine } from '../../../src/broker/partition/partition-state-machine.ts';
import { ErrorCode } from '../../../src/kafka-protocol/error-codes.ts';
import { CONSUMER_OFFSETS_TOPIC } from '../../../src/kafka-protocol/internal-topics.ts';
import { createTopicsApi } from '../../../src/kafka-protocol/messages/create-topics.ts';
import { deleteTopicsApi } from '../../../src/kafka-protocol/messages/delete-topics.ts';
import { incrementalAlterConfigsApi } from '../../../src/kafka-protocol/messages/incremental-alter-configs.ts';
import { produceApi } from '../../../src/kafka-protocol/messages/produce.ts';
import { encodeRecordBatch } from '../../../src/kafka-protocol/records.ts';
import type { RaftGroup } from '../../../src/raft/raft-group.ts';
import { brokerId, type GroupId, METADATA_GROUP_ID } from '../../../src/std/brands.ts';
import { SeededRandom } from '../../../src/std/seeded-random.ts';
import { WORK_SIZES } from '../../../src/std/work-budgets.ts';
import { ClusterOracle } from '../cluster/cluster-oracle.ts';
import { CopiedBroker } from '../cluster/copied-broker.ts';
import { isDamageLine } from '../cluster/coverage.ts';
import type { KeptPlan } from '../cluster/kept/kept-plan.ts';
import type { BudgetPlan } from '../cluster/large-data/budget-plan.ts';
import { imageOf } from '../cluster/node-image.ts';
import { NO_TOPIC_ID } from '../cluster/partition-reader.ts';
import type { SimulatedBackup } from '../cluster/simulated-backup.ts';
import { SimulatedClientNetwork } from '../cluster/simulated-client-network.ts';
import type { SimulatedLake } from '../cluster/simulated-lake.ts';
import { SimulatedNode } from '../cluster/simulated-node.ts';
import { SimulatedPeerPorts } from '../cluster/simulated-peer-network.ts';
import { Tempo } from '../cluster/tempo.ts';
import type { UsersPlan } from '../cluster/users-plan.ts';
import { VirtualClient, type VirtualClientOptions } from '../cluster/virtual-client.ts';
import { Violation } from '../raft-oracle.ts';
import { ResendCheck } from '../resend-check.ts';
import { SimulatedTime } from '../simulated-clock.ts';
import { SimulatedNetwork, SMALL_MESSAGE_BYTES_MAX } from '../simulated-network.ts';
import { SimulatedBucket } from '../simulated-object-store.ts';

const IDS = [1, 2, 3];
const FORM_MS = 30_000;
const REQUEST_TIMEOUT_MS = 1_500;
const RETRY_MS = 50;
const PROPERTIES = {
  'auto.create.topics.enable': 'false',
  'offsets.topic.num.partitions': '1',
  'group.initial.rebalance.delay.ms': '0',
  'group.min.session.timeout.ms': '100',
  'disk.reserve.bytes': '0',
  'disk.free.min.bytes': '65536',
};
const KIB = 1024;

/** What several clusters of a story share. */
export interface SharedStage {
  readonly time: SimulatedTime;
  readonly backup: SimulatedBackup;
  readonly lake?: SimulatedLake;
}

export class StoryCluster {
  readonly time: SimulatedTime;
  readonly random: SeededRandom;
  readonly network: SimulatedNetwork;
  readonly nodes: SimulatedNode[];
  readonly clients: SimulatedClientNetwork;
  readonly clientOptions: VirtualClientOptions;
  readonly client: VirtualClient;
  readonly oracle: ClusterOracle;
  readonly backups: SimulatedBucket;
  /** Brokers whose disks the story has damaged. */
  readonly damaged = new Set<number>();
  /** Called when a replica is created, or opened at startup. */
  onReplica: (node: SimulatedNode, group: RaftGroup, machine: unknown) => void = () => undefined;
  /** A broker stops or refuses to start. True: the story expects it. */
  onFailed: (node: SimulatedNode, error: unknown) => boolean = () => false;
  /** broker.host, by broker id. It is read at each start. */
  readonly hosts = new Map<number, string>();
  /** broker.rack, likewise. */
  readonly racks = new Map<number, string>();
  /** They are read at each start. Even seeds move aborted transactions into the log at once. */
  budgets: BudgetPlan | undefined;
  /** It is read at each start. */
  kept: KeptPlan | undefined;
  /** How long a {@link step} may take. */
  stepMs = 120_000;
  /** A second process with the properties of a broker, and an empty disk. */
  readonly copyOf: (node: SimulatedNode) => CopiedBroker;
  readonly #createNode: (id: number) => SimulatedNode;
  readonly #bootstrap: number[];
  #failure: { readonly error: unknown } | undefined;

  /**
   * `clockRates` are the brokers' clock speeds, `properties` extend the defaults, and `users` enables the authorizer.
   */
  constructor(
    seed: number,
    clockRates: readonly number[] = [1, 1, 1],
    properties: Readonly<Record<string, string>> = {},
    stage?: SharedStage,
    users?: UsersPlan,
  ) {
    const time = stage?.time ?? new SimulatedTime();
    this.time = time;
    const random = new SeededRandom(seed);
    this.random = random;
    if (seed % 2 === 0) this.budgets = { sizes: { ...WORK_SIZES, abortsPerBlock: 1 }, raft: {}, overrides: {} };
    this.backups = new SimulatedBucket(time, { seed, name: 'backups' });
    this.network = new SimulatedNetwork(time, random.fork(), { messageBytesMax: SMALL_MESSAGE_BYTES_MAX });
    const clients = new SimulatedClientNetwork(time, random.fork(), (source) => 0.2 + source.next() * 0.6);
    this.clients = clients;
    const fail = (error: unknown): void => this.fail(error);
    this.oracle = new ClusterOracle({
      fail,
      durableOf: (id) => this.nodes[id - 1]?.durableWal,
      wallMs: () => time.wallMs(),
      wallOffsetMs: () => Math.ceil(time.wallMs() - time.now),
    });
    this.network.watchLink = () => new ResendCheck();
    this.network.onSend = (_from, _to, channel, bytes) => this.oracle.sent(channel, bytes);
    const peers = new SimulatedPeerPorts(this.network);
    const ignore = (): void => undefined;
    this.copyOf = (node) => new CopiedBroker({ node, time, random, peers, fail, ended: ignore, log: ignore });
    const { hosts, racks } = this;
    const budgets = (): BudgetPlan | undefined => this.budgets;
    const kept = (): KeptPlan | undefined => this.kept;
    this.#createNode = (id) =>
      new SimulatedNode({
        time,
        peers,
        clients,
        random: random.fork(),
        brokerId: id,
        properties: {
          ...PROPERTIES,
          ...stage?.backup.plan.properties,
          ...stage?.lake?.plan.properties,
          ...properties,
        },
        overrides: {
          'wal.segment.bytes': 128 * KIB,
          'wal.max.bytes': Number(properties['wal.max.bytes'] ?? 768 * KIB),
          ...stage?.backup.plan.overrides,
          get 'broker.host'() {
            return hosts.get(id);
          },
          get 'broker.rack'() {
            return racks.get(id);
          },
        },
        get budgets() {
          return budgets();
        },
        get kept() {
          return kept();
        },
        voters: IDS,
        users,
        clockRate: clockRates[id - 1] ?? 1,
        backups: this.backups,
        backup: stage?.backup,
        lake: stage?.lake,
        log: (own, _level, message, fields) => {
          if (this.damaged.has(own)) return;
          if (isDamageLine(fields)) fail(new Violation(`Broker ${own} reports unexpected corruption: ${message}`));
        },
        watch: (node, group, machine) => {
          this.oracle.watch(node.brokerId, group, machine);
          this.onReplica(node, group, machine);
        },
        failed: (node, error) => {
          if (!this.onFailed(node, error)) fail(error);
        },
      });
    this.nodes = IDS.map(this.#createNode);
    this.#bootstrap = this.nodes.map(({ port }) => port);
    this.clientOptions = {
      time,
      network: clients,
      random: random.fork(),
      bootstrap: this.#bootstrap,
      requestTimeoutMs: REQUEST_TIMEOUT_MS,
      tempo: new Tempo(),
      broken: fail,
    };
    this.client = new VirtualClient(this.clientOptions);
  }

  /** Ends the story with this error, from inside an event. */
  fail(error: unknown): void {
    this.#failure ??= { error };
  }

  /** Starts the brokers and waits until all are registered. */
  async form(): Promise<void> {
    for (const node of this.nodes) node.start();
    const isFormed = (): boolean =>
      this.nodes.every((node) => node.state === 'running' && imageOf(node)?.brokers.size === IDS.length);
    await this.until(isFormed, FORM_MS, 'The cluster does not form');
  }

  /** One more broker, which is registered when this resolves. */
  async join(): Promise<SimulatedNode> {
    const node = this.#createNode(this.nodes.length + 1);
    this.nodes.push(node);
    this.#bootstrap.push(node.port);
    node.start();
    const isIn = (): boolean => imageOf(node)?.brokers.has(brokerId(node.brokerId)) === true;
    await this.until(isIn, 2 * FORM_MS, `Broker ${node.brokerId} does not join`);
    return node;
  }

  /**
   * Advances virtual time until `condition` holds. Rejects on any broker failure, and on timeout with `otherwise` as a
   * {@link Violation}.
   */
  async until(condition: () => boolean, limitMs: number, otherwise: string): Promise<void> {
    let isLate = false;
    await this.time
      .runUntilTrue(() => this.#failure !== undefined || condition(), limitMs)
      .catch(() => {
        isLate = true;
      });
    if (this.#failure !== undefined) throw this.#failure.error;
    if (isLate) throw new Violation(otherwise);
  }

  /** Advances virtual time until the promise settles. */
  async settle<T>(promise: Promise<T>, limitMs: number, otherwise: string): Promise<T> {
    let ended = false;
    const settled = (): void => {
      ended = true;
    };
    promise.then(settled, settled);
    await this.until(() => ended, limitMs, otherwise);
    return promise;
  }

  /** As {@link settle}, for something that has no reason to hang. */
  step<T>(promise: Promise<T>): Promise<T> {
    return this.settle(promise, this.stepMs, 'A step does not end');
  }

  /** For stories in which committed entries are given up on purpose, which the oracle would report. */
  ignoreHistory(): void {
    Object.assign(this.oracle, { watch: () => undefined, sent: () => undefined });
  }

  /** Retries until `attempt` returns a value. */
  retry<T>(attempt: () => Promise<T | undefined>, limitMs: number, otherwise: string): Promise<T> {
    const again = async (): Promise<T> => {
      for (;;) {
        const found = await attempt().catch(() => undefined);
        if (found !== undefined) return found;
        await this.client.sleep(RETRY_MS);
      }
    };
    return this.settle(again(), limitMs, otherwise);
  }

  /** One partition, by default with a replica on every broker, which has a leader when this resolves. */
  async createTopic(
    name: string,
    configs: readonly { name: string; value: string }[] = [],
    brokerIds?: readonly number[],
  ): Promise<void> {
    const body = creationOf(name, configs, brokerIds);
    const create = async (): Promise<true | undefined> => {
      const answer = await this.client.ask(createTopicsApi, 4, body, 2 * REQUEST_TIMEOUT_MS);
      if (answer?.topics[0]?.errorCode === 0) return true;
      this.client.switchBroker();
      return undefined;
    };
    await this.retry(create, FORM_MS, `Topic ${name} is not created`);
    await this.until(() => this.leaderOf(name) !== undefined, FORM_MS, `Topic ${name} has no leader`);
  }

  /** Appends a record to the one partition, with as many attempts as that takes. */
  append(topic: string, value: Uint8Array, limitMs: number, otherwise: string): Promise<void> {
    return this.appendBatch(topic, encodeRecordBatch([{ timestamp: this.time.wallMs(), value }]), limitMs, otherwise);
  }

  async appendBatch(topic: string, records: Uint8Array, limitMs: number, otherwise: string): Promise<void> {
    const body = {
      acks: -1,
      timeoutMs: REQUEST_TIMEOUT_MS,
      topicData: [{ name: topic, partitionData: [{ index: 0, records }] }],
    };
    const attempt = async (): Promise<true | undefined> => {
      const leader = this.leaderOf(topic);
      const connection = leader === undefined ? undefined : await this.client.connect(leader.port);
      if (connection === undefined) return undefined;
      try {
        const answer = await connection.request(produceApi, 7, body, 2 * REQUEST_TIMEOUT_MS);
        return answer.responses[0]?.partitionResponses[0]?.errorCode === ErrorCode.NONE ? true : undefined;
      } finally {
        connection.close();
      }
    };
    await this.retry(attempt, limitMs, otherwise);
  }

  async configure(topic: string, configs: Readonly<Record<string, string>>): Promise<void> {
    const changes = Object.entries(configs).map(([name, value]) => ({ name, configOperation: 0, value }));
    const body = { resources: [{ resourceType: 2, resourceName: topic, configs: changes }], validateOnly: false };
    const alter = async (): Promise<true | undefined> => {
      const answer = await this.client.ask(incrementalAlterConfigsApi, 1, body);
      if (answer?.responses[0]?.errorCode === ErrorCode.NONE) return true;
      this.client.switchBroker();
      return undefined;
    };
    await this.retry(alter, FORM_MS, `The configs of ${topic} do not change`);
  }

  /** The replicas of the one partition, on the brokers that run. */
  machinesOf(topic: string): PartitionStateMachine[] {
    return this.nodes
      .map((node) => this.replicaOf(node, topic)?.stateMachine)
      .filter((machine) => machine instanceof PartitionStateMachine);
  }

  /** Makes one attempt, and switches brokers if it fails. Returns true if the topic is gone. */
  async askToDelete(name: string): Promise<true | undefined> {
    const body = { topics: [{ name, topicId: NO_TOPIC_ID }], topicNames: [], timeoutMs: REQUEST_TIMEOUT_MS };
    const answer = await this.client.ask(deleteTopicsApi, 6, body);
    const errorCode = answer?.responses[0]?.errorCode;
    if (errorCode === ErrorCode.NONE || errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) return true;
    this.client.switchBroker();
    return undefined;
  }

  /** Resolves when no broker knows the topic. */
  async deleteTopic(name: string): Promise<void> {
    await this.retry(() => this.askToDelete(name), FORM_MS, `Topic ${name} is not deleted`);
    await this.until(() => this.groupIdOf(name) === undefined, FORM_MS, `Topic ${name} is still there`);
  }

  /** The Raft group of the topic's only partition. */
  groupIdOf(topic: string): GroupId | undefined {
    for (const node of this.nodes) {
      const found = imageOf(node)?.topics.get(topic)?.partitions[0]?.groupId;
      if (found !== undefined) return found;
    }
    return undefined;
  }

  replicaOf(node: SimulatedNode, topic = CONSUMER_OFFSETS_TOPIC): RaftGroup | undefined {
    const id = this.groupIdOf(topic);
    return id === undefined ? undefined : node.driver?.get(id);
  }

  get controller(): SimulatedNode | undefined {
    return this.nodes.find(({ driver }) => driver?.get(METADATA_GROUP_ID)?.isReady);
  }

  /** The node among `some` that is a ready leader. */
  leaderOf(topic = CONSUMER_OFFSETS_TOPIC, some: readonly SimulatedNode[] = this.nodes): SimulatedNode | undefined {
    return some.find((node) => this.replicaOf(node, topic)?.isReady === true);
  }

  /** Resolves when `node` leads the first partition. */
  async moveLeader(topic: string, node: SimulatedNode): Promise<void> {
    const handOver = async (): Promise<true | undefined> => {
      const leader = this.leaderOf(topic);
      if (leader === node) return true;
      if (leader !== undefined) await this.replicaOf(leader, topic)!.transferLeadership(brokerId(node.brokerId));
      return undefined;
    };
    await this.retry(handOver, FORM_MS, `Broker ${node.brokerId} does not become the leader of ${topic}`);
  }

  /** Cuts all peer links in both directions. Clients can still connect. */
  isolate(node: SimulatedNode): void {
    for (const other of this.nodes) if (other !== node) this.cut(node, other);
  }

  /** Both ways. */
  cut(some: SimulatedNode, other: SimulatedNode): void {
    this.network.block(brokerId(some.brokerId), brokerId(other.brokerId));
    this.network.block(brokerId(other.brokerId), brokerId(some.brokerId));
  }
}

/** A CreateTopics request for one partition. */
export function creationOf(
  name: string,
  configs: readonly { name: string; value: string }[],
  brokerIds?: readonly number[],
) {
  const placed =
    brokerIds === undefined
      ? { numPartitions: 1, replicationFactor: IDS.length, assignments: [] }
      : { numPartitions: -1, replicationFactor: -1, assignments: [{ partitionIndex: 0, brokerIds }] };
  return { topics: [{ name, ...placed, configs }], timeoutMs: REQUEST_TIMEOUT_MS, validateOnly: false };
}
