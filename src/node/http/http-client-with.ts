import { createSecureContext } from 'node:tls';
import { clientTlsOf } from '../tls/client-tls-properties.ts';
import { NodeHttpClient } from './node-http-client.ts';

/** A client that trusts and presents the certificates of a Kafka client's `ssl.*` properties, if there are any. */
export function httpClientWith(properties: Readonly<Record<string, string>>): NodeHttpClient {
  const hasTls = Object.keys(properties).some((name) => name.startsWith('ssl.'));
  return new NodeHttpClient(hasTls ? { secureContext: createSecureContext(clientTlsOf(properties)) } : {});
}
