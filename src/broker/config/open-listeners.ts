/** Finds insecure listeners. One that the user has set up for clients causes only a warning, since Kafka serves it too. */

import { formatEndpoint } from '../../std/format-endpoint.ts';
import { isLoopback } from '../../std/is-loopback.ts';
import type { BrokerConfig } from './broker-config.ts';
import { BrokerConfigError } from './broker-property.ts';
import { isWildcard } from './endpoint.ts';
import { HTTP_LISTENER, REGISTRY_LISTENER, securityOf } from './listener.ts';
import { listenerProperty } from './listener-properties.ts';
import { clientAuthOf } from './listener-tls.ts';

export interface OpenListener {
  readonly name: string;
  /** Clients are not authenticated. */
  readonly isAnonymous: boolean;
  /** A complete sentence, including the fixes. */
  readonly warning: string;
}

export function openListeners(config: BrokerConfig): OpenListener[] {
  const hasAcls = (config.fileValues.get('authorizer.class.name') ?? '').trim() !== '';
  const open = config.listeners.flatMap(({ name, host, port }): OpenListener[] => {
    if (isLoopback(host) || listenerProperty(config, 'network.trusted', { listener: name })) return [];
    const { protocol } = securityOf(config, name);
    const isProven = authenticates(config, name);
    const problem = problemOf({ isTls: protocol.endsWith('SSL'), isProven, hasAcls });
    if (problem === undefined) return [];
    const [what, wayOut] = problem;
    const trusted = `set listener.name.${name.toLowerCase()}.network.trusted=true if this is intended`;
    const warning = `Listener ${name} on ${formatEndpoint({ host, port })} (${protocol}) ${what}. Use ${wayOut}, or ${trusted}`;
    return [{ name, isAnonymous: !isProven, warning }];
  });
  return [...open, ...openHttp(config), ...openRegistry(config)];
}

/** A controller listener that has not become the Raft listener serves clients, and must not let them bypass the login. */
export function rejectOpenController(config: BrokerConfig, controllerNames: readonly string[]): void {
  const names = config.listeners.map(({ name }) => name);
  const open = names.find((name) => ['CONTROLLER', ...controllerNames].includes(name) && !authenticates(config, name));
  if (open === undefined || !names.some((name) => authenticates(config, name))) return;
  throw new BrokerConfigError(
    `Listener ${open} would serve clients without authentication, unlike Kafka's controller listener. Brokers use raft.listener instead. Allowed: listeners without it; or another name, if clients use it`,
  );
}

/** The registry takes Kafka's passwords, so only a setting may give them less protection than the Kafka listeners do. */
export function rejectClearPasswords(config: BrokerConfig): void {
  const isChosen =
    config.fileValues.has('schema.registry.security.protocol') ||
    config.listeners.some(({ name }) => securityOf(config, name).protocol === 'SASL_PLAINTEXT');
  if (isChosen || openRegistry(config).length === 0) return;
  throw new BrokerConfigError(
    'schema.registry.listener would take passwords in clear, unlike the Kafka listeners. Set schema.registry.security.protocol=SSL and give clients https URLs, or set it to PLAINTEXT if this is intended',
  );
}

/** It is served, because clients may use it. One with another name gets the warning for controller.listener.names. */
export function controllerListenerWarnings(config: BrokerConfig): string[] {
  const listener = config.listeners.find(({ name }) => name === 'CONTROLLER');
  if (listener === undefined) return [];
  const { name, host, port } = listener;
  const how = authenticates(config, name) ? '' : ' without authentication';
  return [
    `Listener ${name} on ${formatEndpoint({ host, port })} serves clients${how}, unlike Kafka's controller listener. Brokers use raft.listener instead, so remove it from listeners, or rename it if clients use it`,
  ];
}

function authenticates(config: BrokerConfig, listener: string): boolean {
  const { isSasl, isTls } = securityOf(config, listener);
  return isSasl || (isTls && clientAuthOf(config, listener) === 'required');
}

function problemOf(has: { isTls: boolean; isProven: boolean; hasAcls: boolean }): [string, string] | undefined {
  const login = 'SASL_SSL, or SSL with ssl.client.auth=required';
  if (!has.isTls && !has.isProven) {
    return ['is open: anyone who can reach it can read and change all data', `a loopback address, ${login}`];
  }
  if (!has.isTls) return ['is not encrypted, so data and passwords can be intercepted', 'SASL_SSL'];
  if (has.hasAcls) return undefined;
  if (!has.isProven) return ['is encrypted, but gives unauthenticated clients full access', login];
  return ['gives every authenticated user full access', 'ACLs (authorizer.class.name)'];
}

function openHttp(config: BrokerConfig): OpenListener[] {
  const { host, port } = config['http.listener'];
  const isProtected = config['http.token'] !== undefined || httpClientAuth(config) !== 'none';
  if (isLoopback(host) || isProtected || listenerProperty(config, 'network.trusted', { listener: HTTP_LISTENER }))
    return [];
  const warning = `http.listener on ${formatEndpoint({ host, port })} exposes topic and group names to anyone who can reach it. Use a loopback address or http.token, or set listener.name.http.network.trusted=true if this is intended`;
  return [{ name: HTTP_LISTENER, isAnonymous: true, warning }];
}

/** An anonymous client of the registry is already reported with the Kafka listener that admits it. */
function openRegistry(config: BrokerConfig): OpenListener[] {
  const address = config['schema.registry.listener'];
  if (address === undefined || isLoopback(address.host) || registryAdmitsAnonymous(config)) return [];
  const isTrusted = listenerProperty(config, 'network.trusted', { listener: REGISTRY_LISTENER });
  if (isTrusted || config['schema.registry.security.protocol'] === 'SSL') return [];
  const warning = `schema.registry.listener on ${formatEndpoint(address)} is not encrypted, so passwords can be intercepted. Use schema.registry.security.protocol=SSL, or set listener.name.schema_registry.network.trusted=true if this is intended`;
  return [{ name: REGISTRY_LISTENER, isAnonymous: false, warning }];
}

/** Only if every client that can reach the registry can also reach a Kafka listener without authentication. */
export function registryAdmitsAnonymous(config: BrokerConfig): boolean {
  const own = config['schema.registry.listener']!.host;
  return (
    !config['schema.registry.authentication.required'] &&
    config.listeners.some(({ name, host }) => {
      const isOpen = !authenticates(config, name);
      return isOpen && (isLoopback(own) || isWildcard(host) || host === own);
    })
  );
}

export function httpClientAuth(config: BrokerConfig): ReturnType<typeof clientAuthOf> {
  return config['http.security.protocol'] === 'SSL' ? clientAuthOf(config, HTTP_LISTENER) : 'none';
}
