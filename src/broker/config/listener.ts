/** Parses client listeners (`NAME://host:port,…`) and their security protocols. */

import { assert } from '../../std/assert.ts';
import { formatEndpoint } from '../../std/format-endpoint.ts';
import { type Endpoint, isWildcard, parseEndpoint } from './endpoint.ts';
import { RefusedConfigError } from './refused-config-error.ts';

/** A bind address or an advertised address. The listener name pairs the two. */
export interface NamedEndpoint extends Endpoint {
  /** Uppercase. */
  readonly name: string;
}

export const SECURITY_PROTOCOLS = {
  PLAINTEXT: { isTls: false, isSasl: false },
  SSL: { isTls: true, isSasl: false },
  SASL_PLAINTEXT: { isTls: false, isSasl: true },
  SASL_SSL: { isTls: true, isSasl: true },
} as const;

export type SecurityProtocol = keyof typeof SECURITY_PROTOCOLS;

export interface ListenerSecurity {
  readonly protocol: SecurityProtocol;
  readonly isTls: boolean;
  readonly isSasl: boolean;
}

/** A property that conflicts with others, or that others require. */
export interface ConfigProblem {
  readonly name: string;
  readonly why: string;
  /** Completes "Allowed: …". */
  readonly allowed: string;
}

/** The listener name of `http.listener`, as in `listener.name.http.*`. */
export const HTTP_LISTENER = 'HTTP';
/** The listener name of `schema.registry.listener`. */
export const REGISTRY_LISTENER = 'SCHEMA_REGISTRY';
/** The listener name of `raft.listener`. */
export const RAFT_LISTENER = 'RAFT';
/** The most that a broker announces to its peers. */
export const LISTENERS_MAX = 16;

export function parseListeners(text: string): readonly NamedEndpoint[] {
  const listeners: NamedEndpoint[] = [];
  for (const part of text.split(',').map((each) => each.trim())) {
    if (part === '') continue;
    const match = /^([A-Za-z0-9_-]{1,64}):\/\/(.*)$/.exec(part);
    if (match === null) throw new RefusedConfigError(`"${part}" is not NAME://host:port`);
    const name = match[1]!.toUpperCase();
    if (listeners.some((listener) => listener.name === name)) {
      throw new RefusedConfigError(`Listener ${name} is listed twice: names must be unique`);
    }
    listeners.push({ name, ...parseEndpoint(match[2]!) });
  }
  if (listeners.length === 0) throw new RefusedConfigError('No listener is given');
  if (listeners.length > LISTENERS_MAX) throw new RefusedConfigError(`More than ${LISTENERS_MAX} listeners are given`);
  return listeners;
}

export function formatListeners(listeners: readonly NamedEndpoint[]): string {
  return listeners.map((listener) => `${listener.name}://${formatEndpoint(listener)}`).join(',');
}

export function parseAdvertisedListeners(text: string): readonly NamedEndpoint[] {
  const listeners = parseListeners(text);
  if (listeners.some(({ host }) => isWildcard(host))) {
    throw new RefusedConfigError('An advertised address needs a host that clients can connect to');
  }
  return listeners;
}

/** `NAME:PROTOCOL,…`. */
export function parseProtocolMap(text: string): ReadonlyMap<string, string> {
  const protocols = new Map<string, string>();
  for (const part of text.split(',').map((each) => each.trim())) {
    if (part === '') continue;
    const match = /^([A-Za-z0-9_-]+):([A-Za-z0-9_]+)$/.exec(part);
    if (match === null) throw new RefusedConfigError(`"${part}" is not NAME:PROTOCOL, such as INTERNAL:PLAINTEXT`);
    protocols.set(match[1]!.toUpperCase(), match[2]!.toUpperCase());
  }
  return protocols;
}

/** The listener must be in the protocol map, or be named after a protocol. */
export function securityOf(
  config: { readonly 'listener.security.protocol.map': ReadonlyMap<string, string> },
  listener: string,
): ListenerSecurity {
  const protocol = config['listener.security.protocol.map'].get(listener) ?? listener;
  assert(isProtocol(protocol), `Listener ${listener} has no security protocol`);
  return { protocol, ...SECURITY_PROTOCOLS[protocol] };
}

/** Why a listener has no valid security protocol; undefined if it has one. */
export function refuseProtocol(name: string, protocols: ReadonlyMap<string, string>): string | undefined {
  // A listener that is named after a protocol needs no entry.
  const protocol = protocols.get(name) ?? name;
  if (!isProtocol(protocol)) {
    if (protocols.has(name)) return `Unknown security protocol ${protocol}`;
    return `Listener ${name} has no security protocol: listener.security.protocol.map needs ${name}:PLAINTEXT, or another protocol`;
  }
  return undefined;
}

function isProtocol(text: string): text is SecurityProtocol {
  return Object.hasOwn(SECURITY_PROTOCOLS, text);
}
