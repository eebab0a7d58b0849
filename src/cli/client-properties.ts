/** A file of client properties, as Kafka's own tools take it with `--command-config`: how to log in, and whom to trust. Properties about anything else are left alone. */
import { parse } from 'dot-properties';
import { CLIENT_MECHANISMS, type Credentials } from '../client/log-in.ts';
import { parseJaasConfig } from '../kafka-protocol/sasl/jaas-config.ts';
import { type CheckedTls, readClientTls, type StoreFile } from '../node/client-tls.ts';
import { readTextFile } from '../node/read-text-file.ts';
import { Secret } from '../std/secret.ts';

export interface ClientSecurity {
  /** Undefined: brokers ask nobody who they are. */
  readonly credentials?: Credentials | undefined;
  /** Undefined: without TLS. */
  readonly tls?: CheckedTls | undefined;
}

export interface ListenerSecurity extends Pick<ClientSecurity, 'tls'> {
  /** Of SASL. Undefined: brokers ask nobody who they are. */
  readonly mechanism?: string | undefined;
}

const PROTOCOLS = ['PLAINTEXT', 'SSL', 'SASL_PLAINTEXT', 'SASL_SSL'];

type Properties = Readonly<Record<string, string | undefined>>;

/** Throws an error for people, which names the property and the file. */
export function readClientProperties(path: string): ClientSecurity {
  return readWith(path, parseClientProperties);
}

/** For a program that asks people who they are: the file needs no user, and one that it has is left alone. */
export function readListenerSecurity(path: string): ListenerSecurity {
  return readWith(path, (text) => listenerSecurityOf(parse(text) as Properties));
}

function readWith<T>(path: string, interpret: (text: string) => T): T {
  const text = readTextFile(path);
  try {
    return interpret(text);
  } catch (error) {
    throw new Error(`${path}: ${(error as Error).message}`);
  }
}

export function parseClientProperties(text: string): ClientSecurity {
  const properties = parse(text) as Properties;
  const { mechanism, tls } = listenerSecurityOf(properties);
  return { credentials: mechanism === undefined ? undefined : credentialsOf(properties, mechanism), tls };
}

function listenerSecurityOf(properties: Properties): ListenerSecurity {
  const protocol = properties['security.protocol']?.trim().toUpperCase() ?? 'PLAINTEXT';
  if (!PROTOCOLS.includes(protocol)) {
    throw new Error(`security.protocol=${protocol} is not known. Allowed: ${PROTOCOLS.join(', ')}`);
  }
  return {
    mechanism: protocol.startsWith('SASL_') ? mechanismOf(properties) : undefined,
    tls: protocol.endsWith('SSL') ? tlsOf(properties) : undefined,
  };
}

function mechanismOf(properties: Properties): string {
  const mechanism = properties['sasl.mechanism']?.trim().toUpperCase() ?? '';
  if (!CLIENT_MECHANISMS.includes(mechanism)) {
    const problem = mechanism === '' ? 'is not set' : `${mechanism} is not known here`;
    throw new Error(`sasl.mechanism ${problem}. Allowed: ${CLIENT_MECHANISMS.join(', ')}`);
  }
  return mechanism;
}

function credentialsOf(properties: Properties, mechanism: string): Credentials {
  const jaas = properties['sasl.jaas.config'];
  if (jaas === undefined) throw new Error('sasl.jaas.config is not set, and has user and password');
  const options = optionsOf(jaas);
  const user = options.get('username');
  const password = options.get('password');
  if (!user || !password) throw new Error('sasl.jaas.config needs username="…" and password="…"');
  return { mechanism, user, password: new Secret(password) };
}

function optionsOf(jaas: string): ReadonlyMap<string, string> {
  try {
    return parseJaasConfig(jaas).options;
  } catch (error) {
    throw new Error(`sasl.jaas.config: ${(error as Error).message}`);
  }
}

function tlsOf(properties: Properties): CheckedTls {
  const keyPassword = secretOf(properties['ssl.key.password']);
  const tls = readClientTls({
    trustStore: storeOf(properties, 'ssl.truststore', properties['ssl.truststore.certificates']),
    keyStore: withKeyPassword(storeOf(properties, 'ssl.keystore', ownPem(properties)), keyPassword),
  });
  // Kafka's way to say that certificates may be for other hosts.
  const checksHost = properties['ssl.endpoint.identification.algorithm']?.trim() !== '';
  return checksHost ? tls : { ...tls, checkServerIdentity: () => undefined };
}

function ownPem(properties: Properties): string | undefined {
  const key = properties['ssl.keystore.key'];
  return key === undefined ? undefined : `${key}\n${properties['ssl.keystore.certificate.chain'] ?? ''}`;
}

function storeOf(properties: Properties, name: string, pem: string | undefined): StoreFile | undefined {
  const path = properties[`${name}.location`];
  const password = secretOf(properties[`${name}.password`]);
  if (path !== undefined) return { source: path, isText: false, password };
  return pem === undefined ? undefined : { source: pem, isText: true, password };
}

function withKeyPassword(store: StoreFile | undefined, keyPassword: Secret | undefined): StoreFile | undefined {
  return store && { ...store, keyPassword };
}

function secretOf(text: string | undefined): Secret | undefined {
  return text === undefined ? undefined : new Secret(text);
}
