/** What the checks of large data share: a healthy cluster with small budgets, and clients that fill its topics. */
import { PartitionStateMachine } from '../../../../src/broker/partition/partition-state-machine.ts';
import { ErrorCode } from '../../../../src/kafka-protocol/error-codes.ts';
import { createTopicsApi } from '../../../../src/kafka-protocol/messages/create-topics.ts';
import { incrementalAlterConfigsApi } from '../../../../src/kafka-protocol/messages/incremental-alter-configs.ts';
import { produceApi } from '../../../../src/kafka-protocol/messages/produce.ts';
import { encodeRecordBatch } from '../../../../src/kafka-protocol/records.ts';
import type { RaftGroup } from '../../../../src/raft/raft-group.ts';
import type { SeededRandom } from '../../../../src/std/seeded-random.ts';
import { Violation } from '../../raft-oracle.ts';
import type { SimulatedTime } from '../../simulated-clock.ts';
import { newestImage } from '../node-image.ts';
import type { SimulatedNode } from '../simulated-node.ts';
import { RoutedConnection, VirtualClient, type VirtualClientOptions } from '../virtual-client.ts';

const RESOURCE = { topic: 2, broker: 4 };
const REQUEST_TIMEOUT_MS = 10_000;
const SETUP_MS = 120_000;
const POLL_MS = 50;

export type Configs = Readonly<Record<string, string>>;

export interface LargeRecord {
  readonly key?: string;
  readonly value: string | Uint8Array | null;
}

export class LargeStage {
  readonly nodes: readonly SimulatedNode[];
  readonly time: SimulatedTime;
  readonly random: SeededRandom;
  readonly #options: VirtualClientOptions;
  readonly #client: VirtualClient;
  readonly #leaders = new Map<string, RoutedConnection>();

  constructor(options: VirtualClientOptions, nodes: readonly SimulatedNode[]) {
    this.nodes = nodes;
    this.time = options.time;
    this.random = options.random;
    this.#options = { ...options, requestTimeoutMs: REQUEST_TIMEOUT_MS };
    this.#client = this.newClient();
  }

  newClient(): VirtualClient {
    return new VirtualClient({ ...this.#options, random: this.random.fork() });
  }

  sleep(ms: number): Promise<void> {
    return this.#client.sleep(ms);
  }

  async until(isDone: () => boolean | Promise<boolean>, limitMs: number, otherwise: () => string): Promise<void> {
    const untilMs = this.time.now + limitMs;
    while (!(await isDone())) {
      if (this.time.now > untilMs) throw new Violation(`${otherwise()} after ${Math.round(limitMs)} ms`);
      await this.sleep(POLL_MS);
    }
  }

  /** `replicas` has the brokers of each partition. */
  async createTopic(name: string, replicas: readonly (readonly SimulatedNode[])[], configs: Configs): Promise<void> {
    const topic = {
      name,
      numPartitions: -1,
      replicationFactor: -1,
      assignments: replicas.map((nodes, partitionIndex) => ({
        partitionIndex,
        brokerIds: nodes.map(({ brokerId }) => brokerId),
      })),
      configs: listOf({ 'retention.ms': '-1', 'min.insync.replicas': '1', 'compression.type': 'producer', ...configs }),
    };
    const create = async (): Promise<boolean> => {
      const request = { topics: [topic], timeoutMs: REQUEST_TIMEOUT_MS, validateOnly: false };
      const errorCode = (await this.#client.ask(createTopicsApi, 4, request))?.topics[0]?.errorCode;
      return errorCode === ErrorCode.NONE || errorCode === ErrorCode.TOPIC_ALREADY_EXISTS;
    };
    await this.until(create, SETUP_MS, () => `Topic ${name} is not created`);
  }

  configure(kind: keyof typeof RESOURCE, resourceName: string, values: Configs): Promise<void> {
    const configs = listOf(values).map((config) => ({ ...config, configOperation: 0 }));
    const request = { resources: [{ resourceType: RESOURCE[kind], resourceName, configs }], validateOnly: false };
    const alter = async (): Promise<boolean> => {
      const response = await this.#client.ask(incrementalAlterConfigsApi, 1, request);
      if (response?.responses[0]?.errorCode === ErrorCode.NONE) return true;
      this.#client.switchBroker();
      return false;
    };
    return this.until(alter, SETUP_MS, () => `The ${kind} ${resourceName} does not get its configs`);
  }

  /** Sends one batch until it is acknowledged. */
  append(name: string, index: number, values: readonly LargeRecord[]): Promise<void> {
    const leader = this.#leaders.get(`${name}-${index}`) ?? RoutedConnection.toLeader(this.#client, name, index);
    this.#leaders.set(`${name}-${index}`, leader);
    const send = async (): Promise<boolean> => {
      const records = encodeRecordBatch(
        values.map(({ key, value }) => ({
          timestamp: this.time.wallMs(),
          key: key === undefined ? null : Buffer.from(key),
          value: typeof value === 'string' ? Buffer.from(value) : value,
        })),
      );
      const topicData = [{ name, partitionData: [{ index, records }] }];
      const request = { acks: -1, timeoutMs: REQUEST_TIMEOUT_MS, topicData };
      const connection = await leader.get();
      const response = await connection?.request(produceApi, 9, request, REQUEST_TIMEOUT_MS).catch(() => undefined);
      if (response?.responses[0]?.partitionResponses[0]?.errorCode === ErrorCode.NONE) return true;
      leader.lose();
      return false;
    };
    return this.until(send, SETUP_MS, () => `${name}-${index} acknowledges nothing`);
  }

  topicIdOf(topic: string): string {
    return newestImage(this.nodes)!.topics.get(topic)!.topicId;
  }

  /** Undefined while the broker is down or frozen. */
  groupOn(node: SimulatedNode, topic: string, partition = 0): RaftGroup | undefined {
    const groupId = newestImage(this.nodes)?.topics.get(topic)?.partitions[partition]?.groupId;
    return groupId === undefined ? undefined : node.driver?.get(groupId);
  }

  machineOn(node: SimulatedNode, topic: string, partition = 0): PartitionStateMachine | undefined {
    const machine = this.groupOn(node, topic, partition)?.stateMachine;
    return machine instanceof PartitionStateMachine ? machine : undefined;
  }

  leaderOf(topic: string, partition = 0): SimulatedNode | undefined {
    return this.nodes.find((node) => this.groupOn(node, topic, partition)?.isReady === true);
  }

  async restart(node: SimulatedNode): Promise<void> {
    node.crash(this.random, this.random.chance(0.5));
    node.start();
    await this.until(
      () => node.state === 'running',
      SETUP_MS,
      () => `Broker ${node.brokerId} does not start`,
    );
  }
}

/** Long work may move only a stated multiple of its size. */
export function expectWithin(what: string, movedBytes: number, sizeBytes: number, multiple: number): void {
  if (movedBytes <= multiple * sizeBytes) return;
  throw new Violation(`${what} ${movedBytes} bytes for a size of ${sizeBytes}, which is more than ${multiple} times`);
}

function listOf(configs: Configs): { name: string; value: string }[] {
  return Object.entries(configs).map(([name, value]) => ({ name, value }));
}
