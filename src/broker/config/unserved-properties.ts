/**
 * Properties that people bring along from Kafka and that do nothing here. Most are harmless; one that protects, or tells who somebody is, must not be passed over: the broker would be open, and nobody
 * would know. It stops the start wherever protection is asked for at all.
 */
import { closestName } from './closest-name.ts';
import { parseListeners, parseProtocolMap } from './listener.ts';
import { parseListenerPropertyName } from './listener-properties.ts';

const BETWEEN_BROKERS = 'brokers speak to each other over raft.listener';
const OF_JAVA = 'it is about Java';
const AS_CLIENT = "brokers are nobody's clients";

/** Names, or their beginnings, that protect nothing here, and why. */
const HARMLESS: readonly (readonly [name: string, why: string])[] = [
  ['inter.broker.listener.name', BETWEEN_BROKERS],
  ['security.inter.broker.protocol', BETWEEN_BROKERS],
  ['controller.listener.names', BETWEEN_BROKERS],
  ['control.plane.listener.name', BETWEEN_BROKERS],
  ['early.start.listeners', BETWEEN_BROKERS],
  ['sasl.mechanism.inter.broker.protocol', BETWEEN_BROKERS],
  ['sasl.mechanism.controller.protocol', BETWEEN_BROKERS],
  ['ssl.protocol', OF_JAVA],
  ['ssl.provider', OF_JAVA],
  ['ssl.secure.random.implementation', OF_JAVA],
  ['ssl.keymanager.algorithm', OF_JAVA],
  ['ssl.trustmanager.algorithm', OF_JAVA],
  ['security.providers', OF_JAVA],
  ['ssl.endpoint.identification.algorithm', AS_CLIENT],
  ['sasl.client.callback.handler.class', AS_CLIENT],
  ['sasl.login.', AS_CLIENT],
  ['sasl.oauthbearer.assertion.', AS_CLIENT],
  ['sasl.oauthbearer.client.credentials.', AS_CLIENT],
  ['sasl.oauthbearer.jwt.retriever.class', AS_CLIENT],
  ['sasl.oauthbearer.scope', AS_CLIENT],
  ['sasl.oauthbearer.scope.claim.name', 'what a user may do is said by ACLs'],
  ['sasl.oauthbearer.token.endpoint.url', AS_CLIENT],
  ['sasl.oauthbearer.jwks.endpoint.retry.', 'keys are asked for again all the time'],
  ['sasl.kerberos.', 'GSSAPI is not served'],
];
/** What to do in the place of some that are often set. */
const INSTEAD: Readonly<Record<string, string>> = {
  'ssl.engine.factory.class': 'keys and certificates from files (ssl.keystore.location, ssl.truststore.location)',
  'principal.builder.class': 'ssl.principal.mapping.rules for the names of clients',
  'sasl.server.callback.handler.class': 'users of this cluster (flotilla users), or sasl.jaas.config',
};
const PROTECTS = /^(ssl|sasl)\.|authorizer|^principal\.builder\./;

/** One of these may be the only line that protects anything, so a slip in its name stops the broker in any file. */
const SWITCHES = ['authorizer.class.name', 'http.token', 'http.security.protocol', 'raft.tls.mode'];
const GUARDS = /^(super\.users|allow\.everyone\.|raft\.tls\.|audit\.|connections\.max\.reauth\.)/;

/** Whether a file wants clients to be kept out or apart: then nothing that it says of this may be passed over. */
export function asksForProtection(values: ReadonlyMap<string, string>): boolean {
  if ((values.get('authorizer.class.name') ?? '').trim() !== '') return true;
  if (values.get('http.security.protocol')?.trim().toUpperCase() === 'SSL') return true;
  if ((values.get('raft.tls.mode')?.trim() ?? 'off') !== 'off') return true;
  try {
    const protocols = parseProtocolMap(values.get('listener.security.protocol.map') ?? '');
    return parseListeners(values.get('listeners') ?? 'PLAINTEXT://:0').some(
      ({ name }) => (protocols.get(name) ?? name) !== 'PLAINTEXT',
    );
  } catch {
    // Whoever reads them next says what is wrong.
    return true;
  }
}

/** True for names whose values matter only with protection: those of Kafka's clients and brokers begin so. */
export function protects(name: string): boolean {
  return PROTECTS.test(parseListenerPropertyName(name)?.property ?? name);
}

/** A sentence for a property that is not served. */
export function unknownProperty(name: string, known: readonly string[]): string {
  const why = harmlessBecause(name);
  if (why !== undefined) return `Property ${name} does nothing here: ${why}`;
  const closest = closestName(name, known);
  const hint = closest === undefined ? '' : `; the closest known one is ${closest}`;
  return `Unknown property ${name} does nothing${hint}`;
}

/** Why the broker must not start with a property that it does not serve; undefined if it may. */
export function refuseUnknown(name: string, known: readonly string[], isProtected = true): string | undefined {
  if (harmlessBecause(name) !== undefined) return undefined;
  const [first, second, , ...rest] = name.split('.');
  const hasPrefix = rest.length > 0 && closestName(`${first}.${second}`, ['listener.name']) !== undefined;
  const property = parseListenerPropertyName(name)?.property ?? (hasPrefix ? rest.join('.') : name);
  const closest = closestName(property.toLowerCase(), known);
  const mayGuard = [property, closest ?? ''].some((each) => PROTECTS.test(each) || GUARDS.test(each));
  if (!SWITCHES.includes(closest ?? '') && !(isProtected && (mayGuard || protects(name)))) return undefined;
  const instead =
    INSTEAD[property] ?? (closest === undefined ? undefined : `${closest}, which is the closest known one`);
  return `Property ${name} is not served, and passing it over could open the broker. Allowed: ${instead === undefined ? '' : `${instead}; or `}the file without it`;
}

function harmlessBecause(name: string): string | undefined {
  const property = parseListenerPropertyName(name)?.property ?? name;
  return HARMLESS.find(([known]) => property === known || (known.endsWith('.') && property.startsWith(known)))?.[1];
}
