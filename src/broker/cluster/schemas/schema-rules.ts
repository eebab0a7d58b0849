/** What follows from the registry's state, for the broker that checks a request and the controller that plans it. */
import { REGISTRY_ERROR, RegistryError } from '../../../admin-api/registry-error.ts';
import type { CompatibilityLevel, RegistryMode } from '../../../std/schema-source.ts';
import type { SchemaContent, SubjectVersion } from './schema-edit.ts';
import type { SchemaState } from './schema-state.ts';

/** The subject of the global settings. */
export const GLOBAL = '';

export type SchemaIdentity = Pick<SchemaContent, 'exact' | 'loose' | 'metadata' | 'ruleSet'>;

export function levelOf({ settings }: SchemaState, subject: string): CompatibilityLevel {
  return settings.get(subject)?.compatibility ?? settings.get(GLOBAL)?.compatibility ?? 'BACKWARD';
}

export function normalizesIn({ settings }: SchemaState, subject: string): boolean {
  return settings.get(subject)?.normalize ?? settings.get(GLOBAL)?.normalize ?? false;
}

export function modeOf({ settings }: SchemaState, subject: string): RegistryMode {
  const global = settings.get(GLOBAL)?.mode ?? 'READWRITE';
  return global === 'READONLY_OVERRIDE' ? global : (settings.get(subject)?.mode ?? global);
}

export function refuseIfReadOnly(state: SchemaState, subject: string): void {
  const mode = modeOf(state, subject);
  if (mode !== 'READONLY' && mode !== 'READONLY_OVERRIDE') return;
  const what = subject === GLOBAL ? 'The registry' : `Subject ${subject}`;
  throw new RegistryError(REGISTRY_ERROR.notPermitted, `${what} is in read-only mode. Set the mode READWRITE first`);
}

/** The versions that a new one must be compatible with, newest first. */
export function versionsToCompare(state: SchemaState, subject: string): SubjectVersion[] {
  const level = levelOf(state, subject);
  const versions = level === 'NONE' ? [] : state.liveVersions(subject).reverse();
  return level.endsWith('_TRANSITIVE') ? versions : versions.slice(0, 1);
}

/** Everything that a new schema is checked against. The check holds as long as this text stays the same. */
export function premisesOf(
  state: SchemaState,
  subject: string,
  { references }: Pick<SchemaContent, 'references'>,
): string {
  const referenced = references.map((each) => state.versionOf(each.subject, each.version));
  const compared = versionsToCompare(state, subject).map(({ id }) => id);
  return JSON.stringify([levelOf(state, subject), compared, referenced.map((each) => [each?.id, each?.isDeleted])]);
}

/** The newest of the versions that has this schema. A request without metadata or a rule set matches any. */
export function findVersion(
  state: SchemaState,
  versions: readonly SubjectVersion[],
  wanted: SchemaIdentity,
  form: 'exact' | 'loose',
): SubjectVersion | undefined {
  return versions.findLast(({ id }) => {
    const schema = state.schemas.get(id)!;
    const hasPart = (part: 'metadata' | 'ruleSet'): boolean => wanted[part] === '' || wanted[part] === schema[part];
    return schema[form] === wanted[form] && hasPart('metadata') && hasPart('ruleSet');
  });
}
