/** Reads and checks a listener's SASL properties. */

import { parseJaasConfig } from '../../kafka-protocol/sasl/jaas-config.ts';
import { parsePlainUsers } from '../security/sasl/plain-users.ts';
import type { TokenRules } from '../security/sasl/token-verifier.ts';
import type { BrokerProperties } from './broker-properties.ts';
import type { ConfigProblem } from './listener.ts';
import { securityOf } from './listener.ts';
import type { ListenerValues } from './listener-properties.ts';
import { listenerProperty } from './listener-properties.ts';
import { OAUTH_PROPERTIES } from './oauth-properties.ts';
import { SASL_PROPERTIES } from './sasl-properties.ts';

export function saslProblem(config: BrokerProperties & ListenerValues): ConfigProblem | undefined {
  for (const { name: listener } of config.listeners) {
    if (!securityOf(config, listener).isSasl) continue;
    const mechanisms = listenerProperty(config, 'sasl.enabled.mechanisms', { listener });
    if (mechanisms === undefined) {
      const { allowed } = SASL_PROPERTIES['sasl.enabled.mechanisms'];
      return {
        name: 'sasl.enabled.mechanisms',
        why: `Listener ${listener} uses SASL, but no mechanism is enabled`,
        allowed,
      };
    }
    if (mechanisms.includes('OAUTHBEARER')) {
      const problem = oauthProblem(config, listener);
      if (problem !== undefined) return problem;
    }
    const why = mechanisms.includes('PLAIN') ? plainUsersFlaw(config, listener) : undefined;
    if (why === undefined) continue;
    const { allowed } = SASL_PROPERTIES['sasl.jaas.config'];
    return { name: `listener.name.${listener.toLowerCase()}.plain.sasl.jaas.config`, why, allowed };
  }
  return undefined;
}

function plainUsersFlaw(config: BrokerProperties & ListenerValues, listener: string): string | undefined {
  const users = listenerProperty(config, 'sasl.jaas.config', { listener, mechanism: 'PLAIN' });
  if (users === undefined) return 'PLAIN is enabled, but has no users';
  try {
    parsePlainUsers(users.reveal());
    return undefined;
  } catch (error) {
    return (error as Error).message;
  }
}

function oauthProblem(config: BrokerProperties & ListenerValues, listener: string) {
  const needed = [
    'sasl.oauthbearer.jwks.endpoint.url',
    'sasl.oauthbearer.expected.issuer',
    'sasl.oauthbearer.expected.audience',
  ] as const;
  const name = needed.find(
    (each) => listenerProperty(config, each, { listener, mechanism: 'OAUTHBEARER' }) === undefined,
  );
  if (name === undefined) return jaasProblem(config, listener);
  return {
    name,
    why: `It is required because listener ${listener} enables OAUTHBEARER`,
    allowed: OAUTH_PROPERTIES[name].allowed,
  };
}

/** The listener must have passed {@link oauthProblem}. */
export function tokenRulesOf(config: BrokerProperties & ListenerValues, listener: string): TokenRules {
  const scope = { listener, mechanism: 'OAUTHBEARER' };
  return {
    issuer: listenerProperty(config, 'sasl.oauthbearer.expected.issuer', scope)!,
    audiences: listenerProperty(config, 'sasl.oauthbearer.expected.audience', scope)!,
    userClaim: listenerProperty(config, 'sasl.oauthbearer.sub.claim.name', scope),
    skewSeconds: listenerProperty(config, 'sasl.oauthbearer.clock.skew.seconds', scope),
    refreshMs: Number(listenerProperty(config, 'sasl.oauthbearer.jwks.endpoint.refresh.ms', scope)),
  };
}

/** The `ssl.*` options of the listener's login module. They configure the connection to the identity provider. */
export function providerSslOptions(
  config: BrokerProperties & ListenerValues,
  listener: string,
): Record<string, string> {
  const jaas = listenerProperty(config, 'sasl.jaas.config', { listener, mechanism: 'OAUTHBEARER' })?.reveal() ?? '';
  if (!jaas.includes('ssl.')) return {};
  return Object.fromEntries([...parseJaasConfig(jaas).options].filter(([name]) => name.startsWith('ssl.')));
}

function jaasProblem(config: BrokerProperties & ListenerValues, listener: string) {
  try {
    providerSslOptions(config, listener);
    return undefined;
  } catch (error) {
    const name = `listener.name.${listener.toLowerCase()}.oauthbearer.sasl.jaas.config`;
    return {
      name,
      why: (error as Error).message,
      allowed: 'a login module with options such as ssl.truststore.location="PATH"',
    };
  }
}
