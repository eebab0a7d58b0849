/** Divides the file descriptor limit, so that connections are rejected before opening a file can fail. */

import type { BrokerConfig } from '../config/broker-config.ts';
import { HTTP_CONNECTIONS, REGISTRY_CONNECTIONS } from '../http/http-limits.ts';

/** Reserved for links between brokers, the reserve of client connections, short-lived files and the runtime. */
const OTHERS = 128;
/** With more active partitions than this, their files are constantly reopened. */
const PARTITION_FILES_MAX = 2_048;
/** The broker does not start with fewer. */
const SHARED_MIN = 64;

export interface DescriptorShares {
  readonly clientConnections: number;
  readonly partitionFiles: number;
  readonly httpConnections: number;
  /** Undefined without schema.registry.listener. */
  readonly registryConnections?: number | undefined;
}

/** Undefined: `descriptorsMax` is too small for a broker with this WAL. */
export function shareDescriptors(
  descriptorsMax: number,
  config: Pick<BrokerConfig, 'max.connections' | 'wal.max.bytes' | 'wal.segment.bytes'> &
    Partial<Pick<BrokerConfig, 'schema.registry.listener'>>,
): DescriptorShares | undefined {
  // The WAL may grow to twice `wal.max.bytes`.
  const walFiles = 2 * Math.ceil(config['wal.max.bytes'] / config['wal.segment.bytes']);
  const shared = descriptorsMax - OTHERS - walFiles;
  if (shared < SHARED_MIN) return undefined;
  const partitionFiles = Math.min(PARTITION_FILES_MAX, Math.floor(shared / 3));
  const httpConnections = Math.min(HTTP_CONNECTIONS.setBy, Math.floor(shared / 8));
  const registryConnections =
    config['schema.registry.listener'] && Math.min(REGISTRY_CONNECTIONS.setBy, Math.floor(shared / 8));
  const left = shared - partitionFiles - httpConnections - (registryConnections ?? 0);
  return {
    clientConnections: Math.min(config['max.connections'], left),
    partitionFiles,
    httpConnections,
    registryConnections,
  };
}
