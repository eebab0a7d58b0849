/** Turns the options that workers and queues share into clients. */
import { CLOSED } from '../client/connection.ts';
import { KafkaClient, type KafkaClientOptions } from '../client/kafka-client.ts';
import { parseEndpoint } from '../client/parse-endpoint.ts';
import type { Random } from '../std/environment.ts';
import { Secret } from '../std/secret.ts';
import type { NewClient } from './leader-link.ts';
import type { ClientOptions } from './queue.d.cts';

/** A process may open a queue for a single job, so it asks the next broker early if the first is silent. */
const TIMES = { timeoutMs: 15_000, hedgeMs: 200 };

export interface ClientMachine extends Pick<KafkaClientOptions, 'clock' | 'timers' | 'connect'> {
  readonly random: Random;
}

export function bootstrapOf({ brokers }: ClientOptions): KafkaClientOptions['bootstrap'] {
  return brokers.map((address) => parseEndpoint(address)!);
}

export function clientsFor(options: ClientOptions, { clock, timers, connect, random }: ClientMachine): NewClient {
  const { sasl, clientId = 'flotilla-queue' } = options;
  const bootstrap = bootstrapOf(options);
  const credentials = sasl && {
    mechanism: sasl.mechanism.toUpperCase(),
    user: sasl.username,
    password: new Secret(sasl.password),
  };
  const login = credentials && { credentials, random };
  return (onDisconnected) =>
    new KafkaClient({ clock, timers, connect, bootstrap, clientId, login, ...TIMES, onDisconnected });
}

/** A listener closes the connection of a client without TLS or SASL, and says nothing. */
export function suggestSecurity(error: Error, { ssl, sasl }: ClientOptions): never {
  const hints = [
    ssl ? [] : 'If the listener requires TLS, set the option ssl',
    sasl ? [] : 'If the listener requires authentication, set the option sasl',
  ].flat();
  throw error.cause === CLOSED ? new Error([error.message, ...hints].join('. '), { cause: error.cause }) : error;
}
