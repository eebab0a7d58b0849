/** Builds the options of {@link ClientListener} from the configuration. */
import type { BrokerConfig } from '../config/broker-config.ts';
import { type NamedEndpoint, securityOf } from '../config/listener.ts';
import { listenerProperty } from '../config/listener-properties.ts';
import { tlsSettingsOf } from '../config/listener-tls.ts';
import type { SaslServer } from '../security/sasl/sasl-session.ts';
import type { ClientAddress } from './client-listener.ts';
import type { AdmissionLimits } from './connection-admission.ts';

/** Their descriptors are among those that descriptor-shares.ts sets aside. */
const RESERVED_CONNECTIONS = 16;

export function clientAddress(
  config: BrokerConfig,
  { name, host, port }: NamedEndpoint,
  sasl?: SaslServer,
): ClientAddress {
  const own = { listener: name };
  const common = {
    name,
    host,
    port,
    sasl,
    connectionsMax: listenerProperty(config, 'max.connections', own),
    connectionsPerSecond: listenerProperty(config, 'max.connection.creation.rate', own),
  };
  const { isTls, isSasl } = securityOf(config, name);
  if (!isTls) return common;
  const mapping = listenerProperty(config, 'ssl.principal.mapping.rules', own);
  return {
    ...common,
    tls: tlsSettingsOf(config, name),
    // With SASL, the principal does not come from the certificate.
    userOf: isSasl ? undefined : (subject) => mapping.nameOf(subject),
  };
}

/** `connectionsMax` may be lowered to fit the file descriptor limit. */
export function admissionLimits(config: BrokerConfig, connectionsMax = config['max.connections']): AdmissionLimits {
  return {
    connectionsMax,
    lacksDescriptors: connectionsMax < config['max.connections'],
    reserve: RESERVED_CONNECTIONS,
    connectionsPerAddressMax: config['max.connections.per.ip'],
    addressLimits: config['max.connections.per.ip.overrides'],
    connectionsPerSecond: config['max.connection.creation.rate'],
    handshakesPerSecond: config['tls.handshakes.per.second.max'],
    unauthenticatedMax: config['connections.unauthenticated.max'],
    authenticationMs: config['connection.authentication.timeout.ms'],
  };
}
