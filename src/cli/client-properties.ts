/** Reads the bootstrap, SASL and TLS settings from Java or librdkafka client properties, and ignores the rest. */
import { parseLines } from 'dot-properties';
import { CLIENT_MECHANISMS, type Credentials } from '../client/log-in.ts';
import { parseJaasConfig } from '../kafka-protocol/sasl/jaas-config.ts';
import { readTextFile } from '../node/disk/read-text-file.ts';
import type { CheckedTls } from '../node/tls/client-tls.ts';
import { clientTlsOf } from '../node/tls/client-tls-properties.ts';
import { Secret } from '../std/secret.ts';

export interface ClientSecurity {
  /** Undefined without SASL. */
  readonly credentials?: Credentials | undefined;
  /** Undefined without TLS. */
  readonly tls?: CheckedTls | undefined;
}

export interface ListenerSecurity extends Pick<ClientSecurity, 'tls'> {
  /** Undefined without SASL. */
  readonly mechanism?: string | undefined;
}

const PROTOCOLS = ['PLAINTEXT', 'SSL', 'SASL_PLAINTEXT', 'SASL_SSL'];

/** librdkafka's names for Java's properties. */
const ALIASES: ReadonlyMap<string, string> = new Map([
  ['metadata.broker.list', 'bootstrap.servers'],
  ['sasl.mechanisms', 'sasl.mechanism'],
  ['ssl.ca.location', 'ssl.truststore.location'],
  ['ssl.ca.pem', 'ssl.truststore.certificates'],
  ['ssl.key.pem', 'ssl.keystore.key'],
  ['ssl.certificate.pem', 'ssl.keystore.certificate.chain'],
]);
/** Ignoring a misspelling of these would send a command to the wrong cluster, or without TLS. */
const DECISIVE = ['bootstrap.servers', 'security.protocol'];

type Properties = Readonly<Record<string, string | undefined>>;

/** Errors name the property and the file. */
export function readClientProperties(path: string): ClientSecurity {
  return readWith(path, parseClientProperties);
}

/** For a program whose users log in themselves. Credentials in the file are ignored. */
export function readListenerSecurity(path: string): ListenerSecurity {
  return readWith(path, (text) => listenerSecurityOf(propertiesOf(text)));
}

/** Passes the comma-separated HOST:PORT list to `interpret`. Undefined if the file has none. */
export function readBootstrapServers<T>(path: string, interpret: (servers: string) => T): T | undefined {
  return readWith(path, (text) => {
    const servers = (propertiesOf(text)['bootstrap.servers'] ?? '')
      .split(',')
      .map((server) => server.trim().replace(/^\w+:\/\//, ''));
    const named = servers.filter((server) => server !== '');
    return named.length === 0 ? undefined : interpret(named.join());
  });
}

function propertiesOf(text: string): Properties {
  const properties: Record<string, string | undefined> = {};
  for (const line of parseLines(text)) {
    if (typeof line === 'string') continue;
    // Text pasted from a web page can contain invisible characters.
    const [name = '', value = ''] = line;
    const visible = name.replace(/[\p{Cf}\s]/gu, '');
    properties[ALIASES.get(visible) ?? visible] = value;
  }
  for (const name of DECISIVE.filter((each) => properties[each] === undefined)) {
    // Catches JSON keys, environment variable names and wrong case.
    const lookalike = new RegExp(`^\\W*(kafka_)?${name.replace('.', '.?')}\\W*$`, 'i');
    const written = Object.keys(properties).find((each) => lookalike.test(each));
    if (written !== undefined) throw new Error(`${written} is not a property. Write ${name}=VALUE, without quotes`);
  }
  return properties;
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
  const properties = propertiesOf(text);
  const { mechanism, tls } = listenerSecurityOf(properties);
  return { credentials: mechanism === undefined ? undefined : credentialsOf(properties, mechanism), tls };
}

function listenerSecurityOf(properties: Properties): ListenerSecurity {
  const protocol = properties['security.protocol']?.trim().toUpperCase() ?? 'PLAINTEXT';
  if (!PROTOCOLS.includes(protocol)) {
    throw new Error(`security.protocol=${protocol} is not supported. Allowed: ${PROTOCOLS.join(', ')}`);
  }
  return {
    mechanism: protocol.startsWith('SASL_') ? mechanismOf(properties) : undefined,
    tls: protocol.endsWith('SSL') ? clientTlsOf(properties) : undefined,
  };
}

function mechanismOf(properties: Properties): string {
  const mechanism = properties['sasl.mechanism']?.trim().toUpperCase() ?? '';
  if (!CLIENT_MECHANISMS.includes(mechanism)) {
    const problem = mechanism === '' ? 'is not set' : `${mechanism} is not supported`;
    throw new Error(`sasl.mechanism ${problem}. Allowed: ${CLIENT_MECHANISMS.join(', ')}`);
  }
  return mechanism;
}

function credentialsOf(properties: Properties, mechanism: string): Credentials {
  const jaas = properties['sasl.jaas.config'];
  const options = jaas === undefined ? undefined : optionsOf(jaas);
  const [user, password] = ['username', 'password'].map((name) =>
    options === undefined ? properties[`sasl.${name}`]?.trim() : options.get(name),
  );
  if (!user || !password) {
    throw new Error(
      options === undefined
        ? 'Set either sasl.jaas.config, or both sasl.username and sasl.password'
        : 'sasl.jaas.config needs username="…" and password="…"',
    );
  }
  return { mechanism, user, password: new Secret(password) };
}

function optionsOf(jaas: string): ReadonlyMap<string, string> {
  try {
    return parseJaasConfig(jaas).options;
  } catch (error) {
    throw new Error(`sasl.jaas.config: ${(error as Error).message}`);
  }
}
