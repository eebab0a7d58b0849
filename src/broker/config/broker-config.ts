import type { BrokerProperties } from './broker-properties.ts';
import type { Endpoint } from './endpoint.ts';
import type { NamedEndpoint } from './listener.ts';

export interface BrokerConfig extends BrokerProperties {
  /** The unparsed values that the file sets, for DescribeConfigs. */
  readonly fileValues: ReadonlyMap<string, string>;
  /** Per-listener overrides. Read them with `listenerProperty()`. */
  readonly listenerValues: ReadonlyMap<string, unknown>;
  /** The unresolved text of values that are references, such as `${directory:/run/secrets:tls.key}`. */
  readonly references: ReadonlyMap<string, string>;
  /** Addresses given to clients, in the order of `listeners`. Code that supports only one uses the first. */
  readonly advertised: readonly NamedEndpoint[];
  /** Address given to other brokers. */
  readonly raftAdvertised: Endpoint;
  /** This broker's share of the memory of its container or machine, if known. */
  readonly memoryBytes?: number;
}
