/** Reads the known properties from a file and resolves references. Unknown ones cause a warning or an error. */

import { BROKER_PROPERTIES } from './broker-properties.ts';
import { BrokerConfigError, definitionOf, readProperty, refusal, shown } from './broker-property.ts';
import { closestName } from './closest-name.ts';
import { isKafkaFile, type Resolve, translateKraft } from './kraft-properties.ts';
import { decodeProperties, type PropertyLines, readProperties } from './properties-text.ts';
import { withoutAliases } from './provider-aliases.ts';
import { hasPlaceholder, REFERENCE_FORMS, type ReferencedValues, resolveReferences } from './references.ts';
import { RefusedConfigError } from './refused-config-error.ts';
import { asksForProtection, protects, refuseUnknown, unknownProperty } from './unserved-properties.ts';
import { valueWarnings } from './value-warnings.ts';

/** Earlier releases ignored these, so an existing file may have any value, such as the class of a custom assignor. */
const ONCE_IGNORED = /^(group\.(consumer|share)\.|errors\.deadletterqueue\.|compression\.\w+\.level$)/;

export interface SetValues {
  readonly fileValues: ReadonlyMap<string, string>;
  /** The unresolved text of values that are references. */
  readonly references: ReadonlyMap<string, string>;
  /** The listeners that the file means for Kafka's controllers. */
  readonly controllerNames: readonly string[];
  readonly warnings: readonly string[];
}

/** The text or bytes of a properties file, or its values. */
export type PropertySource = string | Uint8Array | ReadonlyMap<string, string>;

/** Throws {@link BrokerConfigError}. */
export function readSetValues(file: PropertySource, elsewhere: ReferencedValues | undefined): SetValues {
  const { values: lines, written, ambiguous, strayLines } = readLines(file);
  const given = withoutAliases(lines);
  const warnings = Array.from(ambiguous, (name) => {
    const value = shown(name, ': ', lines.get(name)!);
    return `Property ${name} is set more than once; using the last value${value}`;
  });
  if (strayLines.length > 0) {
    warnings.push(
      `Ignoring lines that are not properties: ${strayLines.join(', ')}. A multi-line value, such as a key, needs a backslash at the end of every line but the last`,
    );
  }
  const resolve: Resolve = (name, value) => textOf(name, value, elsewhere);
  const translated = isKafkaFile(given, resolve) ? translateKraft(given, resolve) : undefined;
  const values = translated?.values ?? given;
  warnings.push(...(translated?.warnings ?? []));
  const isProtected = asksForProtection(values);
  rejectUnserved(values);
  if (isProtected && values.get('super.users')?.trim() && !values.has('authorizer.class.name')) {
    throw new BrokerConfigError(
      'Property super.users is set without an authorizer, so every user has full access. Allowed: authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer; or remove super.users',
    );
  }
  warnings.push(...unknownProperties(values.keys()));
  const fileValues = new Map<string, string>();
  const references = new Map<string, string>();
  for (const [name, value] of values) {
    if (definitionOf(name) === undefined) continue;
    warnings.push(...valueWarnings(name, written.get(name) ?? ''));
    // Earlier releases ignored security properties, so existing files may contain invalid values.
    const isUnused = !isProtected && protects(name);
    const mayBeInvalid = isUnused || ONCE_IGNORED.test(name);
    try {
      const text = textOf(name, value, elsewhere);
      if (text !== value) references.set(name, value);
      if (mayBeInvalid) parseValue(name, text, references);
      fileValues.set(name, text);
    } catch (error) {
      if (!mayBeInvalid || !(error instanceof BrokerConfigError)) throw error;
      references.delete(name);
      const which = isUnused ? 'that this configuration does not use' : 'and using its default';
      warnings.push(`Ignoring an invalid property ${which}. ${error.message}`);
    }
  }
  const controllerNames =
    values
      .get('controller.listener.names')
      ?.toUpperCase()
      .match(/[\w-]+/g) ?? [];
  return { fileValues, references, controllerNames, warnings };
}

/** `name` must be known. */
export function parseValue(name: string, text: string, references: ReadonlyMap<string, string>): unknown {
  const definition = definitionOf(name)!;
  try {
    return definition.parse(text);
  } catch (error) {
    if (!(error instanceof RefusedConfigError)) throw error;
    // A referenced value may be a secret, whichever property uses it.
    const written = references.get(name) ?? text;
    const why = written === text ? error.message : error.message.replaceAll(text, written);
    throw refusal(name, written, why, definition.allowed);
  }
}

/** Returns a warning for each name that is not a broker property. */
export function unknownProperties(names: Iterable<string>, outcome?: string): string[] {
  return [...names]
    .filter((name) => definitionOf(name) === undefined)
    .map((name) => unknownProperty(name, knownNames(), outcome));
}

/** Throws for an unknown property that may have been meant to protect the broker. */
export function rejectUnserved(values: ReadonlyMap<string, string>): void {
  const isProtected = asksForProtection(values);
  for (const name of values.keys()) {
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

export function readLines(file: PropertySource): PropertyLines {
  if (typeof file !== 'string' && !ArrayBuffer.isView(file))
    return { values: file, written: new Map(), ambiguous: new Set(), strayLines: [] };
  try {
    return readProperties(typeof file === 'string' ? file : decodeProperties(file), looksLikeName);
  } catch (error) {
    if (!(error instanceof RefusedConfigError)) throw error;
    throw new BrokerConfigError(error.message);
  }
}

/** Resolves the references in a value. */
export function textOf(name: string, value: string, elsewhere: ReferencedValues | undefined): string {
  if (value.includes('\uFFFD')) {
    throw refusal(
      name,
      value,
      'It contains bytes that are not valid UTF-8',
      'a file saved as UTF-8, or escapes like \\u00fc',
    );
  }
  if (definitionOf(name)?.isSecret && hasPlaceholder(value)) {
    const why = `It has a placeholder \${…} that nothing resolves, and whose text would become the secret`;
    throw refusal(name, value, why, `${REFERENCE_FORMS}, also for a secret that really has such text`);
  }
  if (elsewhere === undefined) return value;
  return readProperty(name, value, REFERENCE_FORMS, () => resolveReferences(value, elsewhere));
}
