import type { ISocketFactory } from 'kafkajs';
import type { SocketFactoryOptions } from '../kafkajs.d.cts';
import { BrokerWatch } from './broker-watch.ts';
import { KnownBrokers } from './known-brokers.ts';
import { nameOf } from './open-socket.ts';

const SILENCE_MS_DEFAULT = 2_000;
const SILENCE_MS_MIN = 100;
const SILENCE_MS_MAX = 3_600_000;

/** kafkajs refreshes its metadata when a connection breaks, but not when a request times out. */
export function createSocketFactory({ silenceMs = SILENCE_MS_DEFAULT }: SocketFactoryOptions = {}): ISocketFactory {
  if (typeof silenceMs !== 'number' || !(silenceMs >= SILENCE_MS_MIN && silenceMs <= SILENCE_MS_MAX)) {
    throw new RangeError(`silenceMs must be a number from ${SILENCE_MS_MIN} to ${SILENCE_MS_MAX}, not ${silenceMs}`);
  }
  const watches = new Map<string, BrokerWatch>();
  const known = new KnownBrokers();
  return ({ host, port, ssl, onConnect }) => {
    const target = { host, port, ssl };
    const name = nameOf(target);
    const watch = watches.get(name) ?? new BrokerWatch(target, known, silenceMs, () => watches.delete(name));
    watches.set(name, watch);
    known.use(target);
    return watch.connect(target, onConnect);
  };
}
