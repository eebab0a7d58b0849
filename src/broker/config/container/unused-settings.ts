/** Reports the settings of a container that the broker does not use, by the names that the user has written. */
import { BrokerConfigError, definitionOf } from '../broker-property.ts';
import { intendedProperty, protects } from '../unserved-properties.ts';
import { BITNAMI_PREFIX } from './bitnami.ts';
import { variableOf } from './variables.ts';

const LISTENER = 'listener.name.';

/** Throws if a security setting misses its listener, because the underscore in the listener's name is not doubled. */
export function rejectMisspelledListeners(variables: ReadonlyMap<string, string>, listeners: readonly string[]): void {
  for (const name of variables.keys()) {
    const intended = withListenerName(name, listeners);
    if (intended === undefined || !protects(intended)) continue;
    throw new BrokerConfigError(
      `${variableOf(name)} names no listener, and ignoring it could leave the broker unprotected. Allowed: ${variableOf(intended)}; or remove the variable`,
    );
  }
}

export function describeUnused(
  name: string,
  variables: ReadonlyMap<string, string>,
  listeners: readonly string[],
): string {
  const prefix = ['', BITNAMI_PREFIX].find((each) => variables.has(each + name));
  const spell = (property: string): string => (prefix === undefined ? property : variableOf(prefix + property));
  const intended = withListenerName(name, listeners) ?? intendedProperty(name);
  return intended === undefined ? spell(name) : `${spell(name)} (did you mean ${spell(intended)}?)`;
}

/** Whether a variable would configure the broker, or protect it, if it were read. */
export function mayMatter(name: string): boolean {
  return definitionOf(name) !== undefined || name.startsWith(BITNAMI_PREFIX) || protects(name);
}

function withListenerName(name: string, listeners: readonly string[]): string | undefined {
  if (definitionOf(name) !== undefined) return undefined;
  return listeners
    .map((listener) => `${LISTENER}${listener.toLowerCase()}.`)
    .filter((prefix) => name.startsWith(prefix.replaceAll(/[_-]/g, '.')))
    .map((prefix) => prefix + name.slice(prefix.length))
    .find((intended) => definitionOf(intended) !== undefined);
}
