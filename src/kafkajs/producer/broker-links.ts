/**
 * The bug: kafkajs's pool waits for a silent broker before it uses the others, reads the rest of an old response after a
 * reconnect, and reports only the first error of a response.
 *
 * These are still kafkajs's connections, with the application's TLS, SASL, timeouts and events. One that has failed is
 * never used again.
 */
import type { Endpoint, Metadata } from '../../client/kafka-client.ts';
import type { AnyApi, Api, DecodedResponseOf, EncodableRequestOf } from '../../kafka-protocol/api.ts';
import { ByteReader } from '../../kafka-protocol/byte-reader.ts';
import { ByteWriter } from '../../kafka-protocol/byte-writer.ts';
import { entryOf } from '../../std/entry-of.ts';
import type { Broker, Cluster, Encoder, Errors, KafkajsError, Load, Modules } from '../internals.ts';
import { nameOf } from '../sockets/open-socket.ts';

/** Flotilla gives a gateway to older versions of Metadata and Produce, and the socket factory reads no newer Metadata. */
const VERSION_MAX = 8;

interface Link {
  broker?: Broker;
  connected?: Promise<Broker>;
  hasConnected: boolean;
}

export class BrokerLinks {
  readonly #cluster: Cluster;
  readonly #errors: Errors;
  readonly #Encoder: Modules['protocol/encoder'];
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
    this.#Encoder = load('protocol/encoder');
  }

  get brokerCount(): number {
    return this.#addresses.size;
  }

  learn(brokers: Metadata['brokers']): void {
    if (brokers.length > this.brokerCount / 2) this.#addresses.clear();
    for (const broker of brokers) this.#addresses.set(broker.nodeId, broker);
  }

  /** Takes over the connection that `producer.connect()` has opened. */
  adopt(broker: Broker): void {
    if (broker === this.#seed) return;
    this.#seed = broker;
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
      const isHarmless =
        kind === 'KafkaJSProtocolError' || (!this.#hasSequences && kind === 'KafkaJSRequestTimeoutError');
      if (!isHarmless || !link.hasConnected) this.#close(name, link);
      throw error;
    }
  }

  /** Error codes stay in the response. */
  send<A extends AnyApi>(broker: Broker, api: A, body: EncodableRequestOf<A>): Promise<DecodedResponseOf<A>> {
    const { key, name, versions, request, response } = api as unknown as Api;
    const version = Math.min(VERSION_MAX, versions.max, broker.versions[key]?.maxVersion ?? 0);
    // kafkajs's headers end before the tagged fields.
    const hasTags = request.isFlexible(version);
    const encode = (): Encoder => {
      const writer = new ByteWriter();
      if (hasTags) writer.uvarint(0);
      request.write(writer, body as never, version);
      return this.encoderOf(Buffer.concat(writer.finish()));
    };
    const decode = (payload: Buffer): object => {
      const reader = new ByteReader(payload);
      if (hasTags) reader.skipTaggedFields();
      const decoded = response.read(reader, version);
      return { ...decoded, clientSideThrottleTime: decoded.throttleTimeMs };
    };
    return broker.connectionPool.send({
      request: { apiKey: key, apiName: name, apiVersion: version, encode },
      response: { decode, parse: (decoded: object) => decoded },
    }) as Promise<DecodedResponseOf<A>>;
  }

  encoderOf(bytes: Buffer): Encoder {
    return Object.assign(new this.#Encoder(1), { buf: bytes, offset: bytes.length });
  }

  closeAll(): void {
    this.#closeCount++;
    for (const [name, link] of this.#links) this.#close(name, link);
  }

  async #connect({ host, port }: Endpoint, link: Link): Promise<Broker> {
    const { connectionPoolBuilder, brokerPool, rootLogger } = this.#cluster;
    const name = nameOf({ host, port });
    const connectionPool = await connectionPoolBuilder.build({ host, port });
    link.broker = brokerPool.createBroker({ connectionPool, logger: rootLogger });
    await link.broker.connect();
    if (this.#links.get(name) !== link) throw this.#closedError(name);
    link.hasConnected = true;
    return link.broker;
  }

  #close(name: string, link: Link): void {
    if (this.#links.get(name) === link) this.#links.delete(name);
    for (const connection of link.broker?.connectionPool.pool ?? []) connection.rejectRequests(this.#closedError(name));
    void link.broker?.disconnect();
  }

  #closedError(broker: string): Error {
    return new this.#errors.KafkaJSConnectionError('Closed connection', { broker });
  }
}

function isOpen({ hasConnected, broker }: Link): boolean {
  return hasConnected && broker!.connectionPool.isConnected();
}
