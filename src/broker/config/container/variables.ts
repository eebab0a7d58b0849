/** The `KAFKA_*` variables of Apache's and Confluent's images, as properties. */
import { definitionOf } from '../broker-property.ts';
import { readProperties } from '../properties-text.ts';
import type { ContainerFacts } from './container-facts.ts';

const PREFIX = 'KAFKA_';
/** Kubernetes sets these in every pod for a Service whose name begins with `kafka`. */
const SERVICE_LINK = /_(SERVICE_HOST|SERVICE_PORT(_\w+)?|PORT_\d+_(TCP|UDP)(_[A-Z]+)?)$/;

export function propertiesOfVariables(environment: ContainerFacts['environment']): Map<string, string> {
  const values = new Map<string, string>();
  for (const [variable, value] of Object.entries(environment)) {
    if (!variable.startsWith(PREFIX) || value === undefined) continue;
    const name = propertyOf(variable);
    const isLink = SERVICE_LINK.test(variable) || (variable.endsWith('_PORT') && value.startsWith('tcp://'));
    if (!isLink || definitionOf(name) !== undefined) values.set(name, unescaped(value));
  }
  // Kafka accepts this, which a template leaves for a broker without a rack.
  if (values.get('broker.rack') === '') values.delete('broker.rack');
  return values;
}

function propertyOf(variable: string): string {
  const separators = ['.', '_', '-'];
  return variable
    .slice(PREFIX.length)
    .toLowerCase()
    .replace(/_{1,3}/g, ({ length }) => separators[length - 1]!);
}

export function variableOf(property: string): string {
  return PREFIX + property.replaceAll('_', '__').replaceAll('-', '___').replaceAll('.', '_').toUpperCase();
}

/** The images write a value into a properties file as it is, so its backslashes are escapes there. */
function unescaped(value: string): string {
  const line = value.trimEnd().replace(/(?<![\\\r])\r?\n/g, '\\n');
  return readProperties(`value=${line}`).values.get('value') ?? '';
}
