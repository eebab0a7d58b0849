/**
 * A Kafka client on the simulated network, with pipelining and the lookup of leaders and coordinators. Callers choose
 * the API versions, so that seeds cover different ones.
 */
import { Connection } from '../../../src/client/connection.ts';
import { type Credentials, logIn } from '../../../src/client/log-in.ts';
import { RequestError } from '../../../src/client/request-error.ts';
import type { AnyApi, DecodedResponseOf, EncodableRequestOf } from '../../../src/kafka-protocol/api.ts';
import { apiVersionsApi } from '../../../src/kafka-protocol/messages/api-versions.ts';
import { findCoordinatorApi } from '../../../src/kafka-protocol/messages/find-coordinator.ts';
import { metadataApi } from '../../../src/kafka-protocol/messages/metadata.ts';
import { TOOL_CLIENT_ID } from '../../../src/kafka-protocol/tool-client-id.ts';
import type { SeededRandom } from '../../../src/std/seeded-random.ts';
import type { SimulatedTime } from '../simulated-clock.ts';
import type { SimulatedClientNetwork } from './simulated-client-network.ts';
import type { Tempo } from './tempo.ts';

const METADATA_VERSION = 10;
const FIND_COORDINATOR_VERSION = 2;
const SOFTWARE = { clientSoftwareName: 'simulated', clientSoftwareVersion: '1' };
const GROUP = 0;
const TRANSACTIONAL_ID = 1;

export interface VirtualClientOptions {
  readonly time: SimulatedTime;
  readonly network: SimulatedClientNetwork;
  readonly random: SeededRandom;
  /** Ports of all brokers. */
  readonly bootstrap: readonly number[];
  readonly requestTimeoutMs: number;
  /** Default: the workload's user. */
  readonly user?: string;
  readonly clientId?: string;
  readonly tempo: Tempo;
  /** Called when a broker sends an invalid response. */
  readonly broken: (error: unknown) => void;
}

export class VirtualClient {
  readonly options: VirtualClientOptions;
  readonly #leaders = new Map<string, number>();
  /** From the latest Metadata response. */
  readonly #leaderEpochs = new Map<string, number>();
  readonly #topicIds = new Map<string, string>();
  #connection: Connection | undefined;

