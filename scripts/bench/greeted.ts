import type { Connection } from '../../src/client/connection.ts';
import { apiVersionsApi } from '../../src/kafka-protocol/messages/api-versions.ts';

/**
 * Sends ApiVersions v0 ahead of the first request. Without it a broker takes the client for kafkajs, and forwards and
 * retries its requests instead of serving them as the leader or rejecting them.
 */
export function greeted(connection: Connection): Connection {
  // If the connection fails, the next request reports it.
  connection.request(apiVersionsApi, 0, {}).catch(() => undefined);
  return connection;
}
