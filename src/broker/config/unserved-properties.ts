/**
 * Kafka properties that Flotilla does not support. Most are harmless, but ignoring a security property could silently
 * leave the broker unprotected. Those are fatal if the configuration enables any security.
 */
import { BROKER_PROPERTIES } from './broker-properties.ts';
import { closestName } from './closest-name.ts';
import { whyInert } from './inert-broker-properties.ts';
import { parseListeners, parseProtocolMap } from './listener.ts';
import { parseListenerPropertyName } from './listener-properties.ts';

const BETWEEN_BROKERS = 'inter-broker traffic uses raft.listener';
const OF_JAVA = 'it is specific to Java';
const AS_CLIENT = 'brokers do not act as Kafka clients';

/** Security properties that are safe to ignore, and why. A name that ends in a dot is a prefix. */
const HARMLESS: readonly (readonly [name: string, why: string])[] = [
  ['inter.broker.listener.name', BETWEEN_BROKERS],
  ['security.inter.broker.protocol', BETWEEN_BROKERS],
  ['controller.listener.names', 'every listener serves clients, so remove the controller listeners from listeners'],
  ['security.protocol', AS_CLIENT],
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
  ['sasl.oauthbearer.allow.unverified.', 'the issuer and the audience are always verified'],
  ['sasl.oauthbearer.assertion.', AS_CLIENT],
  ['sasl.oauthbearer.client.credentials.', AS_CLIENT],
  ['sasl.oauthbearer.jwt.retriever.class', AS_CLIENT],
  ['sasl.oauthbearer.scope', AS_CLIENT],
  ['sasl.oauthbearer.scope.claim.name', 'permissions come from ACLs'],
  ['sasl.oauthbearer.token.endpoint.url', AS_CLIENT],
  ['sasl.oauthbearer.jwks.endpoint.retry.', 'loading the key set is retried indefinitely'],
  ['sasl.kerberos.', 'GSSAPI is not supported'],
];
/** Alternatives to common unsupported properties. */
const INSTEAD: Readonly<Record<string, string>> = {
  'ssl.engine.factory.class': 'keys and certificates from files (ssl.keystore.location, ssl.truststore.location)',
  'principal.builder.class': 'ssl.principal.mapping.rules',
  'sasl.server.callback.handler.class': 'SCRAM users (flotilla users) or sasl.jaas.config',
};
const PROTECTS = /^(ssl|sasl)\.|authorizer|^principal\.builder\./;

/** Each of these may be the file's only security setting, so a typo in its name is always fatal. */
const SWITCHES = ['authorizer.class.name', 'http.token', 'http.security.protocol', 'raft.tls.mode'];
const GUARDS = /^(super\.users|allow\.everyone\.|raft\.tls\.|audit\.|connections\.max\.reauth\.)/;

/** Whether the file enables TLS, SASL or ACLs. If so, no security property may be ignored. */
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
    // The syntax error is reported when the properties are parsed.
    return true;
  }
}

/** Whether a property matters only when security is enabled. */
export function protects(name: string): boolean {
  return PROTECTS.test(parseListenerPropertyName(name)?.property ?? name);
}

/** The warning for an unsupported property. */
export function unknownProperty(name: string, known: readonly string[], outcome = 'is ignored'): string {
  const why = harmlessBecause(name) ?? whyInert(name);
  if (why !== undefined) return `Property ${name} ${outcome}: ${why}`;
  const closest = closestName(name, known);
  const hint = closest === undefined ? '' : `; did you mean ${closest}?`;
  return `Unknown property ${name} ${outcome}${hint}`;
}

/** The known property that `name` may be a misspelling of. */
export function intendedProperty(name: string): string | undefined {
  const isKafkas = harmlessBecause(name) !== undefined || whyInert(name) !== undefined;
  return isKafkas || name.startsWith('confluent.') ? undefined : closestName(name, Object.keys(BROKER_PROPERTIES));
}

/** Why an unsupported property must prevent startup; undefined if it can be ignored. */
export function refuseUnknown(name: string, known: readonly string[], isProtected = true): string | undefined {
  if (harmlessBecause(name) !== undefined) return undefined;
  const [first, second, , ...rest] = name.split('.');
  const hasPrefix = rest.length > 0 && closestName(`${first}.${second}`, ['listener.name']) !== undefined;
  const property = parseListenerPropertyName(name)?.property ?? (hasPrefix ? rest.join('.') : name);
  const closest = closestName(property.toLowerCase(), known);
  const mayGuard = [property, closest ?? ''].some((each) => PROTECTS.test(each) || GUARDS.test(each));
  if (!SWITCHES.includes(closest ?? '') && !(isProtected && (mayGuard || protects(name)))) return undefined;
  const instead = INSTEAD[property] ?? (closest === undefined ? undefined : `${closest} (the closest known property)`);
  return `Property ${name} is not supported, and ignoring it could leave the broker unprotected. Allowed: ${instead === undefined ? '' : `${instead}; or `}remove the property`;
}

function harmlessBecause(name: string): string | undefined {
  const property = parseListenerPropertyName(name)?.property ?? name;
  return HARMLESS.find(([known]) => property === known || (known.endsWith('.') && property.startsWith(known)))?.[1];
}
