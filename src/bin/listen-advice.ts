import type { BrokerConfig } from '../broker/config/broker-config.ts';
import type { Endpoint } from '../broker/config/endpoint.ts';

type Config = Pick<BrokerConfig, 'listeners' | 'raft.listener' | 'http.listener' | 'schema.registry.listener'>;

/** Node's error for an address that cannot be bound does not say which of the broker's addresses that is. */
export function propertyThatFailed(error: Error, config: Config): string | undefined {
  const { syscall, port, hostname } = error as Error & { syscall?: string; port?: number; hostname?: string };
  const hasFailed = (address: Endpoint | undefined): boolean =>
    address !== undefined &&
    ((syscall === 'listen' && address.port === port) || (syscall === 'getaddrinfo' && address.host === hostname));
  const single = ['http.listener', 'raft.listener', 'schema.registry.listener'] as const;
  return config.listeners.some(hasFailed) ? 'listeners' : single.find((name) => hasFailed(config[name]));
}
