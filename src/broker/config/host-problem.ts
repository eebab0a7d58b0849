import type { BrokerConfig } from './broker-config.ts';
import type { BrokerPropertyName } from './broker-properties.ts';
import { type Endpoint, isWildcard } from './endpoint.ts';
import { hostedId, ID_STEP } from './host-layout.ts';
import type { ConfigProblem } from './listener.ts';

const PORT_MAX = 65_535;

interface HostProblem extends ConfigProblem {
  readonly name: BrokerPropertyName;
}

/** The first of the ports that the brokers of a host take for one listener. */
type PortRange = Endpoint & { readonly name: BrokerPropertyName };

/** Why the ids and ports of further brokers cannot follow from those of the `first`. */
export function hostProblem(first: BrokerConfig): HostProblem | undefined {
  const count = first['brokers.per.host'];
  if (count === 1) return undefined;
  if (first['broker.host'] === undefined) {
    // No default: a host name can change with each container, or be the same on all machines.
    return {
      name: 'brokers.per.host',
      why: 'broker.host is not set, so one machine could get all replicas of a partition',
      allowed: '1, unless broker.host has a name that only this machine uses',
    };
  }
  const ranges = (name: BrokerPropertyName, ...endpoints: readonly Endpoint[]): PortRange[] =>
    endpoints.filter(({ port }) => port !== 0).map(({ host, port }) => ({ name, host, port }));
  const bound = [
    ...ranges('listeners', ...first.listeners),
    ...ranges('raft.listener', first['raft.listener']),
    ...ranges('http.listener', first['http.listener']),
    ...ranges('schema.registry.listener', ...[first['schema.registry.listener'] ?? []].flat()),
  ];
  const advertised = [
    ...ranges(first['advertised.listeners'] ? 'advertised.listeners' : 'listeners', ...first.advertised),
    ...ranges(first['raft.advertised.listener'] ? 'raft.advertised.listener' : 'raft.listener', first.raftAdvertised),
  ];
  return idProblem(first) ?? portProblem(bound, count) ?? portProblem(advertised, count) ?? voterProblem(first);
}

function idProblem({ 'node.id': nodeId, 'brokers.per.host': count }: BrokerConfig): HostProblem | undefined {
  if (nodeId < ID_STEP) return undefined;
  return {
    name: 'node.id',
    why: `With brokers.per.host=${count}, further brokers get ids in steps of ${ID_STEP}, which could be those of another host`,
    allowed: `0 to ${ID_STEP - 1}, or brokers.per.host=1`,
  };
}

function portProblem(ranges: readonly PortRange[], count: number): HostProblem | undefined {
  const ports = ({ port }: Endpoint): string => `ports ${port} to ${port + count - 1}`;
  for (const [position, range] of ranges.entries()) {
    const { name, host, port } = range;
    const needs = `With brokers.per.host=${count}, it needs ${ports(range)}`;
    if (port + count - 1 > PORT_MAX) return { name, why: needs, allowed: `a port up to ${PORT_MAX - count + 1}` };
    const other = ranges
      .slice(0, position)
      .find((each) => Math.abs(each.port - port) < count && mayBeSame(each.host, host));
    if (other === undefined) continue;
    return {
      name,
      why: `${needs}, and ${other.name === name ? 'another listener' : other.name} needs ${ports(other)}`,
      allowed: `ports that are at least ${count} apart`,
    };
  }
  return undefined;
}

function voterProblem(first: BrokerConfig): HostProblem | undefined {
  const name = 'controller.quorum.voters';
  const { host, port } = first.raftAdvertised;
  for (let index = 1; index < first['brokers.per.host']; index++) {
    const id = hostedId(first['node.id'], index);
    if (first[name].some(({ brokerId }) => brokerId === id)) {
      return {
        name,
        why: `Voter ${id} has the id of a further broker of this host (brokers.per.host)`,
        allowed: 'only the first broker of each host, with its node.id',
      };
    }
    const voter = first[name].find((each) => each.port === port + index && mayBeSame(each.host, host));
    if (voter === undefined) continue;
    return {
      name,
      why: `Voter ${voter.brokerId} has the Raft address of broker ${id} of this host (brokers.per.host)`,
      allowed: `ports that are at least ${first['brokers.per.host']} apart, for voters with one address`,
    };
  }
  return undefined;
}

function mayBeSame(left: string, right: string): boolean {
  const plain = (host: string): string => host.toLowerCase().replace(/^localhost$/, '127.0.0.1');
  return plain(left) === plain(right) || isWildcard(left) || isWildcard(right);
}