  constructor(options: VirtualClientOptions) {
    this.options = options;
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.options.time.after(ms, () => resolve()));
  }

  /** A retry backoff. */
  rest(ms: number): Promise<void> {
    return this.sleep(ms * this.options.tempo.faultScale);
  }

  async connect(port: number): Promise<Connection | undefined> {
    const { network, time, broken, user, clientId = 'simulated' } = this.options;
    const socket = await network.connect(port, user).catch(() => undefined);
    if (socket === undefined) return undefined;
    const connection = new Connection(socket, { timers: time, clientId, broken });
    // As Java and librdkafka do. Without it brokers take the client for kafkajs.
    connection.request(apiVersionsApi, 3, SOFTWARE).catch(() => undefined);
    return network.login === undefined ? connection : this.#logIn(connection, network.login);
  }

  async #logIn(connection: Connection, credentials: Credentials): Promise<Connection | undefined> {
    const { random, requestTimeoutMs, broken } = this.options;
    try {
      await logIn(connection, credentials, { random, timeoutMs: requestTimeoutMs });
      return connection;
    } catch (error) {
      connection.close();
      // The credentials are valid, so a rejection is a bug.
      if (error instanceof RequestError) broken(error);
      return undefined;
    }
  }

  /** A client like this one that brokers take for the command line. */
  asTool(): VirtualClient {
    return new VirtualClient({ ...this.options, clientId: TOOL_CLIENT_ID });
  }

  /** Asks any broker, once. Undefined without a response. */
  async ask<A extends AnyApi>(
    api: A,
    version: number,
    body: EncodableRequestOf<A>,
    timeoutMs = this.options.requestTimeoutMs,
  ): Promise<DecodedResponseOf<A> | undefined> {
    const { random, bootstrap } = this.options;
    if (this.#connection?.isOpen !== true) this.#connection = await this.connect(random.pick(bootstrap));
    const connection = this.#connection;
    if (connection === undefined) return undefined;
    try {
      return await connection.request(api, version, body, timeoutMs);
    } catch {
      return undefined;
    }
  }

  /** The next request goes to a random broker. */
  switchBroker(): void {
    this.#connection?.close();
    this.#connection = undefined;
  }

  /** The leader's port, or undefined if it is unknown. */
  async leaderOf(topic: string, partition: number): Promise<number | undefined> {
    const known = this.#leaders.get(`${topic}/${partition}`);
    if (known !== undefined) return known;
    const answer = await this.ask(metadataApi, METADATA_VERSION, {
      topics: [{ name: topic }],
      allowAutoTopicCreation: false,
    });
    if (answer === undefined) return undefined;
    const ports = new Map(answer.brokers.map(({ nodeId, port }) => [nodeId, port]));
    for (const { partitionIndex, leaderId, leaderEpoch } of answer.topics[0]?.partitions ?? []) {
      const port = ports.get(leaderId);
      if (port === undefined) continue;
      this.#leaders.set(`${topic}/${partitionIndex}`, port);
      this.#leaderEpochs.set(`${topic}/${partitionIndex}`, leaderEpoch);
      this.#topicIds.set(topic, answer.topics[0]!.topicId);
    }
    const found = this.#leaders.get(`${topic}/${partition}`);
    if (found === undefined) this.switchBroker();
    return found;
  }

  /** -1 until a leader is known. */
  leaderEpochOf(topic: string, partition: number): number {
    return this.#leaderEpochs.get(`${topic}/${partition}`) ?? -1;
  }

  /** Undefined until a leader is known. */
  topicIdOf(topic: string): string | undefined {
    return this.#topicIds.get(topic);
  }

  forgetLeader(topic: string, partition: number): void {
    this.#leaders.delete(`${topic}/${partition}`);
    // The broker that named this leader may have stale metadata.
    if (this.options.random.chance(0.5)) this.switchBroker();
  }

  /** `key` is a group id or a transactional id. */
  async coordinatorOf(key: string, keyType = GROUP): Promise<number | undefined> {
    const answer = await this.ask(findCoordinatorApi, FIND_COORDINATOR_VERSION, { key, keyType });
    if (answer === undefined || answer.errorCode !== 0) {
      this.switchBroker();
      return undefined;
    }
    return answer.port;
  }

  close(): void {
    this.switchBroker();
  }
}

/** One connection to the leader of a partition or the coordinator of a group, found again when it is lost. */
export class RoutedConnection {
  readonly #client: VirtualClient;
  readonly #find: () => Promise<number | undefined>;
  readonly #lost: () => void;
  #connection: Connection | undefined;
  #opening: Promise<Connection | undefined> | undefined;

  constructor(client: VirtualClient, find: () => Promise<number | undefined>, lost: () => void = () => undefined) {
    this.#client = client;
    this.#find = find;
    this.#lost = lost;
  }

  static toLeader(client: VirtualClient, topic: string, partition: number): RoutedConnection {
    return new RoutedConnection(
      client,
      () => client.leaderOf(topic, partition),
      () => client.forgetLeader(topic, partition),
    );
  }

  static toCoordinator(client: VirtualClient, group: string): RoutedConnection {
    return new RoutedConnection(client, () => client.coordinatorOf(group));
  }

  static toTransactionCoordinator(client: VirtualClient, transactionalId: string): RoutedConnection {
    return new RoutedConnection(client, () => client.coordinatorOf(transactionalId, TRANSACTIONAL_ID));
  }

  get(): Promise<Connection | undefined> {
    if (this.#connection?.isOpen === true) return Promise.resolve(this.#connection);
    this.#opening ??= this.#open().finally(() => {
      this.#opening = undefined;
    });
    return this.#opening;
  }

  async #open(): Promise<Connection | undefined> {
    const port = await this.#find();
    if (port === undefined) return undefined;
    this.#connection = await this.#client.connect(port);
    if (this.#connection === undefined) this.lose();
    return this.#connection;
  }

  lose(): void {
    this.close();
    this.#lost();
  }

  close(): void {
    this.#connection?.close();
    this.#connection = undefined;
  }
}
