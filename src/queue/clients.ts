/** Turns the options that workers and queues share into clients. */
import { CLOSED } from '../client/connection.ts';
import { type Endpoint, KafkaClient, type KafkaClientOptions } from '../client/kafka-client.ts';
import { parseEndpoint } from '../client/parse-endpoint.ts';
import type { Random, TimerHandle } from '../std/environment.ts';
import { Secret } from '../std/secret.ts';
import type { Prober } from './connections/prober.ts';
import { settingsKey } from './connections/settings-key.ts';
import { type Settings, SharedConnections } from './connections/shared-connections.ts';
import type { Held } from './connections/shared-values.ts';
import type { ClientOptions } from './queue.d.cts';

/** A process may open a queue for a single job, so it asks the next broker early if the first is silent. */
const TIMES = { timeoutMs: 15_000, hedgeMs: 200 };

export interface ClientMachine extends Pick<KafkaClientOptions, 'clock' | 'timers' | 'connect'> {
  readonly random: Random;
  /** The connections of the process. Without them, nothing is shared with other queues and workers. */
  readonly shared?: SharedConnections;
  /** Keeps the process from ending until it is cancelled, if timers and sockets do not. */
  readonly keepAlive?: () => TimerHandle;
}

export interface Clients {
  /** A client with connections of its own, for Produce and share sessions, whose state lives on the connection. */
  own(onDisconnected?: (error: Error) => void): KafkaClient;
  /** A client that borrows a shared connection for each request. */
  pooled(): KafkaClient;
  holdProber(broker: Endpoint): Held<Prober>;
}

export function bootstrapOf({ brokers }: ClientOptions): KafkaClientOptions['bootstrap'] {
  return brokers.map((address) => parseEndpoint(address)!);
}

export function clientsFor(options: ClientOptions, machine: ClientMachine): Clients {
  const { clock, timers, connect, random, shared = new SharedConnections(machine) } = machine;
  const { sasl, clientId = 'flotilla-queue' } = options;
  const bootstrap = bootstrapOf(options);
  const credentials = sasl && {
    mechanism: sasl.mechanism.toUpperCase(),
    user: sasl.username,
    password: new Secret(sasl.password),
  };
  const login = credentials && { credentials, random };
  const common = { clock, timers, connect, bootstrap, clientId, login, ...TIMES };
  const settings: Settings = {
    key: settingsKey({ ...options, clientId }),
    newClient: ({ clock, timers }, onDisconnected) => new KafkaClient({ ...common, clock, timers, onDisconnected }),
  };
  return {
    own: (onDisconnected) => new KafkaClient({ ...common, onDisconnected }),
    pooled: () => new KafkaClient({ ...common, newCarrier: () => shared.newCarrier(settings) }),
    holdProber: (broker) => shared.holdProber(settings, broker),
  };
}

/** A listener closes the connection of a client without TLS or SASL, and says nothing. */
export function suggestSecurity(error: Error, { ssl, sasl }: ClientOptions): never {
  const hints = [
    ssl ? [] : 'If the listener requires TLS, set the option ssl',
    sasl ? [] : 'If the listener requires authentication, set the option sasl',
  ].flat();
  throw error.cause === CLOSED ? new Error([error.message, ...hints].join('. '), { cause: error.cause }) : error;
}
