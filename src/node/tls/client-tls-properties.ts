import { Secret } from '../../std/secret.ts';
import { readTextFile } from '../disk/read-text-file.ts';
import { type CheckedTls, readClientTls, type StoreFile } from './client-tls.ts';

type Properties = Readonly<Record<string, string | undefined>>;

/** Reads the `ssl.*` properties of a Kafka client. Error messages are user-facing. */
export function clientTlsOf(properties: Properties): CheckedTls {
  const keyPassword = secretOf(properties['ssl.key.password']);
  const tls = readClientTls({
    trustStore: storeOf(properties, 'ssl.truststore', properties['ssl.truststore.certificates']),
    keyStore: withKeyPassword(storeOf(properties, 'ssl.keystore', ownPem(properties)), keyPassword),
  });
  // Java disables host name verification with an empty value, and librdkafka with `none`.
  const checksHost = !['', 'none'].includes(properties['ssl.endpoint.identification.algorithm']?.trim() ?? 'https');
  return checksHost ? tls : { ...tls, checkServerIdentity: () => undefined };
}

function ownPem(properties: Properties): string | undefined {
  const [keyFile, chainFile] = ['key', 'certificate'].map((part) => {
    const path = properties[`ssl.${part}.location`]?.trim();
    return path === undefined ? undefined : readTextFile(path);
  });
  const key = properties['ssl.keystore.key'] ?? keyFile;
  return key === undefined ? undefined : `${key}\n${properties['ssl.keystore.certificate.chain'] ?? chainFile ?? ''}`;
}

function storeOf(properties: Properties, name: string, pem: string | undefined): StoreFile | undefined {
  const path = properties[`${name}.location`]?.trim();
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
