/**
 * Properties that each listener may have its own value of, in Kafka's syntax: `listener.name.<name in lower case>.<property>` goes before the plain property, and for SASL
 * `listener.name.<name>.<mechanism in lower case>.<property>` before both.
 */
import type { BrokerProperties, BrokerPropertyName } from './broker-properties.ts';

const MECHANISMS = ['plain', 'scram-sha-256', 'scram-sha-512', 'oauthbearer', 'gssapi'];

export interface ListenerPropertyName {
  /** In capitals, as in `listeners`. */
  readonly listener: string;
  /** In small letters; undefined: for all mechanisms, or not about SASL. */
  readonly mechanism: string | undefined;
  readonly property: string;
}

/** Takes a property's name apart; undefined if it is not about one listener. */
export function parseListenerPropertyName(name: string): ListenerPropertyName | undefined {
  const match = /^listener\.name\.([A-Za-z0-9_-]+)\.(.+)$/.exec(name);
  if (match === null) return undefined;
  const [, listener = '', rest = ''] = match;
  const mechanism = MECHANISMS.find((each) => rest.startsWith(`${each}.`));
  const property = mechanism === undefined ? rest : rest.slice(mechanism.length + 1);
  return { listener: listener.toUpperCase(), mechanism, property };
}

export interface ListenerScope {
  /** As `listeners` names it. */
  readonly listener: string;
  /** As clients write it. */
  readonly mechanism?: string;
}

/** Values of single listeners, under the name that the file has for them. */
export interface ListenerValues {
  readonly listenerValues: ReadonlyMap<string, unknown>;
}

/** The name under which a file has the value of one listener. */
export function nameInFile(property: string, { listener, mechanism }: ListenerScope): string {
  const scope = mechanism === undefined ? listener : `${listener}.${mechanism}`;
  return `listener.name.${scope.toLowerCase()}.${property}`;
}

/** What holds for a listener, and for logins with a mechanism. */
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
