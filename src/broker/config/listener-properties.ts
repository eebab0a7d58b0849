/**
 * Per-listener overrides, in Kafka's syntax. `listener.name.<listener>.<property>` overrides the plain property, and
 * `listener.name.<listener>.<mechanism>.<property>` overrides both. Listener and mechanism are lowercase.
 */
import type { BrokerProperties, BrokerPropertyName } from './broker-properties.ts';

const MECHANISMS = ['plain', 'scram-sha-256', 'scram-sha-512', 'oauthbearer', 'gssapi'];

export interface ListenerPropertyName {
  /** Uppercase, as in `listeners`. */
  readonly listener: string;
  /** Lowercase. Undefined if the property is not specific to a SASL mechanism. */
  readonly mechanism: string | undefined;
  readonly property: string;
}

/** Returns undefined if `name` is not a per-listener property. */
export function parseListenerPropertyName(name: string): ListenerPropertyName | undefined {
  const match = /^listener\.name\.([A-Za-z0-9_-]+)\.(.+)$/.exec(name);
  if (match === null) return undefined;
  const [, listener = '', rest = ''] = match;
  const mechanism = MECHANISMS.find((each) => rest.startsWith(`${each}.`));
  const property = mechanism === undefined ? rest : rest.slice(mechanism.length + 1);
  return { listener: listener.toUpperCase(), mechanism, property };
}

export interface ListenerScope {
  readonly listener: string;
  readonly mechanism?: string;
}

/** Per-listener overrides, by their full property name. */
export interface ListenerValues {
  readonly listenerValues: ReadonlyMap<string, unknown>;
}

export function nameInFile(property: string, { listener, mechanism }: ListenerScope): string {
  const scope = mechanism === undefined ? listener : `${listener}.${mechanism}`;
  return `listener.name.${scope.toLowerCase()}.${property}`;
}

/** The effective value for a listener and, optionally, a SASL mechanism. */
export function listenerProperty<Name extends BrokerPropertyName>(
  config: BrokerProperties & ListenerValues,
  name: Name,
  { listener, mechanism }: ListenerScope,
): BrokerProperties[Name] {
  const { listenerValues } = config;
  const names = [
    ...(mechanism === undefined ? [] : [nameInFile(name, { listener, mechanism })]),
    nameInFile(name, { listener }),
  ];
  const own = names.find((each) => listenerValues.has(each));
  return own === undefined ? config[name] : (listenerValues.get(own) as BrokerProperties[Name]);
}
