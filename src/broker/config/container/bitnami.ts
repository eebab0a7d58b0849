/** The variables of Bitnami's image: properties as `KAFKA_CFG_*`, and its own for users and keys. */
import { BrokerConfigError } from '../broker-property.ts';
import { nameInFile } from '../listener-properties.ts';
import { refuseUnknown } from '../unserved-properties.ts';
import { variableOf } from './variables.ts';

export const BITNAMI_PREFIX = 'cfg.';
export const BITNAMI_LISTENERS = 'PLAINTEXT://:9092,CONTROLLER://:9093';
const DEFAULT_MECHANISMS = 'PLAIN,SCRAM-SHA-256,SCRAM-SHA-512';
const PLAIN_MODULE = 'org.apache.kafka.common.security.plain.PlainLoginModule';
const USER_LISTS = [
  ['client.users', 'client.passwords'],
  ['inter.broker.user', 'inter.broker.password'],
] as const;
const ABOUT_KEYS = /^(tls\.|certificate\.password)/;

/** Apache's and Confluent's images ignore these variables, so beside their own they are harmless, unless they protect. */
export function rejectBitnamiLeftovers(variables: ReadonlyMap<string, string>): void {
  for (const name of variables.keys()) {
    if (!name.startsWith(BITNAMI_PREFIX)) continue;
    const property = name.slice(BITNAMI_PREFIX.length);
    if (!property.endsWith('security.protocol.map') && refuseUnknown(property, []) === undefined) continue;
    throw new BrokerConfigError(
      `${variableOf(name)} is a variable of Bitnami's image, and has no effect beside those of Apache's. Allowed: ${variableOf(property)}; or remove the variable`,
    );
  }
}

export function withoutBitnamiPrefix(variables: ReadonlyMap<string, string>): Map<string, string> {
  const values = new Map<string, string>();
  for (const [name, value] of variables) {
    const property = name.startsWith(BITNAMI_PREFIX) ? name.slice(BITNAMI_PREFIX.length) : name;
    if ((values.get(property) ?? value) !== value) {
      const both = `${variableOf(BITNAMI_PREFIX + property)} and ${variableOf(property)}`;
      throw new BrokerConfigError(`${both} give different values. Allowed: only one of the two`);
    }
    values.set(property, value);
  }
  return values;
}

/** For a broker with a TLS listener. */
export function applyBitnamiTls(values: Map<string, string>): void {
  const own = [...values.keys()].find((name) => ABOUT_KEYS.test(name));
  if (own !== undefined) {
    throw new BrokerConfigError(
      `${variableOf(own)} is not supported. Allowed instead: KAFKA_CFG_SSL_KEYSTORE_LOCATION, KAFKA_CFG_SSL_TRUSTSTORE_LOCATION, their types and passwords, and KAFKA_CFG_SSL_CLIENT_AUTH`,
    );
  }
  // That image demands client certificates by default, and Kafka does not.
  if (!values.has('ssl.client.auth')) values.set('ssl.client.auth', 'required');
}

/** Gives the SASL listeners the users of the variables. That image's default user is left out, since its password is public. */
export function applyBitnamiUsers(values: Map<string, string>, listeners: readonly string[]): void {
  if (listeners.length === 0) return;
  const users = new Map(USER_LISTS.flatMap((variables) => takeUsers(values, variables)));
  if (users.size === 0) {
    if ([...values.keys()].some((name) => /sasl\.(jaas\.config|bootstrap\.credentials|oauthbearer\.)/.test(name)))
      return;
    throw new BrokerConfigError(
      `The listener ${listeners[0]} uses SASL, but there is no default user. Allowed: KAFKA_CLIENT_USERS and KAFKA_CLIENT_PASSWORDS`,
    );
  }
  const setDefault = (name: string, value: string): unknown => values.has(name) || values.set(name, value);
  setDefault('sasl.enabled.mechanisms', DEFAULT_MECHANISMS);
  const mechanisms = wordsOf(values.get('sasl.enabled.mechanisms')!.toUpperCase());
  const options = Array.from(users, ([user, password]) => `${quoted(`user_${user}`)}=${quoted(password)}`);
  for (const listener of mechanisms.includes('PLAIN') ? listeners : []) {
    const name = nameInFile('sasl.jaas.config', { listener, mechanism: 'PLAIN' });
    if (!values.has('sasl.jaas.config')) setDefault(name, `${PLAIN_MODULE} required ${options.join(' ')};`);
  }
  const credentials = mechanisms
    .filter((mechanism) => mechanism.startsWith('SCRAM-'))
    .flatMap((mechanism) =>
      Array.from(users, ([user, password]) => `${mechanism}=[name=${quoted(user)},password=${quoted(password)}]`),
    );
  if (credentials.length > 0) setDefault('sasl.bootstrap.credentials', credentials.join());
}

function takeUsers(values: Map<string, string>, variables: (typeof USER_LISTS)[number]): [string, string][] {
  const [users, passwords] = variables.map((name) => wordsOf(values.get(name) ?? '')) as [string[], string[]];
  if (users.length !== passwords.length) {
    const [first, second] = variables.map(variableOf);
    throw new BrokerConfigError(
      `${first} has ${users.length} entries, but ${second} has ${passwords.length}. Allowed: one password for each user, in the variable itself`,
    );
  }
  for (const name of variables) values.delete(name);
  return users.map((user, at) => [user, passwords[at]!]);
}

function wordsOf(list: string): string[] {
  return list.split(/[\s,;]+/).filter(Boolean);
}

function quoted(text: string): string {
  return `"${text.replace(/["\\]/g, '\\$&')}"`;
}
