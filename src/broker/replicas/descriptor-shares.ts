/**
 * Shares the descriptors that the process may have among clients, files and everything else, so that connections are refused before a file can not be opened.
 */
import type { BrokerConfig } from '../config/broker-config.ts';

/** Links to other brokers, what is read and written for a moment, and what the runtime itself has open. */
const OTHERS = 128;
/** Fewer than the partitions that are written to, and their files are opened and closed all the time. */
const PARTITION_FILES_MAX = 2_048;
const HTTP_CONNECTIONS_MAX = 256;
/** With less to share there is no use in starting. */
const SHARED_MIN = 64;

export interface DescriptorShares {
  readonly clientConnections: number;
  readonly partitionFiles: number;
  readonly httpConnections: number;
}

/** Undefined: `descriptorsMax` is too small for a broker with this WAL. */
export function shareDescriptors(
  descriptorsMax: number,
  config: Pick<BrokerConfig, 'max.connections' | 'wal.max.bytes' | 'wal.segment.bytes'>,
): DescriptorShares | undefined {
  // It may grow to twice its size.
  const walFiles = 2 * Math.ceil(config['wal.max.bytes'] / config['wal.segment.bytes']);
  const shared = descriptorsMax - OTHERS - walFiles;
  if (shared < SHARED_MIN) return undefined;
  const partitionFiles = Math.min(PARTITION_FILES_MAX, Math.floor(shared / 3));
  const httpConnections = Math.min(HTTP_CONNECTIONS_MAX, Math.floor(shared / 8));
  const clientConnections = Math.min(config['max.connections'], shared - partitionFiles - httpConnections);
  return { clientConnections, partitionFiles, httpConnections };
}
