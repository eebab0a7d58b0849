import { formatEndpoint } from '../../std/format-endpoint.ts';
import type { BrokerConfig } from './broker-config.ts';
import type { BrokerPropertyName } from './broker-properties.ts';
import type { Endpoint } from './endpoint.ts';
import { hostedFolder, hostedId } from './host-layout.ts';
import type { NamedEndpoint } from './listener.ts';

/** The properties in which broker `index` of a host differs from the `first`. Undefined means that it has none. */
export function hostedValues(
  first: BrokerConfig,
  index: number,
): Partial<Record<BrokerPropertyName, string | undefined>> {
  const id = hostedId(first['node.id'], index);
  const address = ({ host, port }: Endpoint): string => formatEndpoint({ host, port: port === 0 ? 0 : port + index });
  const listeners = (list: readonly NamedEndpoint[]): string =>
    list.map((listener) => `${listener.name}://${address(listener)}`).join(',');
  const folder = (path: string): string => `${path.replace(/\/+$/, '')}/${hostedFolder(id)}`;
  const { 'advertised.listeners': advertised, 'wal.dir': wal, 'audit.log.file': audit } = first;
  const registry = first['schema.registry.listener'];
  return {
    'node.id': `${id}`,
    listeners: listeners(first.listeners),
    'advertised.listeners': advertised && listeners(advertised),
    'raft.listener': address(first['raft.listener']),
    // Always set, because the first broker may have taken its host from the list of voters.
    'raft.advertised.listener': address(first.raftAdvertised),
    'http.listener': address(first['http.listener']),
    'schema.registry.listener': registry && address(registry),
    'log.dirs': folder(first['log.dirs']),
    'wal.dir': wal && folder(wal),
    'audit.log.file': audit && auditFile(audit, id),
    // One broker recovers the metadata for all.
    'recovery.lost.directory.ids': undefined,
  };
}

/** audit.log becomes audit-1001.log. */
function auditFile(path: string, id: number): string {
  return path.replace(/(?<=[^/\\])(\.[^./\\]*)?$/, `-${id}$1`);
}
