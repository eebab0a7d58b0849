/** Listeners that other machines can reach and that protect less than one may think. They are served all the same, as a configuration that starts today starts tomorrow; but nobody shall not know. */

import { isLoopback } from '../../std/is-loopback.ts';
import type { BrokerConfig } from './broker-config.ts';
import { HTTP_LISTENER, securityOf } from './listener.ts';
import { listenerProperty } from './listener-properties.ts';
import { clientAuthOf } from './listener-tls.ts';

export interface OpenListener {
  readonly name: string;
  /** Nobody is asked who he is. */
  readonly isAnonymous: boolean;
  /** A whole sentence, with the ways out. */
  readonly warning: string;
}

export function openListeners(config: BrokerConfig): OpenListener[] {
  const hasAcls = (config.fileValues.get('authorizer.class.name') ?? '').trim() !== '';
  const open = config.listeners.flatMap(({ name, host, port }): OpenListener[] => {
    if (isLoopback(host) || listenerProperty(config, 'network.trusted', { listener: name })) return [];
    const { protocol, isSasl } = securityOf(config, name);
    const isProven = isSasl || clientAuthOf(config, name) === 'required';
    const problem = problemOf({ isTls: protocol.endsWith('SSL'), isProven, hasAcls });
    if (problem === undefined) return [];
    const [what, wayOut] = problem;
    const trusted = `listener.name.${name.toLowerCase()}.network.trusted=true if that is meant`;
    const warning = `Listener ${name} on ${host}:${port} (${protocol}) ${what}. Ways out: ${wayOut}, or ${trusted}`;
    return [{ name, isAnonymous: !isProven, warning }];
  });
  return [...open, ...openHttp(config)];
}

function problemOf(has: { isTls: boolean; isProven: boolean; hasAcls: boolean }): [string, string] | undefined {
  const login = 'SASL_SSL, or SSL with ssl.client.auth=required';
  if (!has.isTls && !has.isProven) {
    return ['is open: whoever reaches it may read and change all data', `a loopback address, ${login}`];
  }
  if (!has.isTls) return ['can be read on the way, passwords included', 'SASL_SSL'];
  if (has.hasAcls) return undefined;
  if (!has.isProven) return ['is encrypted, but lets everybody do everything', login];
  return ['lets everybody who logs in do everything', 'ACLs (authorizer.class.name)'];
}

function openHttp(config: BrokerConfig): OpenListener[] {
  const { host, port } = config['http.listener'];
  const isProtected = config['http.token'] !== undefined || httpClientAuth(config) !== 'none';
  if (isLoopback(host) || isProtected || listenerProperty(config, 'network.trusted', { listener: HTTP_LISTENER }))
    return [];
  const warning = `http.listener on ${host}:${port} shows names of topics and groups to whoever reaches it. Ways out: a loopback address, http.token, or listener.name.http.network.trusted=true if that is meant`;
  return [{ name: HTTP_LISTENER, isAnonymous: true, warning }];
}

/** Whether the HTTP port asks for certificates. */
export function httpClientAuth(config: BrokerConfig): ReturnType<typeof clientAuthOf> {
  return config['http.security.protocol'] === 'SSL' ? clientAuthOf(config, HTTP_LISTENER) : 'none';
}
