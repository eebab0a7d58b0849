/** What a properties file sets: each known property with its text, wherever that stands. What it asks for in vain is a warning, or stops the broker. */

import { BROKER_PROPERTIES } from './broker-properties.ts';
import { BrokerConfigError, definitionOf, refusal, shown } from './broker-property.ts';
import { closestName } from './closest-name.ts';
import { decodeProperties, type PropertyLines, readProperties } from './properties-text.ts';
import { REFERENCE_FORMS, type ReferencedValues, resolveReferences } from './references.ts';
import { RefusedConfigError } from './refused-config-error.ts';
import { asksForProtection, protects, refuseUnknown, unknownProperty } from './unserved-properties.ts';

export interface SetValues {
  readonly fileValues: ReadonlyMap<string, string>;
  /** What the file has where a value stands elsewhere. */
  readonly references: ReadonlyMap<string, string>;
  /** Whole sentences. */
  readonly warnings: readonly string[];
}

/** Throws {@link BrokerConfigError}. */
export function readSetValues(file: string | Uint8Array, elsewhere: ReferencedValues | undefined): SetValues {
  const { values, ambiguous, strayLines } = readLines(file);
  const warnings = Array.from(ambiguous, (name) => {
    const value = shown(name, ': ', values.get(name)!);
    return `Property ${name} is set more than once; the last value holds${value}`;
  });
  if (strayLines.length > 0) {
    warnings.push(
      `These lines are no properties and do nothing: ${strayLines.join(', ')}. A value that has several lines, such as a key, needs a backslash at the end of each but the last`,
    );
  }
  const isProtected = asksForProtection(values);
  refuseUnserved(values.keys(), isProtected);
  if (isProtected && values.get('super.users')?.trim() && !values.has('authorizer.class.name')) {
    throw new BrokerConfigError(
      'Property super.users is set without an authorizer, so every user may do everything. Allowed: authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer; or the file without super.users',
    );
  }
  warnings.push(...unknownProperties(values.keys()));
  const fileValues = new Map<string, string>();
  const references = new Map<string, string>();
  for (const [name, value] of values) {
    if (definitionOf(name) === undefined) continue;
    try {
      const text = textOf(name, value, elsewhere);
      if (text !== value) references.set(name, value);
      // Earlier versions did not know it, so their configurations may have anything there.
      if (!isProtected && protects(name)) parseValue(name, text, references);
      fileValues.set(name, text);
    } catch (error) {
      if (isProtected || !protects(name) || !(error instanceof BrokerConfigError)) throw error;
      warnings.push(`Nothing here needs this property, which would stop the broker otherwise. ${error.message}`);
    }
  }
  return { fileValues, references, warnings };
}

/** `name` must be known. */
export function parseValue(name: string, text: string, references: ReadonlyMap<string, string>): unknown {
  const definition = definitionOf(name)!;
  try {
    return definition.parse(text);
  } catch (error) {
    if (!(error instanceof RefusedConfigError)) throw error;
    // What stands elsewhere may be a secret, whatever property it was put into.
    const written = references.get(name) ?? text;
    const why = written === text ? error.message : error.message.replaceAll(text, written);
    throw refusal(name, written, why, definition.allowed);
  }
}

/** A sentence for each of `names` that is no property of a broker. */
export function unknownProperties(names: Iterable<string>): string[] {
  return [...names]
    .filter((name) => definitionOf(name) === undefined)
    .map((name) => unknownProperty(name, knownNames()));
}

function refuseUnserved(names: Iterable<string>, isProtected: boolean): void {
  for (const name of names) {
    const reason = definitionOf(name) === undefined ? refuseUnknown(name, knownNames(), isProtected) : undefined;
    if (reason !== undefined) throw new BrokerConfigError(reason);
  }
}

function knownNames(): string[] {
  return Object.keys(BROKER_PROPERTIES);
}

/** Anything else may be a line of a pasted key or password, which no message may quote. */
function looksLikeName(text: string): boolean {
  if (/^[a-z][a-z0-9-]*(\.[\w-]{1,40})+$|^[A-Z]+(_[A-Z0-9]+)+$/.test(text) || definitionOf(text) !== undefined)
    return true;
  return closestName(text.toLowerCase(), knownNames()) !== undefined;
}

function readLines(file: string | Uint8Array): PropertyLines {
  try {
    return readProperties(typeof file === 'string' ? file : decodeProperties(file), looksLikeName);
  } catch (error) {
    if (!(error instanceof RefusedConfigError)) throw error;
    throw new BrokerConfigError(error.message);
  }
}

function textOf(name: string, value: string, elsewhere: ReferencedValues | undefined): string {
  if (value.includes('\uFFFD')) {
    throw refusal(name, value, 'It has letters that are not UTF-8', 'a file saved as UTF-8, or escapes like \\u00fc');
  }
  if (elsewhere === undefined) return value;
  try {
    return resolveReferences(value, elsewhere);
  } catch (error) {
    if (!(error instanceof RefusedConfigError)) throw error;
    throw refusal(name, value, error.message, REFERENCE_FORMS);
  }
}
