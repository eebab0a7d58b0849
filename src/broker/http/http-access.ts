/** Authentication on the HTTP listener, by token or client certificate. */
import { createHash, timingSafeEqual } from 'node:crypto';
import type { HttpReply, HttpRequest } from '../../std/http.ts';
import type { ListenerAddress } from '../../std/network.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import { HTTP_LISTENER } from '../config/listener.ts';
import { tlsSettingsOf } from '../config/listener-tls.ts';
import { httpClientAuth } from '../config/open-listeners.ts';

/** Always open, for load balancers and process supervisors. */
const FREE: ReadonlySet<string> = new Set(['/healthz', '/readyz', '/readyz/host']);

export function httpAddress(config: BrokerConfig): ListenerAddress {
  const address = config['http.listener'];
  return config['http.security.protocol'] === 'SSL'
    ? { ...address, tls: tlsSettingsOf(config, HTTP_LISTENER) }
    : address;
}

/** Returns undefined if the request is allowed. */
export function rejectUnauthenticated(
  { path, authorization, hasCertificate }: HttpRequest,
  config: BrokerConfig,
): HttpReply | undefined {
  const token = config['http.token'];
  const takesCertificates = httpClientAuth(config) !== 'none';
  if (FREE.has(path) || (token === undefined && !takesCertificates)) return undefined;
  if (takesCertificates && hasCertificate) return undefined;
  const [, shown] = /^Bearer +(\S+)$/i.exec(authorization ?? '') ?? [];
  if (token !== undefined && shown !== undefined && isEqual(shown, token.reveal())) return undefined;
  const what = [
    token === undefined ? [] : ['the bearer token (http.token)'],
    takesCertificates ? ['a client certificate'] : [],
  ];
  return { status: 401, contentType: 'text/plain', body: `${path} needs ${what.flat().join(' or ')}\n` };
}

/** Compares in constant time. */
function isEqual(left: string, right: string): boolean {
  const [first, second] = [left, right].map((text) => createHash('sha256').update(text).digest());
  return timingSafeEqual(first!, second!);
}
