import { BROKER_PROPERTIES, type BrokerPropertyName } from './broker-properties.ts';
import type { ConfigDefinition } from './config-definition.ts';
import { parseListenerPropertyName } from './listener-properties.ts';
import { RefusedConfigError } from './refused-config-error.ts';

/** A configuration error that prevents startup. The message is printed as is. */
export class BrokerConfigError extends Error {
  override name = 'BrokerConfigError';
}

/** Also resolves per-listener names. Returns undefined for an unknown property. */
export function definitionOf(name: string): ConfigDefinition<unknown> | undefined {
  const property = parseListenerPropertyName(name)?.property ?? name;
  if (!Object.hasOwn(BROKER_PROPERTIES, property)) return undefined;
  const definition: ConfigDefinition<unknown> = BROKER_PROPERTIES[property as BrokerPropertyName];
  return property === name || definition.perListener === true ? definition : undefined;
}

export function refusal(name: string, value: string, why: string, allowed: string): BrokerConfigError {
  return new BrokerConfigError(
    `Property ${name}${shown(name, '=', value)} is not allowed: ${why}. Allowed: ${allowed}`,
  );
}

/** If `read` rejects the value, throws an error that names the property. */
export function readProperty<T>(name: string, value: string, allowed: string, read: () => T): T {
  try {
    return read();
  } catch (error) {
    if (!(error instanceof RefusedConfigError)) throw error;
    throw refusal(name, value, error.message, allowed);
  }
}

/** Returns `sign` and the value, or '' for a secret or an unknown property (it may be a misspelled secret). */
export function shown(name: string, sign: string, value: string): string {
  const definition = definitionOf(name);
  if (definition === undefined || definition.isSecret === true) return '';
  return sign + value.replace(/\/\/[^/]*@/, '//…@');
}
