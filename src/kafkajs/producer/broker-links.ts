/**
 * The bug: kafkajs's pool waits for a silent broker before it uses the others, reads the rest of an old response after a
 * reconnect, and reports only the first error of a response.
 *
 * These are still kafkajs's connections, with the application's TLS, SASL, timeouts and events. One that has failed is
 * never used again.
 */
import type { Endpoint, Metadata } from '../../client/kafka-client.ts';
import { entryOf } from '../../std/entry-of.ts';
import type { Broker, Cluster, Errors, KafkajsError, Load } from '../internals.ts';
import { nameOf } from '../sockets/open-socket.ts';
import { repairSlowLink } from './slow-link.ts';

interface Link {
  broker?: Broker;
  connected?: Promise<Broker>;
  hasConnected: boolean;
}

export class BrokerLinks {
  /** The application's options, which only kafkajs's connections know. */
  readonly limits = { requestTimeoutMs: 0, inFlightMax: Number.POSITIVE_INFINITY };
  /** Undefined before the first lookup. */
  clusterId: string | null | undefined;
  readonly #cluster: Cluster;
  readonly #errors: Errors;
  /** Without sequence numbers, only the same connection keeps a retry after the request that has timed out. */
  readonly #hasSequences: boolean;
  readonly #links = new Map<string, Link>();
  /** By broker id. A short list does not replace these, because an isolated broker lists only its own side. */
  readonly #addresses = new Map<number, Endpoint>();
  #seed: Broker | undefined;
  #turn = 0;
  #closeCount = 0;

  constructor(cluster: Cluster, load: Load, hasSequences: boolean) {
    this.#hasSequences = hasSequences;
    this.#cluster = cluster;
    this.#errors = load('errors');
  }

  get brokerCount(): number {
    return this.#addresses.size;
  }

  get brokerNames(): string[] {
    return Array.from(this.#addresses.values(), nameOf);
  }

  learn({ brokers, clusterId }: Metadata): void {
    this.clusterId = clusterId;
    if (brokers.length > this.brokerCount / 2) this.#addresses.clear();
    for (const broker of brokers) this.#addresses.set(broker.nodeId, broker);
  }

  /** Takes over the connection that `producer.connect()` has opened. */
  adopt(broker: Broker): void {
    if (broker === this.#seed) return;
    this.#seed = broker;
    this.#prepare(broker);
    const link = { broker, connected: Promise.resolve(broker), hasConnected: true };
    entryOf(this.#links, nameOf(broker.connectionPool), () => link);
  }

  /** Where to send a request that any broker can serve. Retries take all brokers and seeds in turn. */
  async anyBroker(isRetry: boolean): Promise<Endpoint> {
    const open = isRetry ? [] : [...this.#links.values()].filter(isOpen);
    const turn = this.#turn++;
    if (open.length > 0) return open[turn % open.length]!.broker!.connectionPool;
    const closeCount = this.#closeCount;
    const known = [...this.#addresses.values()][turn % (this.brokerCount + 1)];
    const address = known ?? (await this.#cluster.connectionPoolBuilder.build());
    // A connection that is opened after `disconnect()` would keep the process alive.
    if (closeCount !== this.#closeCount) throw this.#closedError(nameOf(address));
    return address;
  }

  /** `work` starts once the broker is connected. */
  async use<T>(address: Endpoint, work: (broker: Broker) => Promise<T>): Promise<T> {
    const name = nameOf(address);
    const known = this.#links.get(name);
    if (known?.hasConnected && !isOpen(known)) this.#close(name, known);
    const link = entryOf(this.#links, name, (): Link => ({ hasConnected: false }));
    try {
      link.connected ??= this.#connect(address, link);
      return await work(await link.connected);
    } catch (error) {
      const { name: kind } = error as KafkajsError;
      const isTimeout = kind === 'KafkaJSRequestTimeoutError';
      const isHarmless = kind === 'KafkaJSProtocolError' || (isTimeout && !this.#hasSequences);
      if (!isHarmless || !link.hasConnected) this.#close(name, link, isTimeout);
      throw error;
    }
  }

  closeAll(): void {
    this.#closeCount++;
    this.#addresses.clear();
    this.clusterId = undefined;
    for (const [name, link] of this.#links) this.#close(name, link);
  }

  async #connect({ host, port }: Endpoint, link: Link): Promise<Broker> {
    const { connectionPoolBuilder, brokerPool, rootLogger } = this.#cluster;
    const name = nameOf({ host, port });
    const connectionPool = await connectionPoolBuilder.build({ host, port });
    link.broker = brokerPool.createBroker({ connectionPool, logger: rootLogger });
    this.#prepare(link.broker);
    await link.broker.connect();
    if (this.#links.get(name) !== link) throw this.#closedError(name);
    link.hasConnected = true;
    return link.broker;
  }

  #prepare({ connectionPool }: Broker): void {
    for (const { requestQueue: queue } of connectionPool.pool) {
      repairSlowLink(queue);
      this.limits.requestTimeoutMs = queue.requestTimeout;
      this.limits.inFlightMax = queue.maxInFlightRequests ?? Number.POSITIVE_INFINITY;
      // Each partition keeps this limit itself, except for calls with `acks: 0`.
      queue.maxInFlightRequests = null;
    }
  }

  /** The rest of a request that has timed out would compete with its retry for a slow link. */
  #close(name: string, link: Link, dropsUnsent = false): void {
    if (this.#links.get(name) === link) this.#links.delete(name);
    for (const connection of link.broker?.connectionPool.pool ?? []) {
      connection.rejectRequests(this.#closedError(name));
      if (dropsUnsent) connection.socket?.destroy();
    }
    void link.broker?.disconnect();
  }

  #closedError(broker: string): Error {
    return new this.#errors.KafkaJSConnectionError('Closed connection', { broker });
  }
}

function isOpen({ hasConnected, broker }: Link): boolean {
  return hasConnected && broker!.connectionPool.isConnected();
}
