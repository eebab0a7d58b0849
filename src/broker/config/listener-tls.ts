/** Reads and checks a listener's `ssl.*` properties. */

import { Secret } from '../../std/secret.ts';
import type { ClientAuth, KeyStoreSource, PemPiece, TlsSettings } from '../../std/tls-settings.ts';
import type { BrokerConfig } from './broker-config.ts';
import { type ConfigProblem, RAFT_LISTENER, securityOf } from './listener.ts';
import { listenerProperty, nameInFile } from './listener-properties.ts';
import { referencedFile } from './references.ts';

type ListenerConfig = Omit<BrokerConfig, 'advertised' | 'raftAdvertised'>;

/** The listener must have passed {@link tlsProblem}. */
export function tlsSettingsOf(config: ListenerConfig, listener: string): TlsSettings {
  const own = { listener };
  return {
    keyStore: keyStoreOf(config, listener)!,
    keyPassword: listenerProperty(config, 'ssl.key.password', own),
    trustStore: trustStoreOf(config, listener),
    clientAuth: clientAuthOf(config, listener),
    isClientToo: listener === RAFT_LISTENER && config['controller.quorum.voters'].length > 1,
    protocols: listenerProperty(config, 'ssl.enabled.protocols', own),
    cipherSuites: listenerProperty(config, 'ssl.cipher.suites', own),
    revocationList: listenerProperty(config, 'ssl.crl.location', own),
    allowedChanges: {
      subject: listenerProperty(config, 'ssl.allow.dn.changes', own),
      hosts: listenerProperty(config, 'ssl.allow.san.changes', own),
    },
  };
}

export function tlsProblem(config: ListenerConfig, listener: string): ConfigProblem | undefined {
  const own = { listener };
  if (keyStoreOf(config, listener) === undefined) {
    const isHalf = listenerProperty(config, 'ssl.keystore.key', own) !== undefined;
    return {
      name: isHalf ? 'ssl.keystore.certificate.chain' : 'ssl.keystore.location',
      why: `Listener ${listener} uses TLS, so it needs a private key and a certificate`,
      allowed: 'a PEM, PKCS12 or JKS file in ssl.keystore.location, or ssl.keystore.key and .certificate.chain',
    };
  }
  const stores = [
    ['ssl.keystore.location', 'ssl.keystore.key'],
    ['ssl.truststore.location', 'ssl.truststore.certificates'],
  ] as const;
  for (const [location, text] of stores) {
    if (listenerProperty(config, location, own) === undefined || listenerProperty(config, text, own) === undefined)
      continue;
    return { name: text, why: `Listener ${listener} also has ${location}`, allowed: 'only one of the two' };
  }
  if (clientAuthOf(config, listener) !== 'none' && trustStoreOf(config, listener) === undefined) {
    return {
      name: 'ssl.client.auth',
      why: `Listener ${listener} requests client certificates, but has no trust store to verify them`,
      allowed: 'none, unless ssl.truststore.location is set',
    };
  }
  return undefined;
}

/** As in Kafka, a SASL listener ignores `ssl.client.auth` unless it is set for that listener. */
export function clientAuthOf(config: ListenerConfig, listener: string): ClientAuth {
  const isOwn = config.listenerValues.has(nameInFile('ssl.client.auth', { listener }));
  const isForClients = config.listeners.some(({ name }) => name === listener);
  const needsOwn = isForClients && securityOf(config, listener).isSasl;
  return needsOwn && !isOwn ? 'none' : listenerProperty(config, 'ssl.client.auth', { listener });
}

function keyStoreOf(config: ListenerConfig, listener: string): KeyStoreSource | undefined {
  const own = { listener };
  const path = listenerProperty(config, 'ssl.keystore.location', own);
  const password = listenerProperty(config, 'ssl.keystore.password', own);
  if (path !== undefined) return { kind: 'file', path, password };
  const key = pieceOf(config, 'ssl.keystore.key', listener);
  const chain = pieceOf(config, 'ssl.keystore.certificate.chain', listener);
  return key === undefined || chain === undefined ? undefined : { kind: 'pem', pieces: [key, chain] };
}

function trustStoreOf(config: ListenerConfig, listener: string): KeyStoreSource | undefined {
  const own = { listener };
  const path = listenerProperty(config, 'ssl.truststore.location', own);
  const password = listenerProperty(config, 'ssl.truststore.password', own);
  if (path !== undefined) return { kind: 'file', path, password };
  const certificates = pieceOf(config, 'ssl.truststore.certificates', listener);
  return certificates === undefined ? undefined : { kind: 'pem', pieces: [certificates] };
}

function pieceOf(
  config: ListenerConfig,
  name: 'ssl.keystore.key' | 'ssl.keystore.certificate.chain' | 'ssl.truststore.certificates',
  listener: string,
): PemPiece | undefined {
  const text = listenerProperty(config, name, { listener });
  if (text === undefined) return undefined;
  const own = nameInFile(name, { listener });
  const path = referencedFile(config.references.get(config.listenerValues.has(own) ? own : name));
  if (path !== undefined) return { path };
  return { text: text instanceof Secret ? text : new Secret(text) };
}

export function raftTlsProblem(config: BrokerConfig): ConfigProblem | undefined {
  if (config['raft.tls.mode'] === 'off') return undefined;
  const problem = tlsProblem(config, RAFT_LISTENER);
  if (problem !== undefined || tlsSettingsOf(config, RAFT_LISTENER).trustStore !== undefined) return problem;
  return {
    name: 'raft.tls.mode',
    why: "Brokers need a trust store to verify each other's certificates",
    allowed: 'off, unless listener.name.raft.ssl.truststore.location is set',
  };
}
