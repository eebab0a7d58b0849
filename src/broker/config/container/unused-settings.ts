/** Reports the settings of a container that the broker does not use, by the names that the user has written. */
import { BrokerConfigError, definitionOf } from '../broker-property.ts';
import { intendedProperty, protects, refuseUnknown } from '../unserved-properties.ts';
import { variableOf } from './variables.ts';

const BITNAMI = 'cfg.';
const LISTENER = 'listener.name.';

/**
 * Apache's and Confluent's images ignore Bitnami's variables, so leftovers are harmless beside their own. Otherwise the
 * broker would start without the configuration, or without the security, that they describe.
 */
export function rejectBitnami(variables: ReadonlyMap<string, string>, isKafka: boolean): void {
  const name = [...variables.keys()].find((each) => each.startsWith(BITNAMI) && (!isKafka || mayProtect(each)));
  if (name === undefined) return;
  throw new BrokerConfigError(
    `${variableOf(name)} is a variable of Bitnami's image, and those are not supported. Allowed: those of Apache's image, such as ${variableOf(name.slice(BITNAMI.length))}`,
  );
}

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
  const spell = variables.has(name) ? variableOf : String;
  const intended = withListenerName(name, listeners) ?? intendedProperty(name);
  return intended === undefined ? spell(name) : `${spell(name)} (did you mean ${spell(intended)}?)`;
}

/** Whether a variable would configure the broker, or protect it, if it were read. */
export function mayMatter(name: string): boolean {
  return definitionOf(name) !== undefined || name.startsWith(BITNAMI) || protects(name);
}

function mayProtect(bitnamiName: string): boolean {
  const name = bitnamiName.slice(BITNAMI.length);
  return name.endsWith('security.protocol.map') || refuseUnknown(name, []) !== undefined;
}

function withListenerName(name: string, listeners: readonly string[]): string | undefined {
  if (definitionOf(name) !== undefined) return undefined;
  return listeners
    .map((listener) => `${LISTENER}${listener.toLowerCase()}.`)
    .filter((prefix) => name.startsWith(prefix.replaceAll(/[_-]/g, '.')))
    .map((prefix) => prefix + name.slice(prefix.length))
    .find((intended) => definitionOf(intended) !== undefined);
}
