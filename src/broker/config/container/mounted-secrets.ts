/** The images' variables that name files in /etc/kafka/secrets. */
import { BrokerConfigError } from '../broker-property.ts';
import { type ContainerFacts, readNamedFile } from './container-facts.ts';
import { variableOf } from './variables.ts';

const FOLDER = '/etc/kafka/secrets';

/** The images' name → the property. A password is the file's content, and a location is its path. */
const SECRETS = {
  'ssl.keystore.filename': 'ssl.keystore.location',
  'ssl.keystore.credentials': 'ssl.keystore.password',
  'ssl.key.credentials': 'ssl.key.password',
  'ssl.truststore.filename': 'ssl.truststore.location',
  'ssl.truststore.credentials': 'ssl.truststore.password',
};

/** Replaces the images' names in `values`. Without TLS, the files need not exist, and it returns their variables. */
export function applyMountedSecrets(values: Map<string, string>, facts: ContainerFacts, usesTls: boolean): string[] {
  const unused: string[] = [];
  for (const [name, property] of Object.entries(SECRETS)) {
    const file = values.get(name);
    values.delete(name);
    if (!file) continue;
    if (!usesTls) {
      unused.push(`${variableOf(name)} (no listener uses TLS)`);
      continue;
    }
    const path = `${FOLDER}/${file}`;
    const isPassword = property.endsWith('.password');
    const value = isPassword ? readNamedFile(facts, variableOf(name), path).replace(/[\r\n]+$/, '') : path;
    if ((values.get(property) ?? value) !== value) {
      throw new BrokerConfigError(
        `${variableOf(name)} and ${variableOf(property)} give different values. Allowed: only one of the two`,
      );
    }
    // As a reference, a password may contain what looks like a placeholder.
    values.set(property, isPassword ? `\${directory:${FOLDER}:${file}}` : path);
  }
  return unused;
}
