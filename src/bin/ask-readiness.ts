/** A health check for images that have no curl. */
import { get as getHttp } from 'node:http';
import { get as getHttps } from 'node:https';
import { text } from 'node:stream/consumers';
import type { BrokerConfig } from '../broker/config/broker-config.ts';
import { isWildcard } from '../broker/config/endpoint.ts';
import { messageOf } from '../std/message-of.ts';

const TIMEOUT_MS = 5_000;

/** Asks the brokers that run with this configuration on this machine. */
export function askReadiness(config: BrokerConfig): Promise<{ isReady: boolean; reason: string }> {
  const { host, port } = config['http.listener'];
  const get = config['http.security.protocol'] === 'SSL' ? getHttps : getHttp;
  // The request carries no secret, and the certificate need not name the local address.
  const options = {
    host: isWildcard(host) ? '127.0.0.1' : host,
    port,
    path: '/readyz/host',
    agent: false,
    rejectUnauthorized: false,
    signal: AbortSignal.timeout(TIMEOUT_MS),
  };
  return new Promise((resolve) => {
    const fail = (error: unknown): void =>
      resolve({ isReady: false, reason: `The broker does not respond on http.listener: ${messageOf(error)}` });
    get(options, (response) => {
      text(response).then((body) => resolve({ isReady: response.statusCode === 200, reason: body.trim() }), fail);
    }).on('error', fail);
  });
}
