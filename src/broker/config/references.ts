/**
 * References in the syntax of Kafka's config providers, which need not be declared here:
 *
 *     ${file:/etc/flotilla/secrets.properties:ssl.key.password}    a value from another properties file
 *     ${directory:/run/secrets:tls.key}                            the contents of a file
 *     ${env:NAME}                                                  an environment variable
 */
import { readProperties } from './properties-text.ts';
import { RefusedConfigError } from './refused-config-error.ts';

const REFERENCE = /\$\{(file|directory|env):([^}]*)\}/g;

/** For error messages. */
export const REFERENCE_FORMS = ['file:PATH:NAME', 'directory:PATH:FILE', 'env:NAME']
  .map((form) => `\${${form}}`)
  .join(', ');

export interface ReferencedValues {
  /** Throws if the file cannot be read. */
  readFile(path: string): string;
  readonly environment: Readonly<Record<string, string | undefined>>;
}

/** Throws {@link RefusedConfigError}, whose message never includes a resolved value. */
export function resolveReferences(text: string, values: ReferencedValues): string {
  return text.replace(REFERENCE, (reference, provider: string, rest: string) => {
    if (provider === 'env') return found(values.environment[rest], `${reference} is not set`);
    const split = rest.lastIndexOf(':');
    if (split <= 0) throw new RefusedConfigError(`${reference} needs a path and a name, separated by a colon`);
    const path = rest.slice(0, split);
    const name = rest.slice(split + 1);
    if (provider === 'directory') return readFile(`${path}/${name}`, values);
    return found(readProperties(readFile(path, values)).values.get(name), `${path} has no property ${name}`);
  });
}

/** Whether the text has a `${…}` that is no reference. What a reference resolves to is always literal. */
export function hasPlaceholder(text: string): boolean {
  return /\$\{[^}]*\}/.test(text.replace(REFERENCE, ''));
}

/** If the whole value is one `directory` reference, returns the file's path so that it can be reloaded. */
export function referencedFile(text: string | undefined): string | undefined {
  const match = /^\s*\$\{directory:([^}]*):([^}:]*)\}\s*$/.exec(text ?? '');
  return match === null ? undefined : `${match[1]}/${match[2]}`;
}

function readFile(path: string, values: ReferencedValues): string {
  try {
    return values.readFile(path);
  } catch (error) {
    throw new RefusedConfigError(`${path} cannot be read: ${(error as NodeJS.ErrnoException).code ?? 'unknown cause'}`);
  }
}

function found(value: string | undefined, problem: string): string {
  if (value === undefined) throw new RefusedConfigError(problem);
  return value;
}
