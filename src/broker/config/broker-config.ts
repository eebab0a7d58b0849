import type { BrokerProperties } from './broker-properties.ts';
import type { Endpoint } from './endpoint.ts';
import type { NamedEndpoint } from './listener.ts';

export interface BrokerConfig extends BrokerProperties {
  /** What the file sets, as text; for DescribeConfigs. */
  readonly fileValues: ReadonlyMap<string, string>;
  /** What single listeners have instead, for `listenerProperty()`. */
  readonly listenerValues: ReadonlyMap<string, unknown>;
  /** What the file has where a value stands elsewhere: `${directory:/run/secrets:tls.key}`. */
  readonly references: ReadonlyMap<string, string>;
  /** Addresses given to clients, one for each listener and in their order; what knows of one only takes the first. */
  readonly advertised: readonly NamedEndpoint[];
  /** Address given to other brokers. */
  readonly raftAdvertised: Endpoint;
}
