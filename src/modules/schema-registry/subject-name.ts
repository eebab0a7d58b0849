import { REGISTRY_ERROR, RegistryError } from '../../admin-api/registry-error.ts';

const LENGTH_MAX = 1_024;

/** Checks the name, and removes the prefix of the default context. */
export function subjectName(given: unknown): string {
  const invalid = (what: string): RegistryError => new RegistryError(REGISTRY_ERROR.invalidSubject, what);
  const name = typeof given === 'string' ? given.replace(/^:\.:/, '') : '';
  if (name === '' || name.length > LENGTH_MAX) throw invalid(`A subject needs a name of 1 to ${LENGTH_MAX} characters`);
  if (/[\p{Cc}\p{Surrogate}]/u.test(name)) throw invalid('The name of a subject cannot have control characters');
  if (name.startsWith(':.'))
    throw invalid(`Subject ${name} is in a context, and this registry has none. Remove the prefix`);
  if (name === '__GLOBAL' || name === '__EMPTY') throw invalid(`The subject name ${name} is reserved`);
  return name;
}
