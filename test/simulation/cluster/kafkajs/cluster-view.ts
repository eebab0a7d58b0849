/** What a kafkajs client knows of its cluster: a seed, the brokers, and the last Metadata. */
import { ErrorCode } from '../../../../src/kafka-protocol/error-codes.ts';
import { findCoordinatorApi } from '../../../../src/kafka-protocol/messages/find-coordinator.ts';
import { metadataApi } from '../../../../src/kafka-protocol/messages/metadata.ts';
import { asFailure, ClientFailure, throwFirstError } from './client-failure.ts';
import type { ClientProcess } from './client-process.ts';
import { KnownBroker } from './known-broker.ts';

const TRANSACTIONAL_ID = 1;

export interface Routes {
  /** By topic, then by partition: the node id of the leader. */
  readonly leaders: ReadonlyMap<string, readonly number[]>;
  /** The partitions whose leader is listed as offline, for which kafkajs ignores its preferred replica. */
  readonly suspended: ReadonlySet<string>;
  readonly listed: readonly number[];
  readonly controllerId: number;
  /** For the checks only: the broker that answered had to name a gateway. */
  readonly isPromised: boolean;
}

/** Called for each Metadata request. The returned function takes the response and computes `isPromised`. */
export type MetadataWatch = (port: number) => (leaders: Routes['leaders']) => boolean;

export class ClusterView {
  readonly process: ClientProcess;
  readonly #topics: readonly string[];
  readonly #watch: MetadataWatch;
  readonly #brokers = new Map<number, KnownBroker>();
  #seed: KnownBroker | undefined;
  #seeds = 0;
  #routes: Routes | undefined;
  #expiresMs = Number.NEGATIVE_INFINITY;
  #connecting: Promise<void> | undefined;
  #refreshing: Promise<void> | undefined;

  constructor(process: ClientProcess, topics: readonly string[], watch: MetadataWatch) {
    this.process = process;
    this.#topics = topics;
    this.#watch = watch;
  }

  get isConnected(): boolean {
    return this.#seed?.isConnected === true || [...this.#brokers.values()].some(({ isConnected }) => isConnected);
  }

  get nodeIds(): number[] {
    return [...this.#brokers.keys()].sort();
  }

  get knownRoutes(): Routes | undefined {
    return this.#routes;
  }

  get routes(): Routes {
    if (this.#routes === undefined) throw new ClientFailure('unknownTopic', 'No metadata yet');
    return this.#routes;
  }

  connect(): Promise<void> {
    this.#connecting ??= this.#connectSeed().finally(() => {
      this.#connecting = undefined;
    });
    return this.#connecting;
  }

