import { type ISocketFactory, Kafka as PlainKafka } from 'kafkajs';

export interface SocketFactoryOptions {
  /**
   * How long a broker may be silent while a request waits. After half of this time it is probed on a second connection,
   * and it has the other half to respond. Then the other brokers are asked about it. Default: 2000.
   */
  readonly silenceMs?: number | undefined;
}

/**
 * A `socketFactory` that closes the connections to a frozen or unreachable broker, so that kafkajs refreshes
 * its metadata and retries at another one. Requests may wait for any time at a broker that responds to probes. A silent
 * broker that no other can replace gets 15 times `silenceMs`.
 */
export declare function createSocketFactory(options?: SocketFactoryOptions): ISocketFactory;

/**
 * kafkajs's client with the socket factory and the repairs that `flotilla/kafkajs/register` applies. Concurrent sends
 * share requests, an idempotent producer stores each record once and in order, and consumers follow their coordinator.
 */
export declare class Kafka extends PlainKafka {}