  /** Callers share a refresh that is under way. */
  refresh(): Promise<void> {
    this.#refreshing ??= this.#refresh().finally(() => {
      this.#refreshing = undefined;
    });
    return this.#refreshing;
  }

  async refreshIfOld(): Promise<void> {
    if (this.process.options.time.wallMs() > this.#expiresMs) await this.refresh();
  }

  /** The next Metadata brings the broker back as a new object. */
  forget(port: number | undefined): void {
    const broker = [...this.#brokers.values()].find((known) => known.port === port);
    if (broker === undefined) return;
    this.#brokers.delete(broker.nodeId!);
    this.#expiresMs = Number.NEGATIVE_INFINITY;
    if (this.#seed?.nodeId === broker.nodeId) [this.#seed] = this.#shuffled();
  }

  /** Connected. If it is unknown or unreachable, the metadata is refreshed before this rejects. */
  async broker(nodeId: number): Promise<KnownBroker> {
    try {
      const broker = this.#brokers.get(nodeId);
      if (broker === undefined) throw new ClientFailure('unknownBroker', `Broker ${nodeId} is not in the metadata`);
      await this.#connectTo(broker);
      return broker;
    } catch (error) {
      if (['unknownBroker', 'unreachable'].includes(asFailure(error).kind)) await this.refresh();
      throw error;
    }
  }

  /** Looked up again for every request to it. */
  transactionCoordinator(key: string): Promise<KnownBroker> {
    return this.process.retry(
      async () => this.broker(await this.#findCoordinator(key)),
      ({ kind }) => kind === 'unknownBroker' || kind === 'unreachable',
    );
  }

  async #findCoordinator(key: string): Promise<number> {
    for (const broker of this.#shuffled()) {
      await this.#connectTo(broker);
      const ask = async (): Promise<number> => {
        const { errorCode, nodeId } = await broker.request(findCoordinatorApi, 2, { key, keyType: TRANSACTIONAL_ID });
        throwFirstError([errorCode]);
        return nodeId;
      };
      const found = await this.process
        .retry(ask, ({ errorCode }) => errorCode === ErrorCode.COORDINATOR_NOT_AVAILABLE)
        .catch(asFailure);
      if (typeof found === 'number') return found;
    }
    throw new ClientFailure('final', `No broker names the coordinator of ${key}`);
  }

  #connectTo(broker: KnownBroker): Promise<void> {
    return this.process.retry(
      () => broker.connect(),
      ({ kind, isRetriable }) => isRetriable && kind !== 'unreachable',
    );
  }

  async #connectSeed(): Promise<void> {
    if (this.isConnected) return;
    await this.process.retry(async () => {
      this.#seed ??= this.#nextSeed();
      try {
        await this.#seed.connect();
      } catch (error) {
        if (asFailure(error).kind === 'unreachable') this.#seed = this.#nextSeed();
        throw error;
      }
    });
  }

  #nextSeed(): KnownBroker {
    const { bootstrap } = this.process.options;
    return new KnownBroker(this.process, bootstrap[this.#seeds++ % bootstrap.length]!);
  }

  async #anyBroker(): Promise<KnownBroker> {
    const brokers = this.#shuffled();
    const connected = brokers.find(({ isConnected }) => isConnected);
    if (connected !== undefined) return connected;
    for (const broker of brokers) {
      if ((await this.#connectTo(broker).catch(asFailure)) === undefined) return broker;
    }
    await this.connect();
    return this.#seed ?? this.#anyBroker();
  }

  async #refresh(): Promise<void> {
    const broker = await this.#anyBroker();
    const listed = await this.process.retry(
      () => this.#askMetadata(broker),
      ({ errorCode }) => errorCode === ErrorCode.LEADER_NOT_AVAILABLE,
    );
    for (const { nodeId, port } of listed) {
      if (this.#brokers.has(nodeId)) continue;
      const known = this.#seed?.port === port ? this.#seed : new KnownBroker(this.process, port, nodeId);
      known.nodeId = nodeId;
      this.#brokers.set(nodeId, known);
    }
    const unlisted = [...this.#brokers].filter(([id]) => !listed.some(({ nodeId }) => nodeId === id));
    await Promise.all(unlisted.map(([id, gone]) => gone.disconnect().then(() => this.#brokers.delete(id))));
  }

  async #askMetadata(broker: KnownBroker) {
    const { time, settings } = this.process.options;
    const answered = this.#watch(broker.port);
    const request = { topics: this.#topics.map((name) => ({ name })), allowAutoTopicCreation: true };
    const { brokers, topics, controllerId } = await broker.request(metadataApi, 6, request);
    throwFirstError([...topics, ...topics.flatMap(({ partitions }) => partitions)].map(({ errorCode }) => errorCode));
    const leaders = new Map(
      topics.map(({ name, partitions }) => [
        name!,
        partitions.toSorted((a, b) => a.partitionIndex - b.partitionIndex).map(({ leaderId }) => leaderId),
      ]),
    );
    const suspended = topics.flatMap(({ name, partitions }) =>
      partitions
        .filter(({ offlineReplicas, leaderId }) => offlineReplicas.includes(leaderId))
        .map(({ partitionIndex }) => `${name}-${partitionIndex}`),
    );
    const listed = brokers.map(({ nodeId }) => nodeId);
    this.#routes = { leaders, suspended: new Set(suspended), listed, controllerId, isPromised: answered(leaders) };
    this.#expiresMs = time.wallMs() + settings.metadataMaxAgeMs;
    return brokers;
  }

  #shuffled(): KnownBroker[] {
    return this.process.options.random.shuffle([...this.#brokers.values()]);
  }
}
